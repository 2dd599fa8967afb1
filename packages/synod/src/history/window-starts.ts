import type { Call } from './call.ts'
import { PartChecker } from './checking/part-checker.ts'
import type { PartEvent } from './checking/part-checker.ts'
import type { Model } from './model.ts'

// Finds where the explanation of a violation can begin. The explanation shows a short _window_ of calls that ends with
// the _blocked_ call, the first whose response no order explains. The window begins when no call is in flight.

/** A window has at most this many starts, because each trial of shrinking searches from all of them. */
const startsMax = 32

/** Beyond this many ways to linearize the calls so far, the possible states are no longer tracked. */
const configurationsMax = 10_000

/**
 * A possible state at a moment with nothing in flight, with its description, and the calls that can take effect later.
 */
export interface Start<Operation, Result, State> {
  readonly state: State
  readonly text: string
  readonly calls: readonly Call<Operation, Result>[]
}

/**
 * Replays the calls up to the blocked one through the incremental checker. `starts` are the possible states at the last
 * moment at which nothing was in flight, and `possible` describes the states when the blocked call returned.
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

    // A window can begin only once an instant is over, with nothing in flight, and before the blocked call's response.
    const canBeginWindow = isLast && checker.isQuiescent && time < blocked.returned
    if (!canBeginWindow) continue

    if (checker.current.all.length <= startsMax) starts = startsAt(time, checker, prefix, model)
  }
  return { starts, possible: checker.search.describe(checker.beforeLastOutcome) }
}

/**
 * Returns one start for each way to linearize the calls up to `time` (each _configuration_ of the checker).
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
