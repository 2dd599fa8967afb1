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
 * A call is judged by its own deadline. Stricter rules apply only on a connection that is itself "losing" calls, which
 * means that many of them end unserved. So an impatient client does not get a patient one refused.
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
  /** The first period begins at minus infinity, so the first call ends it. */
  private period: Period = newPeriod(-Infinity, 0)

  constructor(reading: Pick<ReadingTime, 'total' | 'isBehind'>) {
    this.reading = reading
  }

  /**
   * Decides whether to refuse a call that arrives now with this timeout. `timeoutMax` is how long its handler lets it
   * wait at most. Each refusal prolongs the overload. There is no timer, so this method also ends the current period
   * when that is due.
   */
  refuses(
    connection: ConnectionLoad,
    timeout: Milliseconds | undefined,
    timeoutMax: Milliseconds,
    now: Milliseconds,
  ): boolean {
    if (now - this.period.began >= periodLength) this.endPeriod(now)
    if (now >= this.overloadedUntil) return false

    const isLosing = now < connection.losingUntil
    const openMax = isLosing ? this.openMaxIfLosing(connection, timeout, timeoutMax) : this.openMaxFor(timeout)
    if (this.openCalls < openMax) return false

    this.overloadedUntil = now + cooldown
    if (isLosing) connection.losingUntil = now + cooldown
    return true
  }

  /** The number of calls that the server can serve in time for a new one with this timeout. */
  private openMaxFor(timeout: Milliseconds | undefined): number {
    if (timeout === undefined) return Infinity
    return Math.max(allowedOpenMin, this.servedPerMs * timeoutShare * timeout)
  }

  private openMaxIfLosing(
    connection: ConnectionLoad,
    timeout: Milliseconds | undefined,
    timeoutMax: Milliseconds,
  ): number {
    // If reading `isBehind`, requests are piling up in the sockets. The time that they have spent there cannot be
    // measured, and their clients may have given up long ago.
    if (this.reading.isBehind) return 0
    return this.openMaxFor(Math.min(timeout ?? connection.impliedTimeout, timeoutMax))
  }

  opened(): void {
    this.openCalls++
  }

  /** Called when a call ends for which `opened` was called. `code` is its gRPC status. */
  ended(connection: ConnectionLoad, code: number, hasDeadline: boolean, duration: Milliseconds): void {
    const { period } = this
    const ownEndings = connection.endingsIn(period.began)
    this.openCalls--

    const isUnserved = code === Code.cancelled || code === Code.deadlineExceeded || code === Code.resourceExhausted
    if (!isUnserved) {
      period.served++
      ownEndings.served++
      return
    }

    period.unserved++
    ownEndings.unserved++
    period.connectionsWithUnserved.add(connection)

    // A client that cancels a call without a deadline shows how long it is willing to wait.
    if (code === Code.cancelled && !hasDeadline) {
      ownEndings.cancelled++
      ownEndings.cancelledDuration += duration
    }
  }

  /** Forgets a connection that has been closed. */
  closed(connection: ConnectionLoad): void {
    this.period.connectionsWithUnserved.delete(connection)
  }

  /** Updates the throughput, and begins or prolongs an overload if the period that has just ended shows one. */
  private endPeriod(now: Milliseconds): void {
    const ended = this.period
    const length = now - ended.began
    this.period = newPeriod(now, this.reading.total)
    this.servedPerMs = (this.servedPerMs + ended.served / length) / 2

    const isBusy = this.reading.total - ended.readingBefore >= readingShare * length
    if (isBusy && ended.unserved >= unservedMinOf(ended)) this.overloadedUntil = now + cooldown
    if (now >= this.overloadedUntil) return

    for (const connection of ended.connectionsWithUnserved) connection.judge(now)
  }
}

/** What the calls of one connection have shown. Each connection has an instance, which it passes to `Overload`. */
export class ConnectionLoad {
  /** The connection counts as losing calls until this time. */
  losingUntil: Milliseconds = -Infinity
  /** While it is losing calls, this timeout is assumed for those without a deadline. */
  impliedTimeout: Milliseconds = Infinity
  /** The endings in the last period in which a call has ended. */
  private endings: Endings = noEndings(-Infinity)

  endingsIn(periodBegan: Milliseconds): Endings {
    if (this.endings.periodBegan !== periodBegan) this.endings = noEndings(periodBegan)
    return this.endings
  }

  /** Called at the end of a period of overload, if one of this connection's calls has ended unserved in it. */
  judge(now: Milliseconds): void {
    const { unserved, cancelled, cancelledDuration } = this.endings
    const unservedMin = unservedMinOf(this.endings)
    if (unserved < unservedMin) return

    // The estimate from an earlier overload does not apply to a new one.
    if (now >= this.losingUntil) this.impliedTimeout = Infinity

    // If enough calls without a deadline were canceled, their average waiting time is the new estimate.
    if (cancelled >= unservedMin) this.impliedTimeout = cancelledDuration / cancelled
    this.losingUntil = now + cooldown
  }
}

/** What has happened on all connections since the load was last judged. */
interface Period {
  readonly began: Milliseconds
  /** The total reading time when the period began. */
  readonly readingBefore: Milliseconds
  served: number
  unserved: number
  readonly connectionsWithUnserved: Set<ConnectionLoad>
}

/** How the calls of one connection have ended in one period. */
interface Endings {
  readonly periodBegan: Milliseconds
  served: number
  unserved: number
  /** How many of the unserved calls had no deadline and were canceled by their clients. */
  cancelled: number
  /** The sum of the durations of those canceled calls. */
  cancelledDuration: Milliseconds
}

function newPeriod(began: Milliseconds, readingBefore: Milliseconds): Period {
  return { began, readingBefore, served: 0, unserved: 0, connectionsWithUnserved: new Set() }
}

function noEndings(periodBegan: Milliseconds): Endings {
  return { periodBegan, served: 0, unserved: 0, cancelled: 0, cancelledDuration: 0 }
}

/** How many of these calls must have ended unserved to be a sign of overload. */
function unservedMinOf({ served, unserved }: Pick<Period, 'served' | 'unserved'>): number {
  return Math.max(1, unservedShare * (served + unserved))
}
