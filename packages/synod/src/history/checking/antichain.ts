import type { Configuration } from './configurations.ts'
import { LimitReached } from '../limits.ts'

// The incremental linearizability checker keeps a _configuration_ for each order of the calls that is still possible.
// A configuration has the model's `state` after that order, and says what has become of the unfinished calls:
//
// - `placed` lists the calls in flight that have taken effect. Each has a `token`, a number with which its response is
//   checked later: the ID of the expected result, or of the state before the call. If the model is nondeterministic,
//   `stateAfter` says which of the possible states was chosen.
// - `idle` lists the other calls in flight. Each has a token for every result that it could have returned without
//   changing the state, as a read does.
// - `placedUnknown` lists the _unknown calls_, which will never get a response, that have taken effect. The other
//   unknown calls are still available: they may take effect at any later time, or never.
//
// One configuration _subsumes_ another if it explains every future that the other explains. The other can then be
// dropped. For example, two configurations have the state x = 1, and differ only in that the second has used up a
// timed-out write of 1. The first subsumes the second, because it can still use that write to explain a later read.

/** A set of configurations in which none subsumes another. Throws `LimitReached` after more than `limit` additions. */
export class Antichain {
  /** Only configurations with the same state and placed calls can subsume each other, so they are grouped by those. */
  private readonly groups = new Map<string, Configuration[]>()
  private readonly limit: number
  private added = 0

  constructor(limit: number) {
    this.limit = limit
  }

  /** Returns false if the set already has this configuration, or one that subsumes it. */
  add(configuration: Configuration): boolean {
    const placedText = configuration.placed.map(({ id, token, stateAfter }) => `${id},${token},${stateAfter}`).join(' ')
    const key = `${configuration.state} ${placedText}`
    const group = this.groups.get(key) ?? []
    if (group.some((other) => subsumes(other, configuration))) return false

    this.added++
    if (this.added > this.limit) throw new LimitReached('memory')
    this.groups.set(key, [...group.filter((other) => !subsumes(configuration, other)), configuration])
    return true
  }

  members(): Configuration[] {
    return [...this.groups.values()].flat()
  }
}

/**
 * Whether `first` explains every future that `second` does, given the same state and placed calls. For that, every
 * unknown call that is still available to `second` must be available to `first`, and the idle calls of `first` must
 * have at least the same possible results.
 */
function subsumes(first: Configuration, second: Configuration): boolean {
  const hasUsedNoExtraUnknownCall = first.placedUnknown.every((id) => second.placedUnknown.includes(id))
  if (!hasUsedNoExtraUnknownCall) return false

  // With the same placed calls, both have the same idle calls, in the same order.
  return second.idle.every(({ id, tokens }, i) => {
    const inFirst = first.idle[i]
    return inFirst?.id === id && tokens.every((token) => inFirst.tokens.includes(token))
  })
}
