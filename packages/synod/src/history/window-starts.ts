import type { Call } from './call.ts'
import { PartChecker } from './part-checker.ts'
import type { PartEvent } from './part-checker.ts'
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

    const { current, search } = checker
    if (current.all.length > startsMax) continue

    // Each way to linearize the calls so far (each configuration) becomes a start.
    const later = prefix.filter(({ invoked }) => invoked > time)
    starts = current.all.map((configuration) => {
      // These unknown calls have taken effect in it, by their index in `prefix`. The others may still do so later.
      const { placedUnknown } = configuration
      const value = search.stateOf(configuration)
      // For a nondeterministic model, the checker tracks single states, but `model` expects a list of possible states.
      const state = (model.nondeterministic === undefined ? value : [value]) as State
      const unusedUnknown = prefix.filter(
        ({ outcome, invoked }, i) => outcome !== 'ok' && invoked <= time && !placedUnknown.includes(i),
      )
      return { state, text: textOf(state, model), calls: [...unusedUnknown, ...later] }
    })
  }
  return { starts, possible: checker.search.describe(checker.beforeLastOutcome) }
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
