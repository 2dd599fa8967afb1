import type { Call } from './call.ts'

/**
 * The calls of a client that wait to be sent. There are three queues, so that whatever blocks one kind of call does not
 * block the others. A _position call_ asks for the position of the newest event, from which a new subscription starts.
 */
export class CallQueues {
  /** Commands that were sent before, and position calls. */
  readonly urgent: Set<Call> = new Set()
  readonly queries: Set<Call> = new Set()
  /** Commands that have never been sent. */
  readonly commands: Set<Call> = new Set()
  /** Calls that pause after an attempt, and are in no queue until `requeueRetries`. */
  private readonly retries = new Set<Call>()
  /**
   * The unfinished position calls. Any call that begins after one of them is held back until that one has its answer.
   * Otherwise the later call's events might come before the position, and the new subscription would miss them.
   */
  private readonly positionCalls = new Set<Call>()

  /** Queues a new call. */
  add(call: Call): void {
    if (call.intent.type === 'position') this.positionCalls.add(call)
    this.queueOf(call).add(call)
  }

  /** Whether the call is in its queue. A call that pauses before a retry is not. */
  has(call: Call): boolean {
    return this.queueOf(call).has(call)
  }

  retryLater(call: Call): void {
    this.retries.add(call)
  }

  requeueRetries(): void {
    for (const call of this.retries) this.queueOf(call).add(call)
    this.retries.clear()
  }

  /** Removes a call that is waiting, either for a retry or in its queue. */
  remove(call: Call): void {
    const wasAwaitingRetry = this.retries.delete(call)
    if (!wasAwaitingRetry) this.queueOf(call).delete(call)
  }

  positionCallEnded(call: Call): void {
    this.positionCalls.delete(call)
  }

  /**
   * Whether the call must be held back, because it began after a position call that is still unfinished. This compares
   * the deadlines (`until`): all calls have the same timeout, so a later deadline means a later start.
   */
  beganAfterPositionCall(call: Call): boolean {
    return this.positionCalls.size > 0 && call.until >= firstDeadline(this.positionCalls)
  }

  /** Whether both a new command and a query are waiting, and the command has waited longer. */
  get isCommandOlderThanQueries(): boolean {
    return this.queries.size > 0 && firstDeadline(this.commands) < firstDeadline(this.queries)
  }

  private queueOf({ intent, sequence }: Call): Set<Call> {
    if (intent.type === 'query') return this.queries

    // A command's `sequence` is 0 until it is first sent.
    const isNewCommand = intent.type === 'command' && sequence === 0
    return isNewCommand ? this.commands : this.urgent
  }
}

/** Returns the deadline of the call that was added to the set first, or Infinity if the set is empty. */
function firstDeadline([first]: Set<Call>): number {
  return first?.until ?? Infinity
}
