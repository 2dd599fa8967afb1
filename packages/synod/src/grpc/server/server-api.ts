import type { Socket } from 'node:net'
import type { Logger } from '../../core/index.ts'
import type { ServerCounters } from '../counters.ts'
import type { Limits } from '../limits.ts'
import type { MemoryBudget } from './memory-budget.ts'
import type { Pages } from './page-request.ts'
import type { Route } from './routes.ts'
import type { ServerTls } from './secure-listener.ts'

// The gRPC server's public interface and options. server.ts implements them.

/** A gRPC server, created by `serve`. */
export interface GrpcServer {
  /**
   * Starts listening, and resolves with the port. Port 0 selects a free port. Rejects if the address cannot be used.
   */
  listen(host: string, port: number): Promise<{ port: number }>
  /**
   * Like `listen`, for a Unix domain socket. Its file is removed when the server stops.
   *
   * @internal
   */
  listenOnSocket(path: string): Promise<void>
  /**
   * Shuts down gracefully: stops accepting connections, and gives calls in flight up to `graceMs` to finish. Streams
   * that are still open then end with `Code.unavailable`, and all connections are closed.
   */
  drain(graceMs: number): Promise<void>
  /** Stops listening and closes all connections immediately. */
  close(): Promise<void>
  /** The number of open HTTP/2 connections. */
  readonly connections: number
  /** Counts of connections, calls, bytes and limit hits since the server started. */
  readonly counters: ServerCounters
}

/** Options for `serve`. */
export interface ServeOptions {
  /** The handlers, keyed by path: `/package.Service/Method`. */
  readonly routes: ReadonlyMap<string, Route>
  readonly limits?: Partial<Limits>
  readonly log: Logger
  /** Enables TLS. By default, the server uses plaintext. */
  readonly tls?: ServerTls | undefined
  /**
   * Receives each connection that does not start with the HTTP/2 preface. Without this option, such a client gets an
   * HTTP/1.1 error response.
   *
   * The receiver takes over the socket, which is paused, and must add an `error` listener. To pass it to a `node:http`
   * server, call `socket.unshift(firstBytes)` and then `emit('connection', socket)` on that server.
   *
   * The socket still counts as one of this server's connections, and `drain` waits for it, so close idle sockets when
   * you call `drain`. Sockets that are still open after the grace period, or at `close`, are destroyed.
   */
  readonly other?: (socket: Socket, firstBytes: Buffer) => void
  /** Handles HTTP/2 requests that are not gRPC calls. Without this option, they are refused. */
  readonly pages?: Pages | undefined
  /** A connection limit that several servers can share. By default, each server allows `limits.connectionsMax`. */
  readonly quota?: ConnectionQuota | undefined
  /** A memory budget for messages in transit that several servers can share. By default, each server has its own. */
  readonly budget?: MemoryBudget | undefined
}

/** A limit on open connections. Each one uses a file descriptor, and the process needs some for its own files. */
export interface ConnectionQuota {
  readonly max: number
  open: number
}
