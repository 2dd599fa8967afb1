import { lowestBit } from '../bits.ts'
import { bitsOf, type Space } from '../space.ts'
import type { Finding, Path } from './path.ts'
import type { SearchOptions } from './search-run.ts'

// Tracks which properties the model checker's search has decided so far. A `Space` is the model that is searched: its
// states, each encoded as integers, and its list of properties. There are three kinds of property:
//
// - `always` must hold in every state, so one state that violates it decides it.
// - `sometimes` must hold in some state, so one state that satisfies it decides it.
// - `eventually` is about whole runs. No single state decides it, so it is not tracked here.

/** As a mask of properties, -1 has all bits set. */
const allProperties = -1

/** Describes a path to a state that decides the property with the index `property`. */
export function describeFinding(space: Space, property: number, { start, steps, state }: Path): Finding {
  const { name = '', kind = 'always' } = space.properties[property] ?? {}
  return { property: name, kind, text: space.finding(state, property), start, path: steps }
}

/** The decided properties, each with the first state that decides it. */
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
   * Records the open properties that a state decides, and returns whether the search must stop at that state. That
   * depends on `stop`:
   *
   * - `violation`: it stops if the state violates an `always` property.
   * - `together`: it stops if this one state decides all of the user's properties, whatever earlier states did.
   * - `never`: it goes on.
   */
  examine(state: Int32Array, index: number, stop: SearchOptions['stop']): boolean {
    // Only `together` needs to check a property again that an earlier state has decided.
    const propertiesToCheck = stop === 'together' ? allProperties : this.open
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
