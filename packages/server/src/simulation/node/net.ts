import net from 'node:net'
import { addAbortSignal } from 'node:stream'
import { machineOf } from '../os/machine.ts'
import type { Process } from '../os/process.ts'
import { addressesOf, isLoopback, isWildcard, unknownHost } from './dns.ts'
import { covers, listenersAt, listenIn } from './listener.ts'
import { readArguments } from './net-arguments.ts'
import { redirect, redirectMethod } from './redirect.ts'
import { bridge } from './socket-bridge.ts'
import { Socket } from './socket.ts'
import { systemError } from './system-error.ts'

/** Linux retransmits a SYN after one second, doubles the pause each time, and gives up after this one. */
const lastSynPauseMs = 64_000
/** How long Linux looks for an address on its local network. */
const arpMs = 3000

export function redirectNet(): void {
  redirect(net, 'connect', connectIn)
  redirect(net, 'createConnection', connectIn)
  redirectMethod(net.Server.prototype, 'listen', ({ process, self }, ...values) => listenIn(process, self, values))
  redirectMethod(net.Socket.prototype, 'connect', ({ process, self }, ...values) => {
    const { host, port, listener } = readArguments(process, values)
    bridge(self, connectIn(process, { host, port, allowHalfOpen: true, timeout: self.timeout }))
    return listener === undefined ? self : self.once('connect', listener)
  })
  // The timer starts with `connect`.
  redirectMethod(net.Socket.prototype, 'setTimeout', ({ self }, timeout: number, listener?: () => void) =>
    Object.assign(listener === undefined ? self : self.once('timeout', listener), { timeout }),
  )
}

/** `net.connect`. */
export function connectIn(process: Process, ...values: unknown[]): Socket {
  const options = readArguments(process, values)
  const { host = 'localhost', port, allowHalfOpen, timeout, signal, listener } = options

  const socket = new Socket(process, machineOf(process).freePort(), allowHalfOpen)
  socket.connecting = true
  socket.setKeepAlive(Boolean(options.keepAlive), options.keepAliveInitialDelay)
  if (listener !== undefined) socket.once('connect', listener)
  if (timeout !== undefined) socket.setTimeout(timeout)
  if (signal !== undefined) addAbortSignal(signal, socket)
  dial(socket, host, port)
  return socket
}

function dial(socket: Socket, host: string, port: number): void {
  const { process } = socket
  const from = machineOf(process)
  const { machines, network } = from.site
  const addresses = addressesOf(process, isWildcard(host) ? 'localhost' : host)
  const [address] = addresses
  // A lookup takes some time, so that the clock advances in a program that retries at once.
  if (address === undefined) return process.post(() => socket.destroy(unknownHost(host)), 1)
  const fail = (code: string, hint = '', delay = 0): void => {
    const detail = ` ${host}:${port}${hint && ` (in a simulation, ${hint})`}`
    process.post(() => socket.destroy(systemError('connect', code, detail, { address, port })), delay)
  }
  const to = isLoopback(address) ? from : [...machines.values()].find((machine) => machine.address === address)
  if (to === undefined) return fail('EHOSTUNREACH', 'only members and processes can be reached', arpMs)
  const [there, back] = [
    { from, to, opener: from },
    { from: to, to: from, opener: from },
  ]
  const attempt = (pause: number): void => {
    if (!socket.isOpen) return
    if (network.drops(there) || network.drops(back)) {
      if (pause > lastSynPauseMs) return fail('ETIMEDOUT')
      return network.schedule.after(pause, () => attempt(2 * pause))
    }
    const listeners = listenersAt(to.process, port)
    for (const one of addresses) {
      const listener = listeners.find((candidate) => covers(candidate.address, one))
      if (listener === undefined) continue
      listener.accept(socket, one)
      return process.post(() => socket.connected())
    }
    if (listeners[0] !== undefined) fail('ECONNREFUSED', `"${to.name}" listens only on ${listeners[0].address}`)
    else fail('ECONNREFUSED', isLoopback(address) ? `${host} is the simulated machine "${from.name}"` : '')
  }
  network.schedule.after(network.delay(there) + network.delay(back), () => attempt(1000))
}
