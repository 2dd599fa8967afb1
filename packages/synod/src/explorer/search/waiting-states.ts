import { present } from '../../core/index.ts'
import type { Fingerprints } from '../fingerprints.ts'
import { Interner } from '../interner.ts'
import { zeros } from '../memory.ts'
import { Numbers } from '../numbers.ts'
import { bitsOf, type Space } from '../space.ts'
import type { Graph } from './components.ts'
import { Pending } from './pending.ts'

// The graph on which the model checker tests `eventually` properties. Such a property says that from every reachable
// state, each fair run reaches a state in which it holds. A run is fair if it does not postpone a _due_ event forever,
// such as the delivery of a message. The main search keeps no transitions, so this graph is built afterward.

/**
 * The graph of the states that are still waiting for some `eventually` property to hold. A state is its index in the
 * search, and an edge is a transition. The other states are vertices too, but have no edges.
 */
export class WaitingStates implements Graph {
  readonly size: number
  /** For each state, a bit mask of the `eventually` properties that do not hold. Bit i stands for property i. */
  private readonly unsatisfied: Int32Array
  /** A state's edges have consecutive numbers, from its entry in `firstEdges` up to its entry in `endEdges`. */
  private readonly firstEdges: Int32Array
  private readonly endEdges: Int32Array
  /** Stores each distinct list of due events once, because many states have the same list. */
  private readonly dueLists = new Interner<readonly number[]>()
  /** For each state, the ID of its list in `dueLists`. */
  private readonly dueListIds: Int32Array
  /** For each edge, the state that it leads to. */
  private readonly targets = new Numbers()
  /** For each edge, its event. */
  private readonly events = new Numbers()

  /**
   * Visits all states again, because the search has kept only their hashes. `known` has those hashes, and gives each
   * state its index. `space` generates the states, each of which is an array of at most `space.width` integers.
   */
  constructor(space: Space, known: Fingerprints) {
    this.size = known.size
    this.unsatisfied = zeros(this.size)
    this.firstEdges = zeros(this.size)
    this.endEdges = zeros(this.size)
    this.dueListIds = zeros(this.size)

    const eventuallyMask = bitsOf(space, ({ kind }) => kind === 'eventually')
    const seen = zeros(this.size)
    const pending = new Pending()
    // Returns the state's index.
    const queueIfNew = (state: Int32Array): number => {
      const index = known.find(state)
      if (seen[index] === 0) pending.push(state, index)
      seen[index] = 1
      return index
    }

    space.starts(queueIfNew)
    // `pending.shift` copies the next state into this array, and returns its index.
    const state = new Int32Array(space.width)
    while (pending.size > 0) {
      const index = pending.shift(state)
      // `judge` takes a mask of properties, and returns the mask of those among them that hold in the state.
      const unsatisfied = eventuallyMask & ~space.judge(state, eventuallyMask)
      this.unsatisfied[index] = unsatisfied
      this.firstEdges[index] = this.targets.length

      // Every successor must be visited, but edges are recorded only if this state is still waiting.
      space.successors(state, (next, event) => {
        const target = queueIfNew(next)
        if (unsatisfied === 0) return
        this.targets.push(target)
        this.events.push(event)
      })
      this.endEdges[index] = this.targets.length

      if (unsatisfied === 0) continue
      const due = present(space.due?.(state), 'a space with an `eventually` property defines `due`')
      // `number` returns the list's ID. Lists with the same text get the same one.
      this.dueListIds[index] = this.dueLists.number(due, due.join())
    }
  }

  /** Whether the property with this index does not hold in the state. */
  awaits(state: number, property: number): boolean {
    return ((this.unsatisfied[state] ?? 0) & (1 << property)) !== 0
  }

  /** The events that are due in this waiting state. */
  due(state: number): readonly number[] {
    return this.dueLists.value(this.dueListIds[state] ?? 0)
  }

  firstEdge(state: number): number {
    return this.firstEdges[state] ?? 0
  }

  endEdge(state: number): number {
    return this.endEdges[state] ?? 0
  }

  target(edge: number): number {
    return this.targets.at(edge)
  }

  event(edge: number): number {
    return this.events.at(edge)
  }
}
