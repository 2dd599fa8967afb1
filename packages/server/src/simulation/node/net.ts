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

// A client opens a TCP connection by sending a SYN packet. If there is no response, Linux sends it again after 1 s,
// then after 2 s, 4 s and so on. It gives up after the pause of 64 s.
const firstSynPauseMs = 1000
const lastSynPauseMs = 64_000

/** How long Linux looks for an address on its local network before it reports the host as unreachable. */
const arpMs = 3000
/** If a failed lookup of a host took no time, a program that retries at once would stop the clock for good. */
const failedLookupMs = 1

/**
 * Makes `node:net` open simulated sockets and listeners. The redirections affect only calls from a simulated process,
 * which they receive as `process`.
 */
export function redirectNet(): void {
  redirect(net, 'connect', connectIn)
  redirect(net, 'createConnection', connectIn)
  redirectMethod(net.Server.prototype, 'listen', ({ process, self }, ...values) => listenIn(process, self, values))

  // A program may also call `new net.Socket()`, and connect that real socket later. We then open a simulated socket,
  // and `bridge` passes data and events between the two. The simulated one allows half-open connections, so that the
  // real one's own setting decides when to close.
  redirectMethod(net.Socket.prototype, 'connect', ({ process, self }, ...values) => {
    const { host, port, listener: onConnect } = readArguments(process, values)
    bridge(self, connectIn(process, { host, port, allowHalfOpen: true, timeout: self.timeout }))
    return onConnect === undefined ? self : self.once('connect', onConnect)
  })

  // On a socket that is not connected yet, only store the timeout, for `connect` above to pass on. Once the socket is
  // connected, this code is not reached, because `bridge` gives the socket its own `setTimeout`.
  redirectMethod(net.Socket.prototype, 'setTimeout', ({ self }, timeout: number, onTimeout?: () => void) => {
    if (onTimeout !== undefined) self.once('timeout', onTimeout)
    return Object.assign(self, { timeout })
  })
}

/** What `net.connect(...values)` does in a simulated process. */
export function connectIn(process: Process, ...values: unknown[]): Socket {
  const options = readArguments(process, values)
  const { host = 'localhost', port, allowHalfOpen, timeout, signal, listener: onConnect } = options

  const socket = new Socket(process, machineOf(process).nextEphemeralPort(), allowHalfOpen)
  socket.connecting = true
  socket.setKeepAlive(Boolean(options.keepAlive), options.keepAliveInitialDelay)
  if (onConnect !== undefined) socket.once('connect', onConnect)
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

  // As on Linux, connecting to a wildcard address such as 0.0.0.0 reaches the caller's own machine.
  const addresses = addressesOf(process, isWildcard(host) ? 'localhost' : host)
  const [address] = addresses
  if (address === undefined) {
    process.post(() => socket.destroy(unknownHost(host)), failedLookupMs)
    return
  }

  // Fails the connection after `delay` ms. The error has Node.js's usual message, followed by the hint if there is one.
  const fail = (code: string, hint = '', delay = 0): void => {
    const explanation = hint === '' ? '' : ` (in a simulation, ${hint})`
    const detail = ` ${host}:${port}${explanation}`
    process.post(() => socket.destroy(systemError('connect', code, detail, { address, port })), delay)
  }

  const to = isLoopback(address) ? from : [...machines.values()].find((machine) => machine.address === address)
  if (to === undefined) {
    fail('EHOSTUNREACH', 'only members and processes can be reached', arpMs)
    return
  }

  // The SYN has reached the other machine, which accepts or refuses the connection.
  const acceptOrRefuse = (): void => {
    const listeners = listenersAt(to.process, port)

    // `localhost` has an IPv4 and an IPv6 address, and the server may listen on either.
    for (const destination of addresses) {
      const listener = listeners.find((candidate) => covers(candidate.address, destination))
      if (listener === undefined) continue

      listener.accept(socket, destination)
      process.post(() => socket.connected())
      return
    }

    // Nothing listens there. The hints explain two likely mistakes: the server listens on another address, or the
    // program expects `localhost` to be shared, whereas each simulated process has a machine of its own.
    const [onOtherAddress] = listeners
    if (onOtherAddress !== undefined) fail('ECONNREFUSED', `"${to.name}" listens only on ${onOtherAddress.address}`)
    else if (isLoopback(address)) fail('ECONNREFUSED', `${host} is the simulated machine "${from.name}"`)
    else fail('ECONNREFUSED')
  }

  const outbound = { from, to, opener: from }
  const inbound = { from: to, to: from, opener: from }

  // One SYN and its response. If the network drops either, the next attempt follows after `pauseMs`.
  const attempt = (pauseMs: number): void => {
    if (!socket.isOpen) return

    const isDropped = network.drops(outbound) || network.drops(inbound)
    if (!isDropped) acceptOrRefuse()
    else if (pauseMs > lastSynPauseMs) fail('ETIMEDOUT')
    else network.schedule.after(pauseMs, () => attempt(2 * pauseMs))
  }

  // `attempt` takes no simulated time, so the handshake's round trip is spent before the first one.
  const roundTrip = network.delay(outbound) + network.delay(inbound)
  network.schedule.after(roundTrip, () => attempt(firstSynPauseMs))
}
