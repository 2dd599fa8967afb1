import type { Logger } from '../../core/index.ts'
import type { ChannelTls } from './connect-socket.ts'
import type { CallOptions, UnaryOptions } from './outgoing.ts'
import type { ClientStream, ClientStreamHandler } from './outgoing-stream.ts'

// The interface of the gRPC client. `connect` takes these options, and returns a `GrpcChannel`.

/** Options for `connect`. */
export interface ChannelOptions {
  /** Enables TLS. By default, the channel uses plaintext. */
  readonly tls?: ChannelTls | undefined
  readonly log?: Logger
  /** The maximum size of a response message in bytes. Defaults to 256 MiB. */
  readonly messageBytesMax?: number
  /** If true, the socket does not keep the process alive. A call then keeps it alive only if it has a timeout. */
  readonly unref?: boolean
}

/** One connection to a gRPC server, shared by all calls. It does not reconnect: if it is lost, call `connect` again. */
export interface GrpcChannel {
  /**
   * Makes a unary call to `path`, such as `/package.Service/Method`. Resolves with the response message, or rejects
   * with a `GrpcError`. The request is copied, so its buffer can be reused immediately.
   */
  unary(path: string, message: Uint8Array, options?: UnaryOptions): Promise<Uint8Array>
  /**
   * Resolves when a call would be sent immediately, because the server has sent its settings and accepts another call.
   * Rejects with a `GrpcError` if the connection fails or is closed first.
   */
  ready(): Promise<void>
  /** Starts a streaming call. The handler is never called before this method has returned. */
  stream(path: string, handler: ClientStreamHandler, options?: CallOptions): ClientStream
  /** Closes the connection. Calls in flight fail with `Code.cancelled`. */
  close(): void
  /** Whether the channel no longer accepts calls. */
  readonly closed: boolean
}
