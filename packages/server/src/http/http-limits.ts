import { headerBytesMax } from '../config/client-limits.ts'

// The limits that an `HttpPort` enforces on HTTP/1.1 clients, and the counters that show how often they are hit.

/** The limits for HTTP/1.1 clients. The number of connections is limited by the listener that accepts them. */
export interface HttpLimits {
  /**
   * The maximum number of pipelined requests per connection. Beyond it, the server sends 429 and closes the connection.
   */
  readonly pipelinedMax: number
  readonly headerBytesMax: number
  /**
   * The time allowed from connecting to the end of the first request's headers. A later request has this time plus
   * `keepAliveTimeoutMs`, counted from the last response.
   */
  readonly headersTimeoutMs: number
  /** How long a connection may be idle between requests. */
  readonly keepAliveTimeoutMs: number
  /** The time allowed from the end of the headers to the end of the body. */
  readonly bodyTimeoutMs: number
  readonly bodyBytesMax: number
  /** How long a client may go without reading any of a pending response. */
  readonly stallTimeoutMs: number
}

const mebibyte = 1024 * 1024

export const defaultHttpLimits: HttpLimits = {
  pipelinedMax: 1024,
  headerBytesMax,
  headersTimeoutMs: 10_000,
  keepAliveTimeoutMs: 75_000,
  bodyTimeoutMs: 30_000,
  bodyBytesMax: 3 * mebibyte,
  stallTimeoutMs: 60_000,
}

/**
 * The labels of the metric `synod_limit_hits_total`. The first two are never counted here, because the listener limits
 * connections. They are kept for existing dashboards.
 */
export type HttpLimitName =
  | 'http_connections'
  | 'http_connections_per_address'
  | 'http_pipelined'
  | 'http_headers_timeout'
  | 'http_body_timeout'
  /** One body was too large. */
  | 'http_body_bytes'
  /** A connection was closed because all request bodies together used too much memory. */
  | 'http_bodies_bytes'
  /** A connection was closed because all unread responses together used too much memory. */
  | 'http_answers_bytes'
  | 'http_stall_timeout'
  /** A request had to wait for memory. */
  | 'http_waited'

/** Raw counters for the metrics. */
export interface HttpCounters {
  connections: number
  connectionsTotal: number
  requestsTotal: number
  readonly limitHits: Record<HttpLimitName, number>
}

export function zeroHttpCounters(): HttpCounters {
  return {
    connections: 0,
    connectionsTotal: 0,
    requestsTotal: 0,
    limitHits: {
      http_connections: 0,
      http_connections_per_address: 0,
      http_pipelined: 0,
      http_headers_timeout: 0,
      http_body_timeout: 0,
      http_body_bytes: 0,
      http_bodies_bytes: 0,
      http_answers_bytes: 0,
      http_stall_timeout: 0,
      http_waited: 0,
    },
  }
}
