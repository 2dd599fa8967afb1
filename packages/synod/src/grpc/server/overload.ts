import type { Milliseconds } from '../../core/index.ts'
import { Code } from '../status.ts'
import type { ReadingTime } from './reading-time.ts'

/** The load is judged after each period of at least this length. */
const periodLength: Milliseconds = 500
/** An overload is over after this time without a refusal. */
const cooldown: Milliseconds = 2000
/**
 * An overload begins if both of these shares are reached in one period. The first is the share of calls that end
 * unserved: canceled, past their deadline, or rejected for lack of resources. The second is the share of the time that
 * is spent on reading from clients.
 */
const unservedShare = 0.2
const readingShare = 0.2
/** A call is accepted if it is expected to take at most this share of its timeout. */
const timeoutShare = 0.5
/** The longest timeout that is assumed for any call. It is also the initial value of `impliedTimeout`. */
const timeoutMax: Milliseconds = 7000
/** This many calls may be open even if throughput was low, so that the server finds out when it can serve more. */
const openMin = 256

/**
 * Decides which calls to refuse from their headers alone, because the thread has no time for them.
 *
 * Receiving a small request and rejecting it in its handler costs a third as much as serving it. If clients retry, that
 * can take all the time there is. A long queue alone proves nothing, because a burst also causes one. Refusals
 * therefore begin only once calls end unserved while reading keeps the thread busy.
 *
 * During an overload, only as many calls may be open as the server can serve within half of their timeout. A server has
 * one instance, which `OpenCalls` asks about each new call. Only the calls of routes with an `overloadRefusal` count.
 */
export class Overload {
  private readonly reading: Pick<ReadingTime, 'total' | 'isBehind'>
  /** The number of open calls. */
  private open = 0
  /** The server is overloaded until this time. */
  private activeUntil: Milliseconds = -Infinity
  /** A moving average of the throughput. */
  private servedPerMs = 0
  /** How long clients wait for a call without a deadline. */
  private impliedTimeout: Milliseconds = timeoutMax
  /** The first period begins at minus infinity, so the first call ends it. */
  private current: Period = newPeriod(-Infinity, 0)

  constructor(reading: Pick<ReadingTime, 'total' | 'isBehind'>) {
    this.reading = reading
  }

  /** Whether to refuse a call that arrives now. */
  refuses(timeout: Milliseconds | undefined, now: Milliseconds): boolean {
    if (now - this.current.began >= periodLength) this.endPeriod(now)
    if (now >= this.activeUntil) return false

    // `isBehind` means that requests are piling up in the sockets. All calls are then refused: their time in the socket
    // cannot be measured, and their clients may have given up long ago.
    const allowedDuration = timeoutShare * Math.min(timeout ?? this.impliedTimeout, timeoutMax)
    const openMax = this.reading.isBehind ? 0 : Math.max(openMin, this.servedPerMs * allowedDuration)
    if (this.open < openMax) return false

    this.activeUntil = now + cooldown
    return true
  }

  opened(): void {
    this.open++
  }

  /** Called when a call ends for which `opened` was called. `code` is its gRPC status. */
  ended(code: number, hasDeadline: boolean, duration: Milliseconds): void {
    const { current } = this
    this.open--

    const isUnserved = code === Code.cancelled || code === Code.deadlineExceeded || code === Code.resourceExhausted
    if (isUnserved) current.unserved++
    else current.served++

    // A client that cancels a call without a deadline shows how long it is willing to wait.
    if (code !== Code.cancelled || hasDeadline) return
    current.cancelled++
    current.cancelledAfter += duration
  }

  /** Updates the throughput, and begins or prolongs an overload if the period that has just ended shows one. */
  private endPeriod(now: Milliseconds): void {
    const { began, readingBefore, served, unserved, cancelled, cancelledAfter } = this.current
    const length = now - began
    this.current = newPeriod(now, this.reading.total)
    this.servedPerMs = (this.servedPerMs + served / length) / 2

    const unservedMin = Math.max(1, unservedShare * (served + unserved))
    const isBusy = this.reading.total - readingBefore >= readingShare * length
    if (!isBusy || unserved < unservedMin) return

    // A new overload starts from `timeoutMax`. If many clients have canceled their calls, their average waiting time
    // serves as the timeout of calls without a deadline.
    if (now >= this.activeUntil) this.impliedTimeout = timeoutMax
    if (cancelled >= unservedMin) this.impliedTimeout = cancelledAfter / cancelled
    this.activeUntil = now + cooldown
  }
}

/** What has happened since the load was last judged. */
interface Period {
  readonly began: Milliseconds
  /** The total reading time when the period began. */
  readonly readingBefore: Milliseconds
  served: number
  unserved: number
  /** The unserved calls that were canceled without a deadline, and the sum of their durations. */
  cancelled: number
  cancelledAfter: Milliseconds
}

function newPeriod(began: Milliseconds, readingBefore: Milliseconds): Period {
  return { began, readingBefore, served: 0, unserved: 0, cancelled: 0, cancelledAfter: 0 }
}
