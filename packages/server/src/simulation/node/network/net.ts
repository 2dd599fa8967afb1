import net from 'node:net'
import { addAbortSignal } from 'node:stream'
import { machineOf } from '../../os/machine.ts'
import type { Process } from '../../os/process.ts'
import { dial } from './handshake.ts'
import { listenIn } from './listener.ts'
import { readArguments } from './net-arguments.ts'
import { redirect, redirectMethod } from '../redirect.ts'
import { bridge } from './socket-bridge.ts'
import { Socket } from './socket.ts'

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
