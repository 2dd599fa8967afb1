import { Histogram } from '../core/index.ts'
import { limitNames, type LimitName } from './limit-names.ts'

// A gRPC server's counters. Each kind has a read-only interface (`…Counters`), from which metrics are reported, and a
// class (`…Counts`), which connections and calls update.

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
