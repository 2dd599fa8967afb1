import { assert } from '../core/index.ts'
import type { Change, History, HistoryEvent } from './history.ts'

/**
 * Records a history. Follow each `invoke` with exactly one of `ok`, `rejected` and `unknown` for the same client. An
 * operation that is still in flight has an unknown outcome. Times are in milliseconds from any origin, and must not
 * decrease. The methods throw if these rules are broken.
 *
 * ```ts
 * const recorder = new Recorder<StoreOperation, StoreResult>('store')
 * recorder.invoke('client-1', 0, { type: 'put', key: 'a', value: '1' })
 * recorder.ok('client-1', 12, { type: 'put', revision: 2 })
 * check(recorder.history(), store())
 * ```
 */
export class Recorder<Operation, Result> {
  readonly model: string
  private readonly events: HistoryEvent<Operation, Result>[] = []
  /** The clients that have an operation in flight. */
  private readonly clientsInFlight = new Set<string>()
  /** The time of the last recorded event. */
  private lastTime = Number.NEGATIVE_INFINITY

  /** Takes the name of the model that the history will be checked against. */
  constructor(model: string) {
    this.model = model
  }

  /** Records the start of an operation. The client must not have another one in flight. */
  invoke(client: string, time: number, operation: Operation): void {
    assert(!this.clientsInFlight.has(client), `recorder: ${client} already has an operation in flight`)
    this.clientsInFlight.add(client)
    this.record({ type: 'invoke', time, client, operation })
  }

  /** Records that the client's operation succeeded with this result. */
  ok(client: string, time: number, result: Result): void {
    this.endOperation(client)
    this.record({ type: 'ok', time, client, result })
  }

  /** Records that the client's operation did not take effect and never will. */
  rejected(client: string, time: number, reason: string): void {
    this.endOperation(client)
    this.record({ type: 'rejected', time, client, reason })
  }

  /**
   * Records that the client's operation may have taken effect, or may still. Use it for timeouts and lost connections.
   */
  unknown(client: string, time: number, reason: string): void {
    this.endOperation(client)
    this.record({ type: 'unknown', time, client, reason })
  }

  /** Records the changes that created a revision of the store, as seen by a watch or in a member's log. */
  observed(time: number, revision: number, changes: readonly Change[]): void {
    this.record({ type: 'observed', time, revision, changes })
  }

  /** Returns the history recorded so far. */
  history(): History<Operation, Result> {
    return { model: this.model, events: [...this.events] }
  }

  private endOperation(client: string): void {
    const wasInFlight = this.clientsInFlight.delete(client)
    assert(wasInFlight, `recorder: ${client} has no operation in flight to record an outcome for`)
  }

  private record(event: HistoryEvent<Operation, Result>): void {
    // The condition is tested outside `assert`, so that the message is not formatted for every event.
    if (event.time < this.lastTime)
      assert(false, `recorder: time must not decrease, but went from ${this.lastTime} to ${event.time}`)
    this.lastTime = event.time
    this.events.push(event)
  }
}
