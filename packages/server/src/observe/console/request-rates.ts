import type { MethodCounters } from 'synod/internal/grpc'
import { rpcs } from '../../etcd/rpcs.ts'

/** The requests that ended in one interval. */
export interface RateSample {
  /** Milliseconds since the interval ended. */
  readonly ago: number
  readonly perSecond: number
  /** The mean duration. Undefined if there were no requests. */
  readonly latencyMs: number | undefined
}

/** The number of requests and the sum of their durations, from the member's start until the time `at`. */
interface Totals {
  readonly at: number
  readonly requests: number
  readonly seconds: number
}

const intervalMs = 5000
/** Ten minutes. */
const keptSamples = 120

/** The rate and latency of this member's unary requests, derived from the counters behind its metrics. */
export class RequestRates {
  private readonly methods: () => readonly MethodCounters[]
  /** Monotonic, in milliseconds. */
  private readonly clock: () => number
  /** Oldest first. A sample is the difference between two neighbors, so there is one more of these than of samples. */
  private readonly totals: Totals[]

  constructor(methods: () => readonly MethodCounters[], clock: () => number = () => performance.now()) {
    this.methods = methods
    this.clock = clock
    this.totals = [{ at: clock(), requests: 0, seconds: 0 }]
  }

  /** Takes a sample if one is due. */
  record(): void {
    const { totals } = this
    const at = this.clock()
    if (at - (totals.at(-1)?.at ?? 0) < intervalMs) return

    let requests = 0
    let seconds = 0
    for (const { kind, path, handling: durations } of this.methods()) {
      // A call such as Lock lasts until another client acts, so its duration says nothing about the member. The table
      // `rpcs` marks such methods. Its entries for streams do not have that field.
      const rpc = rpcs.get(path)
      const waitsForClients = rpc?.kind !== 'stream' && rpc?.waitsForClients === true
      if (kind !== 'unary' || waitsForClients) continue

      // `durations` is a histogram, so its buckets add up to the number of requests.
      for (const count of durations.counts) requests += count
      seconds += durations.sum
    }

    totals.push({ at, requests, seconds })
    if (totals.length > keptSamples + 1) totals.shift()
  }

  /** Oldest first. */
  samples(): readonly RateSample[] {
    const now = this.clock()
    return this.totals.slice(1).map((end, i) => {
      // `slice` has shifted the indexes by one, so `totals[i]` is the element before `end`.
      const start = this.totals[i] ?? end
      const requests = end.requests - start.requests
      return {
        ago: Math.round(now - end.at),
        perSecond: (1000 * requests) / (end.at - start.at),
        latencyMs: requests === 0 ? undefined : (1000 * (end.seconds - start.seconds)) / requests,
      }
    })
  }
}
