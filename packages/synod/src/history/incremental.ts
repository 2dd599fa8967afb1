import { observer } from './calls.ts'
import { JustInTime } from './configurations.ts'
import type { Configurations } from './configurations.ts'
import type { HistoryEvent } from './history.ts'
import { MalformedHistory } from './history.ts'
import { LimitReached } from './limits.ts'
import type { Model } from './model.ts'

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

/** The default limit on the number of possible orders (configurations) after one response. */
const configurationsMax = 20_000

/**
 * Checks a history while it is being recorded, with a verdict after each event. The verdicts agree with those of
 * `check`. The model's `prepare` is not called, because it needs the whole history.
 *
 * The checker tracks every way to linearize the calls so far, each of which is a _configuration_. With more than `most`
 * of them (default: 20,000), the verdict is `unknown`. Memory use is bounded, because states that are no longer needed
 * are discarded.
 *
 * ```ts
 * const checker = new IncrementalChecker(register())
 * checker.feed({ type: 'invoke', time: 0, client: 'a', operation: { type: 'write', value: 1 } }) // 'linearizable'
 * ```
 */
export class IncrementalChecker<Operation, Result, State> {
  /** The verdict on all events so far. */
  verdict: IncrementalVerdict = 'linearizable'
  private readonly model: Model<Operation, Result, State>
  private readonly configurationLimit: number
  /** One checker for each partition, by the partition's name. */
  private readonly checkers = new Map<string, PartChecker<Operation, Result>>()
  /** For each client with a call in flight, that call's ID and the checker of its partition. */
  private readonly inFlight = new Map<
    string,
    { readonly id: number; readonly checker: PartChecker<Operation, Result> }
  >()
  private invocations = 0

  constructor(model: Model<Operation, Result, State>, most: number = configurationsMax) {
    this.model = model
    this.configurationLimit = most
  }

  /** Adds the next event and returns the verdict. Throws `MalformedHistory` if the event cannot come next. */
  feed(event: HistoryEvent<Operation, Result>): IncrementalVerdict {
    const { time } = event
    if (event.type === 'observed') {
      const observation = this.model.observe?.(event)
      if (observation === undefined) return this.verdict

      // An observation, such as a watch event, counts as a call that is invoked and answered at the same instant.
      const id = this.invocations++
      const checker = this.checkerOf(observation.operation)
      return this.feedChecker(
        checker,
        time,
        { type: 'invoke', id, client: observer, operation: observation.operation },
        { type: 'ok', id, client: observer, result: observation.result },
      )
    }

    const { client } = event
    const call = this.inFlight.get(client)
    if (event.type === 'invoke') {
      if (call !== undefined)
        throw new MalformedHistory(`${client} invokes an operation while another one is in flight`)

      const checker = this.checkerOf(event.operation)
      const id = this.invocations++
      this.inFlight.set(client, { id, checker })
      return this.feedChecker(checker, time, { type: 'invoke', id, client, operation: event.operation })
    }

    if (call === undefined) throw new MalformedHistory(`${client} gets a response without an invocation`)
    this.inFlight.delete(client)
    const { id, checker } = call
    if (event.type === 'ok') return this.feedChecker(checker, time, { type: 'ok', id, client, result: event.result })
    return this.feedChecker(checker, time, { type: event.type, id, client })
  }

  /** Returns the checker of the operation's partition, and creates it on first use. */
  private checkerOf(operation: Operation): PartChecker<Operation, Result> {
    const name = this.model.partition?.(operation) ?? ''
    let checker = this.checkers.get(name)
    if (checker === undefined) {
      checker = new PartChecker(this.model as Model<Operation, Result, unknown>, this.configurationLimit)
      this.checkers.set(name, checker)
    }
    return checker
  }

  /** Passes events to their partition's checker, and returns the worst verdict of all partitions. */
  private feedChecker(
    checker: PartChecker<Operation, Result>,
    time: number,
    ...events: PartEvent<Operation, Result>[]
  ): IncrementalVerdict {
    const before = checker.verdict
    for (const event of events) checker.feed(time, event)
    if (checker.verdict !== before) {
      const verdicts = new Set([...this.checkers.values()].map(({ verdict }) => verdict))
      if (verdicts.has('not-linearizable')) this.verdict = 'not-linearizable'
      else if (verdicts.has('unknown')) this.verdict = 'unknown'
      else this.verdict = 'linearizable'
    }
    return this.verdict
  }
}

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
