import { Histogram } from '../core/index.ts'

/**
 * Every limit that a connection or a call can reach, by the name under which it is counted. Each call is one HTTP/2
 * stream. A call that "fails" here gets gRPC's status RESOURCE_EXHAUSTED.
 */
export const limitNames = [
  /** A connection was refused because the server has too many. */
  'connections',
  /** A connection was refused because the server has too many from the same address. */
  'connections_per_address',
  /** A call was refused because its connection has the advertised maximum of open calls. */
  'streams',
  /** A call failed because the open calls use too much memory, or are too many for it to be served in time. */
  'open_calls',
  /** A call failed because its header list is too large. */
  'header_list',
  /** A connection was closed because a header block is too long to decode, or has too many frames. */
  'header_block',
  /** A connection was closed because a frame exceeds the advertised size. */
  'frame_size',
  /** A call failed because its message is too large. */
  'message_size',
  /** A connection was closed because it reset too many streams per second. */
  'resets',
  /** A connection was closed because it sent too many PING frames per second. */
  'pings',
  /** A connection was closed because it sent too many SETTINGS frames per second. */
  'settings',
  /** A connection was closed because it sent too many empty frames per second. */
  'empty_frames',
  /** A connection was closed because it sent too many other control frames per second. */
  'control_frames',
  /** A call failed because too many request bytes are incomplete or waiting for a handler. */
  'partial_requests',
  /** A connection's calls had to wait until clients read earlier responses, or earlier requests were handled. */
  'unsent_answers',
  /** A call or connection was ended because its client left responses unread and other calls needed the memory. */
  'unread_answers',
  /** A connection was closed because the client did not finish its handshake in time. */
  'handshake_timeout',
  /** A connection was closed because the client did not finish a header block in time. */
  'header_timeout',
  /** A connection was closed because it had no call for too long. */
  'idle_timeout',
  /** A connection was closed because the client did not acknowledge a PING. */
  'keepalive_timeout',
  /** A connection was closed because the client accepted no bytes for too long. */
  'stall_timeout',
] as const

export type LimitName = (typeof limitNames)[number]

/** The counters for one method. They only increase. */
export interface MethodCounters {
  /** `/package.Service/Method`, or empty for the entry that counts all unknown paths. */
  readonly path: string
  readonly kind: 'unary' | 'stream'
  readonly started: number
  /** The number of calls that ended with each gRPC status code, by code. Canceled and lost calls count as CANCELLED. */
  readonly handled: readonly number[]
  readonly messagesReceived: number
  readonly messagesSent: number
  /** The duration of calls, in seconds. */
  readonly handling: Histogram
}

/** Prometheus's default buckets, which etcd also uses. */
const handlingBounds: readonly number[] = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10]

/** A server's counters since it started. They can be read at any time. */
export interface ServerCounters {
  readonly limitHits: Readonly<Record<LimitName, number>>
  readonly connectionsAccepted: number
  /** The open connections, including those whose protocol is not known yet or is not HTTP/2. */
  readonly connectionsOpen: number
  /** TLS handshakes that failed. */
  readonly handshakesFailed: number
  readonly streamsOpened: number
  readonly streamsOpen: number
  /** All HTTP/2 bytes, including framing. */
  readonly bytesReceived: number
  readonly bytesSent: number
  /** One entry for each route, and one for all unknown paths. */
  readonly methods: readonly MethodCounters[]
}

/** gRPC's status codes are 0 to 16. */
const statusCodeCount = 17

/** The mutable counters for one method. */
export class MethodCounts implements MethodCounters {
  readonly path: string
  readonly kind: MethodCounters['kind']
  started = 0
  readonly handled: number[] = Array.from({ length: statusCodeCount }, () => 0)
  messagesReceived = 0
  messagesSent = 0
  readonly handling: Histogram = new Histogram(handlingBounds)

  constructor(path: string, kind: MethodCounters['kind']) {
    this.path = path
    this.kind = kind
  }

  /** Counts a call that has ended, and its duration. */
  ended(code: number, seconds: number): void {
    this.handled[code] = (this.handled[code] ?? 0) + 1
    this.handling.record(seconds)
  }
}

/** The mutable counters that all of a server's connections share. */
export class Counts implements ServerCounters {
  readonly limitHits: Record<LimitName, number> = noLimitHits()
  connectionsAccepted = 0
  connectionsOpen = 0
  handshakesFailed = 0
  streamsOpened = 0
  streamsOpen = 0
  bytesReceived = 0
  bytesSent = 0
  /** The message bytes on all connections that are waiting for flow control or for a socket. */
  queuedBytes = 0
  readonly methods: readonly MethodCounts[]

  constructor(methods: readonly MethodCounts[]) {
    this.methods = methods
  }
}

function noLimitHits(): Record<LimitName, number> {
  const entries = limitNames.map((name) => [name, 0])
  return Object.fromEntries(entries) as Record<LimitName, number>
}

/**
 * Converts a time to tenths of a millisecond, wrapped to a 32-bit integer by `| 0`. Every call stores its start time in
 * this form, because V8 stores a small integer in place, but allocates an object for a fractional number.
 */
export function tenthsOf(milliseconds: number): number {
  return (milliseconds * 10) | 0
}

/** The seconds since a time from `tenthsOf`. 32 bits suffice for durations of up to two days. */
export function secondsSince(tenths: number): number {
  // The subtraction is also in 32 bits, so it is correct even if the clock's value has wrapped around.
  return ((tenthsOf(performance.now()) - tenths) | 0) / 10_000
}
