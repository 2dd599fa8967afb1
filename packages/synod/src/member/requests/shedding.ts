import { hasGivenUp, type Caller, type Milliseconds } from '../../core/index.ts'

/** One of the client writes in a decided batch. */
export interface DecidedWrite {
  readonly caller: Caller
  /** How long the write was queued before it was proposed. */
  readonly waited: Milliseconds
}

/** The waits in the queue after which callers have recently left, although they had not announced that they would. */
interface RiskyWaits {
  /** A write that has waited for longer than this might be decided only after such a caller has left. */
  readonly from: Milliseconds
  /** All of those callers had left by this time, so a caller that waits longer is not one of their kind. */
  readonly to: Milliseconds
  /** Whether some of them had announced a deadline. If none had, a caller with a deadline is trusted to keep it. */
  readonly includesDeadlines: boolean
}

const noRiskyWaits: RiskyWaits = { from: Infinity, to: 0, includesDeadlines: false }
/** Stands in for the connection of all callers that name none. */
const unnamedConnection = {}

/** A batch is "wasted" if this share of its callers gave up before it was decided. */
const wastedShare = 0.2
/** A write is worth proposing only if its caller will wait for at least this many times the recent latency. */
const safetyFactor = 1.5
/** How long a sign of overload is remembered, in addition to twice the recent latency. */
const overloadMemory: Milliseconds = 2000

/**
 * Load shedding: decides which queued writes would get their responses too late, so that the member does not propose
 * them.
 *
 * It is not enough to drop the writes whose callers have already given up. Under lasting overload, the oldest remaining
 * write is always about to time out, and then does so while it is being replicated. All work would be wasted. The wait
 * in the queue must stay well below the callers' timeouts.
 *
 * A long queue alone does not prove overload, because an import, an election or a slow disk also causes one. Shedding
 * therefore begins only once batches keep being decided after their callers have left.
 *
 * A write is rejected only for its own deadline, or for what its own connection has shown, and never because other
 * clients are impatient. But a caller may leave without having announced a deadline, and retry on a new connection. So
 * that such callers cannot waste all work, there are two ways to treat a write that has no deadline in sight:
 *
 * - If it must keep its place, it is rejected once it has waited for longer than the callers on its connection do.
 * - If it may be overtaken, it is _deferred_ for as long as impatient callers usually leave, and newer writes go first.
 *   An impatient caller then leaves at no cost, and a patient one is served afterward.
 */
export class Shedding {
  /** When the last wasted batch was decided. */
  private lastWastedAt: Milliseconds = -Infinity
  private activeUntil: Milliseconds = -Infinity
  /** The longest useful wait in the queue, for each connection whose callers have left early. */
  private waitMaxByConnection = new WeakMap<object, Milliseconds>()
  /** Learned from the writes that may be overtaken, whatever their connections. */
  private riskyWaits = noRiskyWaits
  /** The shortest timeout that has made a batch wasted in this period of shedding. */
  private missedTimeout: Milliseconds = Infinity
  /** How long this member's recent batches took from their proposal to their last response. */
  private latency: Milliseconds = 0

  isActive(now: Milliseconds): boolean {
    return now < this.activeUntil
  }

  /** Undefined unless shedding is active. Infinity if the callers that gave up had not announced their timeouts. */
  timeoutToMeet(now: Milliseconds): Milliseconds | undefined {
    return this.isActive(now) ? this.missedTimeout : undefined
  }

  /** The wait in the queue at which the deferral of a write ends. */
  get deferralMax(): Milliseconds {
    return this.riskyWaits.to
  }

  /** Whether the caller would probably give up before the response. Ask only while shedding is active. */
  isLate(caller: Caller, waited: Milliseconds): boolean {
    const waitMax = this.waitMaxByConnection.get(connectionOf(caller)) ?? Infinity
    return waited > waitMax || (caller.timeLeft ?? Infinity) < safetyFactor * this.latency
  }

  /** Whether newer writes should go first for now. Ask only while shedding is active. */
  shouldDefer(caller: Caller, waited: Milliseconds): boolean {
    const { from, to, includesDeadlines } = this.riskyWaits
    const isRisky = waited > from && waited < to
    if (!isRisky || caller.mayBeOvertaken !== true) return false

    const { timeLeft } = caller
    if (timeLeft === undefined) return true

    // After the deferral, the write needs time to wait for the next batch, and for its own.
    const timeNeeded = to - waited + 2 * safetyFactor * this.latency
    return includesDeadlines && timeLeft > timeNeeded
  }

  /** Turns shedding on, or keeps it on. It turns itself off once this has not been called for a while. */
  prolong(now: Milliseconds): void {
    this.activeUntil = now + overloadMemory + 2 * this.latency
  }

