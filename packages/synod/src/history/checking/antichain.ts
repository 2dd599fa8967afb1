import type { Configuration } from './configurations.ts'
import { LimitReached } from '../limits.ts'

// Keeps the incremental checker's sets of _configurations_ (possible orders of the calls so far) small. One
// configuration _subsumes_ another if it explains every future that the other explains, so the other can be dropped.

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
  if (!first.placedUnknown.every((id) => second.placedUnknown.includes(id))) return false

  // With the same placed calls, both have the same idle calls, in the same order.
  return second.idle.every(({ id, tokens }, i) => {
    const entry = first.idle[i]
    return entry?.id === id && tokens.every((token) => entry.tokens.includes(token))
  })
}
