import type { ConnectionLimits } from './http2/connection.ts'

/** A server's limits. Each one prevents a hostile or broken client from exhausting a resource. */
export interface Limits extends ConnectionLimits {
  /** The maximum number of open connections. Further connections are refused. Defaults to 16,384. */
  readonly connectionsMax: number
  /** The maximum number of open connections from one IP address. By default there is no limit. */
  readonly connectionsPerAddressMax: number
  /** The maximum size of a request message in bytes. Defaults to 2 MiB. */
  readonly messageBytesMax: number
  /** The maximum number of open calls on one connection. Clients queue further calls. By default there is no limit. */
  readonly concurrentStreamsMax: number
  /**
   * The memory limit in bytes for the open calls of all connections. Each call counts as 4 KiB plus its headers, and
   * one connection may use half of what the other connections leave free. Further calls fail with
   * `Code.resourceExhausted`.
   * Defaults to a quarter of V8's heap limit.
   */
  readonly openCallBytesMax?: number
  /**
   * The maximum request bytes on one connection that are incomplete or waiting for a handler. A call that exceeds it
   * fails with `Code.resourceExhausted`. Defaults to 256 MiB.
   */
  readonly partialBytesMax: number
  /** Like `partialBytesMax`, for all connections together. Defaults to 512 MiB. */
  readonly partialBytesInAllMax: number
  /**
   * The hard limit for response bytes that one client has not read. Above it, the connection is closed. Defaults to
   * 512 MiB.
   *
   * A connection stops handling new requests much earlier, at the inherited limit `unsentBytesMax`. But responses to
   * earlier requests can still add up, if their handlers send without waiting (see `Unary.reserve` and
   * `Streaming.maySend`). This limit is the last resort against that.
   */
  readonly unreadBytesMax: number
  /**
   * The maximum unread response bytes on all connections together. Above it, the connection with the most is closed.
   * Defaults to 1 GiB.
   */
  readonly unreadBytesInAllMax: number
  /** The unsent bytes on one stream above which `Streaming.send` returns false. Defaults to 256 KiB. */
  readonly streamUnsentBytesMax: number
  /** How long a new connection may take to send its first SETTINGS frame. Defaults to 10 seconds. */
  readonly handshakeTimeoutMs: number
  /** How long a client may be silent before it is sent a PING. Defaults to two hours. */
  readonly keepaliveIntervalMs: number
  /** How long a client may take to acknowledge that PING before it is disconnected. Defaults to 20 seconds. */
  readonly keepaliveTimeoutMs: number
  /**
   * How long a connection may go without a call before it is closed. gRPC clients reconnect when they need to. Defaults
   * to two hours.
   */
  readonly idleTimeoutMs: number
}

/**
 * The default limits. They match etcd's where it has one: for example, a request may have 1.5 MiB plus 512 KiB of
 * overhead, and the keepalive interval is two hours.
 */
export const defaultLimits: Limits = {
  connectionsMax: 16_384,
  connectionsPerAddressMax: Number.POSITIVE_INFINITY,
  messageBytesMax: 2 * 1024 * 1024,
  headerListBytesMax: 16 * 1024,
  concurrentStreamsMax: Number.POSITIVE_INFINITY,
  partialBytesMax: 256 * 1024 * 1024,
  partialBytesInAllMax: 512 * 1024 * 1024,
  backlogBytesMax: 1024 * 1024,
  unsentBytesMax: 4 * 1024 * 1024,
  unreadBytesMax: 512 * 1024 * 1024,
  unreadBytesInAllMax: 1024 * 1024 * 1024,
  streamUnsentBytesMax: 256 * 1024,
  resetsPerSecondMax: 1000,
  pingsPerSecondMax: 10_000,
  settingsPerSecondMax: 500,
  emptyFramesPerSecondMax: 1000,
  controlFramesPerSecondMax: 10_000,
  handshakeTimeoutMs: 10_000,
  headerTimeoutMs: 10_000,
  stallTimeoutMs: 60_000,
  keepaliveIntervalMs: 2 * 3_600_000,
  keepaliveTimeoutMs: 20_000,
  idleTimeoutMs: 2 * 3_600_000,
}