  /** Records the latency of one batch. An increase takes effect at once, but a decrease only by a quarter. */
  measured(latency: Milliseconds): void {
    this.latency = Math.max(latency, (3 * this.latency + latency) / 4)
  }

  /**
   * Called when a batch is decided, with a sample of its writes. Shedding begins with the second wasted batch within a
   * short time.
   */
  decided(proposedAt: Milliseconds, sample: readonly DecidedWrite[], now: Milliseconds): void {
    const abandoned = sample.filter(({ caller }) => hasGivenUp(caller))
    if (!areMany(abandoned, sample)) return

    // A single stall, or a single client that exits, wastes all batches that are in flight. Count them only once.
    const overlapsLastWasted = proposedAt < this.lastWastedAt
    if (overlapsLastWasted) return

    const isRepeated = proposedAt - this.lastWastedAt < overloadMemory + 2 * this.latency
    this.lastWastedAt = now
    if (!isRepeated) return

    // Each period of shedding learns its own limits for the wait.
    if (!this.isActive(now)) {
      this.waitMaxByConnection = new WeakMap()
      this.riskyWaits = noRiskyWaits
      this.missedTimeout = Infinity
    }
    this.prolong(now)

    const timedOut = abandoned.filter((write) => !leftBeforeDeadline(write))
    if (areMany(timedOut, sample)) this.learnTimeout(timedOut, now - proposedAt)

    // A caller that announces no deadline reveals its timeout only by leaving.
    const leftEarly = abandoned.filter(leftBeforeDeadline)
    const overtakable = leftEarly.filter(({ caller }) => caller.mayBeOvertaken === true)
    if (areMany(overtakable, sample)) this.learnRiskyWaits(overtakable, now - proposedAt)

    const ordered = leftEarly.filter(({ caller }) => caller.mayBeOvertaken !== true)
    this.learnWaitLimits(ordered, sample)
  }

  /** Learns the timeout of these writes, whose deadlines have passed. Their batch took `latency` to be decided. */
  private learnTimeout(timedOut: readonly DecidedWrite[], latency: Milliseconds): void {
    const timeouts = timedOut.map(({ caller, waited }) => waited + latency + (caller.timeLeft ?? 0))
    this.missedTimeout = Math.min(this.missedTimeout, Math.max(...timeouts))
  }

  /** Widens the risky waits to include these writes, whose batch took `latency` to be decided. */
  private learnRiskyWaits(leftEarly: readonly DecidedWrite[], latency: Milliseconds): void {
    const { from, to, includesDeadlines } = this.riskyWaits
    const longestWait = Math.max(...leftEarly.map(({ waited }) => waited))

    this.riskyWaits = {
      from: Math.min(from, usefulWaitOf(leftEarly)),
      to: Math.max(to, longestWait + latency),
      includesDeadlines: includesDeadlines || leftEarly.some(({ caller }) => caller.timeLeft !== undefined),
    }
  }

  /** Limits the wait on each connection on which many callers in the sample have left early. */
  private learnWaitLimits(leftEarly: readonly DecidedWrite[], sample: readonly DecidedWrite[]): void {
    const connections = new Set(leftEarly.map(({ caller }) => connectionOf(caller)))

    for (const connection of connections) {
      const isOwn = ({ caller }: DecidedWrite): boolean => connectionOf(caller) === connection
      const ownLeftEarly = leftEarly.filter(isOwn)
      if (!areMany(ownLeftEarly, sample.filter(isOwn))) continue

      // A patient client may cancel a call once, so the first time is only noted, and sets no limit.
      const previous = this.waitMaxByConnection.get(connection)
      const waitMax = previous === undefined ? Infinity : Math.min(previous, usefulWaitOf(ownLeftEarly))
      this.waitMaxByConnection.set(connection, waitMax)
    }
  }
}

function connectionOf(caller: Caller): object {
  return caller.connection ?? unnamedConnection
}

function areMany(part: readonly DecidedWrite[], all: readonly DecidedWrite[]): boolean {
  return part.length > 0 && part.length >= wastedShare * all.length
}

/** The longest wait after which callers like these would still get their responses: half of what they have waited. */
function usefulWaitOf(leftEarly: readonly DecidedWrite[]): Milliseconds {
  const meanWait = leftEarly.reduce((sum, { waited }) => sum + waited, 0) / leftEarly.length
  return meanWait / 2
}

/**
 * Whether a caller that has given up had no deadline, or left well before it. A client's clock starts before the
 * member's, so even a client that keeps to its deadline seems to leave a little early. The margin allows for that.
 */
function leftBeforeDeadline({ caller, waited }: DecidedWrite): boolean {
  const margin = waited / 10
  return (caller.timeLeft ?? Infinity) > margin
}
