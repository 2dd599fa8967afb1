// oxlint-disable no-underscore-dangle -- These are the names of Node.js's fields.
import type { AddressInfo, Server } from 'node:net'
import { machineOf } from '../../os/machine.ts'
import type { Handle, Process } from '../../os/process.ts'
import { addressesOf, familyOf, isLoopback, isWildcard, unknownHost } from './dns.ts'
import { readArguments } from './net-arguments.ts'
import { ReferencedObject } from '../referenced.ts'
import { Socket } from './socket.ts'
import { systemError } from '../system-error.ts'

// The server side of simulated TCP. The program keeps its real `net.Server`, so subclasses such as `http.Server` work.
// Only the server's native listening socket, `_handle`, is replaced with a `Listener`.

/** The internal fields of a `net.Server` that we use. */
interface NodeServer extends Server {
  /** Null unless the server is listening. */
  _handle: Listener | null
  /** The number of open connections. */
  _connections: number
  /** Whether `unref` was called before `listen`. */
  readonly _unref: boolean
  readonly allowHalfOpen: boolean
  readonly pauseOnConnect: boolean
  readonly keepAlive: boolean
  /** In seconds. */
  readonly keepAliveInitialDelay: number
  /** Emits `close` if the server has stopped listening and has no connections left. */
  _emitCloseIfDrained(): void
}

/** The process that last listened with each server. A server at module level outlives its processes. */
const lastProcesses = new WeakMap<Server, Process>()

/**
 * A simulated listening socket. It is open as long as it is among the `handles` of its process, which are the process's
 * open resources. The base class provides Node.js's `ref` and `unref`.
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

  /** `server.address()` calls this, and expects it to fill in `result`. */
  getsockname(result: Partial<AddressInfo>): void {
    Object.assign(result, { address: this.address, family: familyOf(this.address), port: this.port })
  }

  /**
   * A client has connected to `address`. This creates the server's end of the connection at once, because a kernel
   * accepts connections even while the process is paused. The program is told when it next runs.
   */
  accept(client: Socket, address: string): void {
    const { process, server } = this
    const socket = new Socket(process, this.port, server.allowHalfOpen)
    socket.setKeepAlive(server.keepAlive, 1000 * server.keepAliveInitialDelay)
    socket.localAddress = address
    // A socket starts out with its machine's network address, but a loopback connection uses loopback at both ends.
    if (isLoopback(address)) client.localAddress = address

    // Connect the two ends with each other. Each is also told which machine has opened the connection.
    const opener = client.process.host
    socket.join(client, opener)
    client.join(socket, opener)

    process.post(() => this.handToServer(socket))
  }

  /** Does what `net.Server` does with a new connection. */
  private handToServer(socket: Socket): void {
    const { server } = this
    const hasStoppedListening = server._handle !== this
    const isFull = typeof server.maxConnections === 'number' && server._connections >= server.maxConnections
    if (hasStoppedListening || isFull) {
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

/**
 * Whether a socket that is bound to the address `bound` receives the connections to `address`. The wildcard `::`
 * receives all, and `0.0.0.0` those over IPv4.
 */
export function covers(bound: string, address: string): boolean {
  return bound === address || bound === '::' || (bound === '0.0.0.0' && familyOf(address) === 'IPv4')
}

/** Returns the new listener, or the error that the server must emit. Port 0 selects a free port. */
function bind(process: Process, server: NodeServer, host: string, port: number): Listener | Error {
  const [address] = addressesOf(process, host)
  if (address === undefined) return unknownHost(host)

  const failure = (code: string, reason: string): Error =>
    systemError('listen', code, `: ${reason} ${address}:${port}`, { address, port })
  const isOnThisMachine = isWildcard(address) || isLoopback(address) || address === process.host.address
  if (!isOnThisMachine) return failure('EADDRNOTAVAIL', 'address not available')

  const chosen = port === 0 ? machineOf(process).nextEphemeralPort() : port
  const overlaps = (other: Listener): boolean => covers(other.address, address) || covers(address, other.address)
  if (!listenersAt(process, chosen).some(overlaps)) return new Listener(process, server, address, chosen)

  // The port is taken. If any port will do, try again: each call draws the next ephemeral port.
  return port === 0 ? bind(process, server, host, 0) : failure('EADDRINUSE', 'address already in use')
}

/** What `server.listen(...values)` does in a simulated process. */
export function listenIn(process: Process, netServer: Server, values: readonly unknown[]): Server {
  const server = netServer as NodeServer
  const { host = '::', port, signal, listener: onListening } = readArguments(process, values)
  if (server.listening) {
    const error = new Error('the server is already listening. In a simulation, each process must create its own')
    throw Object.assign(error, { code: 'ERR_SERVER_ALREADY_LISTEN' })
  }

  // If an earlier process used this server and crashed, its connections never emitted `close` and are still counted.
  if (lastProcesses.get(server) !== process) server._connections = 0
  lastProcesses.set(server, process)
  if (onListening !== undefined) server.once('listening', onListening)

  // As in Node.js, the outcome is reported in a later event. The program may have closed the server by then.
  const listenerOrError = bind(process, server, host, port)
  if (listenerOrError instanceof Listener) {
    server._handle = listenerOrError
    process.post(() => {
      if (server._handle === listenerOrError) server.emit('listening')
    })
  } else {
    process.post(() => server.emit('error', listenerOrError))
  }

  if (signal?.aborted === true) server.close()
  else signal?.addEventListener('abort', () => server.close(), { once: true })
  return server
}
