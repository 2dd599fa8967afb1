import type { Call } from './call.ts'
import { PartChecker } from './checking/part-checker.ts'
import type { PartEvent } from './checking/part-checker.ts'
import type { Model } from './model.ts'

// Finds where the explanation of a linearizability violation can begin. The explanation shows a short _window_ of
// calls. It ends with the _blocked_ call, which is the first one whose response fits no order of the calls. It begins
// at a moment when no call is in flight.
//
// The earlier calls can often be linearized in several ways, which the checker calls _configurations_. Each leaves the
// model in some state, so a window can have several _starts_. For example, after a concurrent `write 1` and `write 2`,
// there is one start with the state 1, and one with the state 2.
//
// A call has the times at which it was `invoked` and `returned`. Here, any `outcome` other than `ok` counts as unknown:
// the call may take effect at any later time, or never.

/**
 * A window has at most this many starts. The caller shrinks the window by leaving out calls on trial, and each trial
 * must search from every start.
 */
const startsMax = 32

/** Beyond this many configurations, the checker gives up with the verdict `unknown`. */
const configurationsMax = 10_000

/**
 * One way in which a window can begin: the model's `state`, its description as `text`, and the `calls` that can take
 * effect from there on.
 */
export interface Start<Operation, Result, State> {
  readonly state: State
  readonly text: string
  readonly calls: readonly Call<Operation, Result>[]
}

/**
 * Feeds `prefix`, the calls up to the blocked one, to a checker, one event at a time. Returns:
 *
 * - `starts`: those of the last moment at which a window can begin.
 * - `possible`: a description of each state that was possible just before the blocked call returned. It is empty if the
 *   checker has given up.
 */
export function findStarts<Operation, Result, State>(
  prefix: readonly Call<Operation, Result>[],
  blocked: Call<Operation, Result>,
  model: Model<Operation, Result, State>,
): { starts: Start<Operation, Result, State>[]; possible: string[] } {
  const checker = new PartChecker(model as Model<Operation, Result, unknown>, configurationsMax)
  let starts = [initialStart(prefix, model)]
  for (const { time, event, isLast } of eventsOf(prefix)) {
    checker.feed(time, event)
    if (checker.verdict === 'unknown') return { starts, possible: [] }
    if (checker.verdict === 'not-linearizable') break

    // A window can begin only after the last event with this timestamp, if no call is in flight (`isQuiescent`), and
    // before the blocked call's response. A call with an unknown outcome does not count as in flight.
    const canBeginWindow = isLast && checker.isQuiescent && time < blocked.returned
    if (!canBeginWindow) continue

    // `current.all` lists the configurations. If there are too many, the window begins at an earlier moment.
    if (checker.current.all.length <= startsMax) starts = startsAt(time, checker, prefix, model)
  }

  // The checker has no configuration left after the violation, but keeps those from just before it.
  return { starts, possible: checker.search.describe(checker.beforeLastOutcome) }
}

/**
 * Returns one start for each configuration that the checker has at `time`.
 *
 * For example, `write 1` has completed, and then `write 2` has timed out. If that write has taken effect in a
 * configuration, its start has the state 2. Otherwise the start has the state 1, and `write 2` is among its calls.
 */
function startsAt<Operation, Result, State>(
  time: number,
  { current, search }: PartChecker<Operation, Result>,
  prefix: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): Start<Operation, Result, State>[] {
  const later = prefix.filter(({ invoked }) => invoked > time)
  return current.all.map((configuration) => {
    // For a nondeterministic model, the checker tracks single states, but `model` expects a list of possible states.
    const value = search.stateOf(configuration)
    const state = (model.nondeterministic === undefined ? value : [value]) as State

    // `placedUnknown` lists the unknown calls that have taken effect, by their index in `prefix`.
    const { placedUnknown } = configuration
    const unusedUnknown = prefix.filter(
      ({ outcome, invoked }, i) => outcome !== 'ok' && invoked <= time && !placedUnknown.includes(i),
    )
    return { state, text: textOf(state, model), calls: [...unusedUnknown, ...later] }
  })
}

export function initialStart<Operation, Result, State>(
  calls: readonly Call<Operation, Result>[],
  model: Model<Operation, Result, State>,
): Start<Operation, Result, State> {
  return { state: model.initial, text: textOf(model.initial, model), calls }
}

/**
 * Returns the state's description, or else its encoding. A model that identifies a state by the operations that led to
 * it has the word 'lineage' in place of the function `encode`. Without a description, its text is empty.
 */
function textOf<Operation, Result, State>(state: State, model: Model<Operation, Result, State>): string {
  return model.describeState?.(state) ?? (model.encode === 'lineage' ? '' : model.encode(state))
}

interface TimedEvent<Operation, Result> {
  readonly time: number
  readonly event: PartEvent<Operation, Result>
  /** Whether this is the last event with its timestamp. */
  readonly isLast: boolean
}

/** Converts calls back to events, sorted by time. Ties keep the order of the calls. */
function eventsOf<Operation, Result>(calls: readonly Call<Operation, Result>[]): TimedEvent<Operation, Result>[] {
  type Event = Omit<TimedEvent<Operation, Result>, 'isLast'>
  const events = calls.flatMap(({ client, operation, invoked, returned, outcome, result }, id): Event[] => {
    const invoke: Event = { time: invoked, event: { type: 'invoke', id, client, operation } }
    if (outcome !== 'ok') return [invoke, { time: invoked, event: { type: 'unknown', id, client } }]
    return [invoke, { time: returned, event: { type: 'ok', id, client, result: result as Result } }]
  })
  const sorted = events.toSorted((a, b) => a.time - b.time)
  return sorted.map(({ time, event }, i) => ({ time, event, isLast: sorted[i + 1]?.time !== time }))
}
