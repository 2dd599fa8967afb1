import type { Interner } from '../interner.ts'
import type { Names } from './names.ts'
import type { Situation, SituationNode } from './system-properties.ts'
import type { EnvironmentOf, Participant, StateOf, System } from './system.ts'
import type { Transitions } from './transitions.ts'

/**
 * Decodes a state of the model checker into its _situation_: the nodes and the history, as properties read them.
 *
 * A state is an array of IDs. It begins with one slot for each node, which holds the ID of that node's state (a
 * _component_). The next slot holds the ID of the history.
 *
 * A _renaming_ permutes the node names, such as "swap a and b". The renamed situation has a's state in b's position,
 * with the two names exchanged wherever they occur.
 */
export class SituationDecoder<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly transitions: Transitions<P, Env, History>
  private readonly histories: Interner<History>
  private readonly historySlot: number
  /** The history of every state in a system that records none, or has recorded nothing yet. */
  private readonly initialHistory: History
  /** Caches the renamed node views, by renaming and component. */
  private readonly views: SituationNode<StateOf<P>>[][] = []

  constructor(
    system: System<P, Env, History>,
    transitions: Transitions<P, Env, History>,
    histories: Interner<History>,
  ) {
    this.transitions = transitions
    this.histories = histories
    this.historySlot = system.nodes.length
    this.initialHistory = system.history?.initial as History
  }

  /** Turns a state's IDs into the values that properties read, and applies the renaming if there is one. */
  situation(state: Int32Array, renaming?: Names): Situation<StateOf<P>, History> {
    const { historySlot } = this
    const nodes: SituationNode<StateOf<P>>[] = []
    for (let slot = 0; slot < historySlot; slot++) {
      const renamedSlot = renaming?.slot(slot) ?? slot
      nodes[renamedSlot] = this.view(state[slot] ?? 0, renaming)
    }
    return { nodes, history: this.history(state[historySlot] ?? 0, renaming) }
  }

  private view(component: number, renaming: Names | undefined): SituationNode<StateOf<P>> {
    if (renaming === undefined) return this.transitions.view(component)

    const renamingIndex = this.transitions.renamings.indexOf(renaming)
    this.views[renamingIndex] ??= []
    const views = this.views[renamingIndex]
    views[component] ??= renaming.rename(this.transitions.view(component))
    return views[component]
  }

  /** Returns the history with this ID, and applies the renaming if there is one. */
  history(id: number, renaming?: Names): History {
    const history = this.histories.size === 0 ? this.initialHistory : this.histories.value(id)
    return renaming === undefined ? history : renaming.rename(history)
  }
}
