import type { Milliseconds } from '../../core/index.ts'
import { Code } from '../status.ts'
import type { ReadingTime } from './reading-time.ts'

/** The load is judged after each period of at least this length. */
const periodLength: Milliseconds = 500
/** An overload is over after this time without a refusal. */
const cooldown: Milliseconds = 2000
/**
 * The first condition for an overload: at least this share of a period's calls end "unserved", that is, canceled, past
 * their deadline, or rejected for lack of resources.
 */
const unservedShare = 0.2
/** The second condition: at least this share of the period is spent on reading from clients. */
const readingShare = 0.2
/** A call is accepted if it is expected to take at most this share of its timeout. */
const timeoutShare = 0.5
/** A longer timeout is treated as if it had this length. */
const timeoutMax: Milliseconds = 7000
/** This many calls may be open even if throughput was low, so that the server finds out when it can serve more. */
const allowedOpenMin = 256

/**
 * Decides which calls to refuse from their headers alone, because the thread has no time for them.
 *
 * Receiving a small request and rejecting it in its handler still costs a third as much as serving it. If the rejected
 * clients retry, rejecting can take up all of the server's time. Refusing a call from its headers is much cheaper.
 *
 * A long queue alone does not show an overload, because a harmless burst also causes one. An overload therefore begins
 * only once calls end unserved while reading keeps the thread busy.
 *
 * During an overload, only as many calls may be open as the server can serve within half of their timeout. For example,
 * if it serves 10 calls per millisecond, a call with a timeout of 1 s is refused while 5,000 are open.
 *
 * A server has one instance. It sees only the calls of routes that allow such a refusal (`overloadRefusal`).
 */
export class Overload {
  /** The `total` time that the server has spent on reading from its clients, and whether it keeps up with them. */
  private readonly reading: Pick<ReadingTime, 'total' | 'isBehind'>
  /** The number of open calls. */
  private openCalls = 0
  /** The server is overloaded until this time. */
  private overloadedUntil: Milliseconds = -Infinity
  /** A moving average of the throughput. */
  private servedPerMs = 0
  /** The timeout that is assumed for calls without a deadline. `endPeriod` estimates it from canceled calls. */
  private impliedTimeout: Milliseconds = timeoutMax
  /** The first period begins at minus infinity, so the first call ends it. */
  private period: Period = newPeriod(-Infinity, 0)

  constructor(reading: Pick<ReadingTime, 'total' | 'isBehind'>) {
    this.reading = reading
  }

  /**
   * Decides whether to refuse a call that arrives now with this timeout. Each refusal prolongs the overload. There is
   * no timer, so this method also ends the current period when that is due.
   */
  refuses(timeout: Milliseconds | undefined, now: Milliseconds): boolean {
    if (now - this.period.began >= periodLength) this.endPeriod(now)
    if (now >= this.overloadedUntil) return false

    // The server can finish about `servedPerMs * allowedDuration` calls in time, so only that many may be open.
    const allowedDuration = timeoutShare * Math.min(timeout ?? this.impliedTimeout, timeoutMax)

    // If reading `isBehind`, requests are piling up in the sockets, and all calls are refused. The time that they have
    // spent in a socket cannot be measured, and their clients may have given up long ago.
    const openMax = this.reading.isBehind ? 0 : Math.max(allowedOpenMin, this.servedPerMs * allowedDuration)
    if (this.openCalls < openMax) return false

    this.overloadedUntil = now + cooldown
    return true
  }

  opened(): void {
    this.openCalls++
  }

  /** Called when a call ends for which `opened` was called. `code` is its gRPC status. */
  ended(code: number, hasDeadline: boolean, duration: Milliseconds): void {
    const { period } = this
    this.openCalls--

    const isUnserved = code === Code.cancelled || code === Code.deadlineExceeded || code === Code.resourceExhausted
    if (isUnserved) period.unserved++
    else period.served++

    // A client that cancels a call without a deadline shows how long it is willing to wait.
    if (code === Code.cancelled && !hasDeadline) {
      period.cancelled++
      period.cancelledDuration += duration
    }
  }

  /** Updates the throughput, and begins or prolongs an overload if the period that has just ended shows one. */
  private endPeriod(now: Milliseconds): void {
    const { began, readingBefore, served, unserved, cancelled, cancelledDuration } = this.period
    const length = now - began
    this.period = newPeriod(now, this.reading.total)
    this.servedPerMs = (this.servedPerMs + served / length) / 2

    const unservedMin = Math.max(1, unservedShare * (served + unserved))
    const isBusy = this.reading.total - readingBefore >= readingShare * length
    if (!isBusy || unserved < unservedMin) return

    // The estimate from an earlier overload does not apply to a new one.
    const isNewOverload = now >= this.overloadedUntil
    if (isNewOverload) this.impliedTimeout = timeoutMax

    // If enough clients have canceled calls without a deadline, their average waiting time is the new estimate.
    if (cancelled >= unservedMin) this.impliedTimeout = cancelledDuration / cancelled
    this.overloadedUntil = now + cooldown
  }
}

/** What has happened since the load was last judged. */
interface Period {
  readonly began: Milliseconds
  /** The total reading time when the period began. */
  readonly readingBefore: Milliseconds
  served: number
  unserved: number
  /** How many of the unserved calls had no deadline and were canceled by their clients. */
  cancelled: number
  /** The sum of the durations of those canceled calls. */
  cancelledDuration: Milliseconds
}

function newPeriod(began: Milliseconds, readingBefore: Milliseconds): Period {
  return { began, readingBefore, served: 0, unserved: 0, cancelled: 0, cancelledDuration: 0 }
}
