import { lowestBit } from '../bits.ts'
import { bitsOf, type Space } from '../space.ts'
import type { Finding, Path } from './path.ts'
import type { SearchOptions } from './search-run.ts'

// Tracks which properties a search has settled so far, and describes the results.

/** Describes a path to a state that decides a property. */
export function describeFinding(space: Space, property: number, { start, steps, state }: Path): Finding {
  const { name = '', kind = 'always' } = space.properties[property] ?? {}
  return { property: name, kind, text: space.finding(state, property), start, path: steps }
}

/**
 * The decided properties, each with the first state that decides it. A state decides an `always` property by violating
 * it, and a `sometimes` property by satisfying it.
 */
export class Decided {
  /** The indexes of each decided property and of the state that decided it, in the order of discovery. */
  readonly decisions: { readonly property: number; readonly stateIndex: number }[] = []
  private readonly space: Space
  /** The properties that are not decided yet. In this mask and the next two, bit i stands for `space.properties[i]`. */
  private open: number
  /** The `always` properties. */
  private readonly always: number
  /** The properties that one state must decide for `stop: 'together'`: the user's, but not the built-in ones. */
  private readonly awaited: number

  constructor(space: Space) {
    this.space = space
    this.open = bitsOf(space, ({ kind }) => kind !== 'eventually')
    this.always = bitsOf(space, ({ kind }) => kind === 'always')
    this.awaited = this.open & bitsOf(space, ({ builtIn }) => builtIn !== true)
  }

  /**
   * Records the open properties that a state decides, and returns whether the search must stop at that state. With
   * `violation`, it stops if the state violates an `always` property, and with `together` if it decides all properties.
   */
  examine(state: Int32Array, index: number, stop: SearchOptions['stop']): boolean {
    // A property that is decided needs no further checks. The exception is `together`, for which one state must decide
    // all properties, whatever earlier states did. -1 has all bits set.
    const propertiesToCheck = stop === 'together' ? -1 : this.open
    // `judge` returns the mask of those among them that this state decides.
    const decided = this.space.judge(state, propertiesToCheck)
    const newlyDecided = decided & this.open

    // Each round takes the lowest bit that is set, and then clears it.
    for (let rest = newlyDecided; rest !== 0; rest &= rest - 1)
      this.decisions.push({ property: lowestBit(rest), stateIndex: index })
    this.open &= ~newlyDecided

    if (stop === 'together') return (decided & this.awaited) === this.awaited
    return stop === 'violation' && (newlyDecided & this.always) !== 0
  }
}
