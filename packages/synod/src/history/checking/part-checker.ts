import { JustInTime } from './just-in-time.ts'
import type { Configurations } from './configurations.ts'
import { MalformedHistory } from '../history.ts'
import { LimitReached } from '../limits.ts'
import type { Model } from '../model.ts'

/**
 * The verdict on the events so far. `unknown` means that there were too many possible orders to track, before any
 * violation was found.
 */
export type IncrementalVerdict = 'linearizable' | 'not-linearizable' | 'unknown'

/**
 * A client's event in one partition, which is an independent part of the state, such as a key. `id` is the call's
 * position in the order of invocation in the whole history.
 */
export type PartEvent<Operation, Result> =
  | { readonly type: 'invoke'; readonly id: number; readonly client: string; readonly operation: Operation }
  | { readonly type: 'ok'; readonly id: number; readonly client: string; readonly result: Result }
  | { readonly type: 'rejected' | 'unknown'; readonly id: number; readonly client: string }

/** Below this many states and results, discarding unused ones is not worth the work. */
const compactionSizeMin = 256

/**
 * Checks one partition, by tracking its _configurations_: the ways to linearize the calls so far.
 *
 * Events with the same time are concurrent, whatever order they arrive in. For example, a read may return 1 at time 5,
 * and only the next event says that `write 1` was invoked at time 5. So each new event causes all events of its instant
 * to be processed again, invocations first. The verdict may therefore improve within an instant.
 */
export class PartChecker<Operation, Result> {
  verdict: IncrementalVerdict = 'linearizable'
  /** Computes the configurations after an event from those before it. */
  readonly search: JustInTime<Operation, Result>
  /** The configurations before the last outcome was processed. After a violation, they show what was possible then. */
  beforeLastOutcome: Configurations<Operation>
  /** The configurations after all events so far. If `current.all` is empty, the history is not linearizable. */
  current: Configurations<Operation>
  /** The configurations before the current instant, from which its events are replayed. */
  private beforeInstant: Configurations<Operation>
  private instant = Number.NEGATIVE_INFINITY
  /** The events of the current instant. */
  private events: PartEvent<Operation, Result>[] = []
  /** The number of states and results that survived the last compaction. */
  private sizeAfterCompaction = 0

  constructor(model: Model<Operation, Result, unknown>, configurationLimit: number) {
    this.search = new JustInTime(model, configurationLimit)
    this.beforeInstant = this.search.begin()
    this.current = this.beforeInstant
    this.beforeLastOutcome = this.beforeInstant
  }

  feed(time: number, event: PartEvent<Operation, Result>): void {
    if (time < this.instant) throw new MalformedHistory(`time goes back from ${this.instant} to ${time}`)
    if (time > this.instant) this.beginInstant(time)
    // Neither a reached limit nor a violation at an earlier instant can be undone by further events.
    if (this.verdict === 'unknown' || this.beforeInstant.all.length === 0) return

    this.events.push(event)
    try {
      this.replayInstant()
      this.verdict = this.current.all.length === 0 ? 'not-linearizable' : 'linearizable'
    } catch (error) {
      if (!(error instanceof LimitReached)) throw error
      this.verdict = 'unknown'
    }
  }

  /** Whether no call is in flight, so that every later call follows all completed ones. Unknown calls do not count. */
  get isQuiescent(): boolean {
    return [...this.current.open.values()].every(({ isUnknown }) => isUnknown)
  }

  /** Moves on to a later instant, which makes the results of the earlier events final. */
  private beginInstant(time: number): void {
    this.instant = time
    this.events = []
    // Unused states and results are discarded whenever their number has doubled.
    if (this.search.size > 2 * this.sizeAfterCompaction + compactionSizeMin) {
      this.current = this.search.compact(this.current)
      this.sizeAfterCompaction = this.search.size
    }
    this.beforeInstant = this.current
  }

  /** Computes `current` from `beforeInstant` and this instant's events: first invocations, and then outcomes. */
  private replayInstant(): void {
    // Calls at one instant are concurrent, with one exception. If a client gets a response and then invokes its next
    // call, the answered call is the next one's predecessor, and must be linearized first.
    const answeredCallByClient = new Map<string, number>()
    let current = this.beforeInstant
    for (const event of this.events) {
      if (event.type === 'ok') answeredCallByClient.set(event.client, event.id)
      if (event.type !== 'invoke') continue

      const predecessor = answeredCallByClient.get(event.client)
      // From now on, each configuration must say whether the predecessor has taken effect.
      if (predecessor !== undefined) current = this.search.gainedSuccessor(current, predecessor)
      current = this.search.invoked(current, event.id, event.operation, predecessor)
    }

    this.beforeLastOutcome = current
    for (const event of this.events) {
      if (event.type === 'invoke' || current.all.length === 0) continue
      this.beforeLastOutcome = current
      if (event.type === 'ok') current = this.search.answered(current, event.id, event.result)
      else if (event.type === 'rejected') current = this.search.rejected(current, event.id)
      else current = this.search.unknown(current, event.id)
    }
    this.current = current
  }
}
