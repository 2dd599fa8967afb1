import { observer } from './calls.ts'
import type { HistoryEvent } from './history.ts'
import { MalformedHistory } from './history.ts'
import type { Model } from './model.ts'
import { PartChecker, type IncrementalVerdict, type PartEvent } from './checking/part-checker.ts'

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
  /** One checker for each partition, by its name. A partition is an independent part of the state, such as one key. */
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

      // An observation, such as a watch event, counts as a call that is invoked and answered at the same instant. It
      // belongs to no real client, so it gets the name `observer`.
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
    // The call was rejected, or its outcome is unknown, so it has no result.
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
