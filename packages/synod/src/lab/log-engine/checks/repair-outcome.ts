import type { Index, Invariant, NodeId, Term } from '../../../core/index.ts'
import type { RepairNode, RepairView } from './repair-view.ts'

// Two invariants that judge a repair by its result alone. They compare what the member has learned with what it really
// had before its loss, and know nothing of whom it should have asked. So they also fail if the protocol's rule is
// itself wrong. They do not hold across a recovery by consent or a start from an older copy, so only contests use them.

/**
 * A repair's bound covers every entry that the member had decided and stored. For example, c has decided and stored the
 * entries up to 9, and loses those after 4. If it then concludes that its log had reached only 7, it will vote again
 * with 7 entries, although the decision of 8 and 9 may have counted on its disk.
 */
export function boundsCoverDecided<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
): Invariant<Node> {
  return {
    name: 'a repair covers what its member had decided',
    precondition: ({ state }) => view.stage(state) !== 'intact',
    watch: () => {
      /** The highest index that each member has ever decided, with the entry on its disk. */
      const stored = new Map<NodeId, Index>()

      return ({ id, state, durable }) => {
        const before = stored.get(id) ?? 0
        const index = Math.min(view.decided(state), view.lastIndex(durable))
        // A decision binds the member only once its disk also has the term in which it learned of it.
        if (index > before && view.term(durable) >= view.term(state) && holds(view, durable, state, index))
          stored.set(id, index)

        const isIntact = view.stage(state) === 'intact'
        const bound = isIntact ? 0 : view.finalBound(state)
        if (bound === undefined || Math.max(bound, view.lastIndex(state)) >= before) return undefined

        const conclusion = isIntact ? `is intact with ${view.lastIndex(state)} entries` : `bounds its loss at ${bound}`
        return `${id} ${conclusion}, although it had decided and stored entry ${before}`
      }
    },
  }
}

/** Whether the disk has the entry that is in memory at this index, or a snapshot that covers it. */
function holds<State, Node>(view: RepairView<State, Node>, disk: State, memory: State, index: Index): boolean {
  if (index <= view.compacted(disk)) return true

  const entry = view.entry(disk, index)
  return entry !== undefined && entry === view.entry(memory, index)
}

/**
 * A member that acknowledges again has not fallen behind a term that it had entered and that has decided something.
 * Otherwise it could help a deposed leader to decide. A term that has decided nothing may be a failed candidacy, which a
 * repair need not recover.
 */
export function repairsRecoverTerms<State, Node extends RepairNode<State>>(
  view: RepairView<State, Node>,
): Invariant<Node> {
  return {
    name: 'a repair recovers the term that its member had followed',
    precondition: ({ state }) => view.stage(state) !== 'intact',
    watch: () => {
      /** The term below which each member must never act again. */
      const floors = new Map<NodeId, Term>()
      let decidedTerm = 0

      return ({ id, state, durable }) => {
        decidedTerm = Math.max(decidedTerm, view.latestDecided(state)[0])
        if (view.stage(state) === 'asking') return undefined

        const floor = floors.get(id) ?? 0
        const term = view.term(state)
        if (term < floor) return `${id} resumes in term ${term}, although it had followed term ${floor}`

        const followed = Math.min(view.term(durable), decidedTerm)
        if (followed > floor) floors.set(id, followed)
        return undefined
      }
    },
  }
}
