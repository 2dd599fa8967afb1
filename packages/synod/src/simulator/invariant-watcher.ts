import { notPromise, violationOf, type Invariant, type Watch } from '../core/index.ts'
import type { Situation } from './subject-run.ts'

interface WatcherParts<Node> {
  readonly invariants: readonly Invariant<Node>[]
  /** The coverage goals: states that some runs should reach. */
  readonly goals: readonly Situation<Node>[]
  /** Called once for an invariant, when the run first reaches a state in which a bug could make it fail. */
  readonly markInForce: (invariant: string) => void
  readonly fail: (invariant: string, message: string) => void
}

/**
 * Checks the invariants of one simulated run, and notes which coverage goals it reaches. `Node` is the view of a node
 * that both receive. Their `watch` is called once per run, and returns the function that is called after each event.
 */
export class InvariantWatcher<Node> {
  /** The names of the coverage goals that have been reached. */
  readonly reachedGoals: string[] = []
  private readonly parts: WatcherParts<Node>
  private readonly watches: readonly { readonly name: string; readonly watch: Watch<Node> }[]
  /** The invariants whose preconditions have not held yet. */
  private notYetInForce: readonly Invariant<Node>[]
  private unreachedGoals: { readonly name: string; readonly watch: ReturnType<Situation<Node>['watch']> }[]
  /** Every node that has been checked so far. */
  private readonly nodes: Node[] = []

  constructor(parts: WatcherParts<Node>) {
    const { invariants, goals } = parts
    this.parts = parts
    this.notYetInForce = invariants
    this.watches = invariants.map(({ name, watch }) => ({ name, watch: watch() }))
    this.unreachedGoals = goals.map(({ name, watch }) => ({ name, watch: watch() }))
  }

  /** Call this after an event, with the node that handled it. It stops at the first invariant that fails. */
  check(node: Node): void {
    if (!this.nodes.includes(node)) this.nodes.push(node)
    this.markInvariantsInForce(node)

    // A user's function may return the wrong type, such as a promise. `violationOf` and `notPromise` then throw, and
    // name that function with their last two arguments.
    for (const { name, watch } of this.watches) {
      const message = violationOf(watch(node, this.nodes), 'the invariant', name)
      if (message !== undefined) {
        this.parts.fail(name, message)
        return
      }
    }

    for (const goal of this.unreachedGoals) {
      const isReached = notPromise(goal.watch(node, this.nodes), 'the coverage goal', goal.name)
      if (!isReached) continue
      this.reachedGoals.push(goal.name)
      this.unreachedGoals = this.unreachedGoals.filter((other) => other !== goal)
    }
  }

  /** An invariant is in force from the first time that its precondition holds, or at once if it has none. */
  private markInvariantsInForce(node: Node): void {
    for (const invariant of this.notYetInForce) {
      if (invariant.precondition?.(node, this.nodes) === false) continue
      this.parts.markInForce(invariant.name)
      this.notYetInForce = this.notYetInForce.filter((other) => other !== invariant)
    }
  }
}
