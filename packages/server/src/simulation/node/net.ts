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

/** Linux retransmits a SYN after the first pause, doubles the pause each time, and gives up after the last. */
const firstSynPauseMs = 1000
const lastSynPauseMs = 64_000
/** How long Linux looks for an address on its local network before it reports the host as unreachable. */
const arpMs = 3000

/** Makes `node:net` open simulated sockets and listeners in a simulated process. */
export function redirectNet(): void {
  redirect(net, 'connect', connectIn)
  redirect(net, 'createConnection', connectIn)
  redirectMethod(net.Server.prototype, 'listen', ({ process, self }, ...values) => listenIn(process, self, values))

  // A program may construct a real `net.Socket` itself, and connect it later.
  redirectMethod(net.Socket.prototype, 'connect', ({ process, self }, ...values) => {
    const { host, port, listener } = readArguments(process, values)
    bridge(self, connectIn(process, { host, port, allowHalfOpen: true, timeout: self.timeout }))
    return listener === undefined ? self : self.once('connect', listener)
  })

  // Before `connect`, the timeout is only stored. Afterwards, `bridge` has replaced this method.
  redirectMethod(net.Socket.prototype, 'setTimeout', ({ self }, timeout: number, listener?: () => void) => {
    if (listener !== undefined) self.once('timeout', listener)
    return Object.assign(self, { timeout })
  })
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

/** Resolves the host, and performs the TCP handshake. The socket then emits `connect` or `error`. */
function dial(socket: Socket, host: string, port: number): void {
  const { process } = socket
  const from = machineOf(process)
  const { machines, network } = from.site

  const addresses = addressesOf(process, isWildcard(host) ? 'localhost' : host)
  const [address] = addresses
  // A lookup takes some time, so that the clock advances in a program that retries at once.
  if (address === undefined) {
    process.post(() => socket.destroy(unknownHost(host)), 1)
    return
  }

  const fail = (code: string, hint = '', delay = 0): void => {
    const detail = ` ${host}:${port}${hint && ` (in a simulation, ${hint})`}`
    process.post(() => socket.destroy(systemError('connect', code, detail, { address, port })), delay)
  }

  const to = isLoopback(address) ? from : [...machines.values()].find((machine) => machine.address === address)
  if (to === undefined) {
    fail('EHOSTUNREACH', 'only members and processes can be reached', arpMs)
    return
  }

  const there = { from, to, opener: from }
  const back = { from: to, to: from, opener: from }
  // Sends a SYN. If it or its response is dropped, the next one follows after `pause` milliseconds.
  const attempt = (pause: number): void => {
    if (!socket.isOpen) return
    if (network.drops(there) || network.drops(back)) {
      if (pause > lastSynPauseMs) fail('ETIMEDOUT')
      else network.schedule.after(pause, () => attempt(2 * pause))
      return
    }

    const listeners = listenersAt(to.process, port)
    for (const destination of addresses) {
      const listener = listeners.find((candidate) => covers(candidate.address, destination))
      if (listener === undefined) continue

      listener.accept(socket, destination)
      process.post(() => socket.connected())
      return
    }

    // Nothing listens at that address. The hints explain two likely mistakes.
    if (listeners[0] !== undefined) fail('ECONNREFUSED', `"${to.name}" listens only on ${listeners[0].address}`)
    else fail('ECONNREFUSED', isLoopback(address) ? `${host} is the simulated machine "${from.name}"` : '')
  }

  const roundTrip = network.delay(there) + network.delay(back)
  network.schedule.after(roundTrip, () => attempt(firstSynPauseMs))
}
