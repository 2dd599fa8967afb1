import type { Limits } from './limits.ts'

/** A connection that has calls waiting for the budget. */
export interface Waiter {
  /** Whether it still has such calls. */
  readonly isWaiting: boolean
  /**
   * Whether its client has read nearly all of its own responses. If such a connection has to wait, the output is being
   * used up by other clients.
   */
  readonly keepsUpWithResponses: boolean
  /** Lets one call continue. Returns false if none fits. */
  admitNext(): boolean
}

/** For how many calls of `tick` slow readers may hold up the other clients. There are ten ticks in a second. */
const stalledTicksMax = 50

/**
 * Counts the memory that a member spends on its clients, and wakes waiting calls when some is freed. A member has one
 * budget, and each of its connections updates the counts through a `Share`.
 *
 * A call is admitted whenever the current use is below the limit, even if the call's own size takes it beyond.
 * Otherwise a very large call might never get its turn.
 */
export class Budget {
  readonly limits: Limits
  // The current use. Each of these four is bounded by the limit of the same name.
  /** The number of calls in flight. */
  calls = 0
  /** The total length of those calls' messages. */
  input = 0
  /** The total length of the messages that are still arriving. */
  partialInput = 0
  /** The bytes of heap that the calls' inputs take once they are decoded. */
  decodedInput = 0

  // The sum of the next two is bounded by `limits.output`.
  /** The length of the responses that the operating system has not accepted yet. */
  unsent = 0
  /** The expected length of the responses to the calls that are still running. */
  reserved = 0

  // These predict how much a call must add to `reserved`.
  readonly commandResults: ResultSizes
  readonly queryResults: ResultSizes

  /** The connections with waiting calls, in the order of their turns. */
  private readonly waiters = new Set<Waiter>()
  /** Whether a microtask for `admitWaitingCalls` is queued. */
  private isScheduled = false
  /** For how many ticks in a row slow readers have held up the other clients. */
  private stalledTicks = 0

  constructor(limits: Limits) {
    this.limits = limits
    // Until a command or query has had a result, it is expected to use up a whole connection's limit on output.
    this.commandResults = new ResultSizes(limits.connectionOutput)
    this.queryResults = new ResultSizes(limits.connectionOutput)
  }

  /**
   * Clients that do not read their responses can fill `limits.output`, and then all others have to wait. This is true
   * once that has lasted for so long that the listener must disconnect one of the slow readers.
   */
  get isStalled(): boolean {
    return this.stalledTicks >= stalledTicksMax && this.unsent >= this.limits.output
  }

  enqueue(waiter: Waiter): void {
    this.waiters.add(waiter)
    this.changed()
  }

  /** Called when a waiting call may fit now. */
  changed(): void {
    if (this.isScheduled || this.waiters.size === 0) return
    this.isScheduled = true
    queueMicrotask(() => this.admitWaitingCalls())
  }

  /** Called periodically by the listener. Counts how long slow readers have held up the other clients. */
  tick(): void {
    const areOthersHeldUp =
      this.unsent >= this.limits.output && [...this.waiters].some((waiter) => waiter.keepsUpWithResponses)
    this.stalledTicks = areOthersHeldUp ? this.stalledTicks + 1 : 0
    this.changed()
  }

  /**
   * Lets the connections take turns, one call at a time, until no more calls fit. After its turn, a connection with
   * further calls is deleted from the set and added again. That moves it to the end, where the same loop finds it.
   */
  private admitWaitingCalls(): void {
    this.isScheduled = false
    for (const waiter of this.waiters) {
      const hasAdmitted = waiter.admitNext()
      // If none of its calls fits, the connection keeps its place for the next time.
      if (waiter.isWaiting && !hasAdmitted) continue

      this.waiters.delete(waiter)
      if (waiter.isWaiting) this.waiters.add(waiter)

      // There is space for output again, so the stall, if any, is over.
      if (this.unsent < this.limits.output) this.stalledTicks = 0
    }
  }
}

/** Predicts the size of a result from the recent ones of the same command or query. */
class ResultSizes {
  private readonly sizes = new Map<string, number>()
  /** The prediction for a name that has had no result yet. */
  private readonly unknownSize: number

  constructor(unknownSize: number) {
    this.unknownSize = unknownSize
  }

  expected(name: string): number {
    return this.sizes.get(name) ?? this.unknownSize
  }

  /**
   * The prediction rises to a larger size at once, and otherwise falls by 5% with each result. Pass only names that the
   * machine declares: no name is ever removed, so a client could otherwise fill the map.
   */
  record(name: string, size: number): void {
    const decayedSize = Math.floor(0.95 * (this.sizes.get(name) ?? 0))
    this.sizes.set(name, Math.max(size, decayedSize))
  }
}
