// oxlint-disable no-underscore-dangle -- These are the names of Node.js's fields.
import type { AddressInfo, Server } from 'node:net'
import { machineOf } from '../os/machine.ts'
import type { Handle, Process } from '../os/process.ts'
import { addressesOf, familyOf, isLoopback, isWildcard, unknownHost } from './dns.ts'
import { readArguments } from './net-arguments.ts'
import { ReferencedObject } from './referenced.ts'
import { Socket } from './socket.ts'
import { systemError } from './system-error.ts'

/** The fields through which a `net.Server` uses its listening socket. */
interface NodeServer extends Server {
  _handle: Listener | null
  _connections: number
  readonly _unref: boolean
  readonly allowHalfOpen: boolean
  readonly pauseOnConnect: boolean
  readonly keepAlive: boolean
  /** In seconds. */
  readonly keepAliveInitialDelay: number
  _emitCloseIfDrained(): void
}

/** The process that last listened with each server. A server at module level outlives its processes. */
const lastProcesses = new WeakMap<Server, Process>()

/**
 * A simulated listening socket. It takes the place of the native handle of a real `net.Server`, so that subclasses such
 * as `http.Server` work.
 */
export class Listener extends ReferencedObject implements Handle {
  readonly address: string
  readonly port: number
  private readonly process: Process
  private readonly server: NodeServer

  constructor(process: Process, server: NodeServer, address: string, port: number) {
    super()
    this.process = process
    this.server = server
    this.address = address
    this.port = port
    if (server._unref) this.unref()
    process.handles.add(this)
  }

  get description(): string {
    return `port ${this.port}`
  }

  getsockname(result: Partial<AddressInfo>): void {
    Object.assign(result, { address: this.address, family: familyOf(this.address), port: this.port })
  }

  /** The kernel accepts a connection even while the process is paused. */
  accept(client: Socket, address: string): void {
    const { process, server } = this
    const socket = new Socket(process, this.port, server.allowHalfOpen)
    socket.setKeepAlive(server.keepAlive, 1000 * server.keepAliveInitialDelay)
    socket.localAddress = address
    if (isLoopback(address)) client.localAddress = address

    socket.join(client, client.process.host)
    client.join(socket, client.process.host)

    process.post(() => {
      const isFull = typeof server.maxConnections === 'number' && server._connections >= server.maxConnections
      if (server._handle !== this || isFull) {
        socket.destroy()
        return
      }

      server._connections++
      socket.once('close', () => {
        server._connections--
        server._emitCloseIfDrained()
      })
      if (server.pauseOnConnect) socket.pause()
      server.emit('connection', socket)
    })
  }

  close(): void {
    this.process.handles.delete(this)
  }

  /** The process has ended. Its server may outlive it, and must be able to listen again. */
  abandon(): void {
    this.server._handle = null
  }
}

export function listenersAt(process: Process, port: number): Listener[] {
  const listeners = [...process.handles].filter((handle) => handle instanceof Listener)
  return listeners.filter((listener) => listener.port === port)
}

/** Whether a socket that is bound to `bound` receives the connections to `address`. */
export function covers(bound: string, address: string): boolean {
  return bound === address || bound === '::' || (bound === '0.0.0.0' && familyOf(address) === 'IPv4')
}

/** Returns the new listener, or the error that the server must emit. Port 0 selects a free port. */
function bind(process: Process, server: NodeServer, host: string, port: number): Listener | Error {
  const [address] = addressesOf(process, host)
  if (address === undefined) return unknownHost(host)

  const failure = (code: string, reason: string): Error =>
    systemError('listen', code, `: ${reason} ${address}:${port}`, { address, port })
  if (!isWildcard(address) && !isLoopback(address) && address !== process.host.address)
    return failure('EADDRNOTAVAIL', 'address not available')

  const chosen = port === 0 ? machineOf(process).freePort() : port
  const overlaps = (other: Listener): boolean => covers(other.address, address) || covers(address, other.address)
  if (!listenersAt(process, chosen).some(overlaps)) return new Listener(process, server, address, chosen)

  // The address is taken. If any port will do, try the next one.
  return port === 0 ? bind(process, server, host, 0) : failure('EADDRINUSE', 'address already in use')
}

/** `server.listen`. */
export function listenIn(process: Process, given: Server, values: readonly unknown[]): Server {
  const server = given as NodeServer
  const { host = '::', port, signal, listener } = readArguments(process, values)
  if (server.listening) {
    const error = new Error('the server is already listening. In a simulation, each process must create its own')
    throw Object.assign(error, { code: 'ERR_SERVER_ALREADY_LISTEN' })
  }

  // The connections of an earlier process ended with it, without the `close` events that would have counted them down.
  if (lastProcesses.get(server) !== process) server._connections = 0
  lastProcesses.set(server, process)
  if (listener !== undefined) server.once('listening', listener)

  const bound = bind(process, server, host, port)
  if (bound instanceof Listener) {
    server._handle = bound
    process.post(() => {
      if (server._handle === bound) server.emit('listening')
    })
  } else {
    process.post(() => server.emit('error', bound))
  }

  if (signal?.aborted === true) server.close()
  else signal?.addEventListener('abort', () => server.close(), { once: true })
  return server
}
