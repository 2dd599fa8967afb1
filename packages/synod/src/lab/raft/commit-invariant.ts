import type { Index, Invariant, NodeId, Term } from '../../core/index.ts'
import type { RaftNode } from '../../protocols/raft/index.ts'

/**
 * An invariant of simulated runs, from §5.4.2 of the Raft paper: a leader never commits an entry of an earlier term by
 * counting its replicas. An entry that is committed that way can be lost, but only after two more elections with the
 * right winners (Figure 8). A run rarely gets that far, so this invariant checks the rule itself.
 */
export const commitsOwnTerm: Invariant<RaftNode> = {
  name: 'a leader commits through an entry of its own term',
  watch: () => {
    /** Each leader's term and commit index after its previous event. */
    const leaders = new Map<NodeId, { readonly term: Term; readonly commitIndex: Index }>()

    return ({ id, state }) => {
      const { role, currentTerm, commitIndex, log, compacted } = state
      const before = leaders.get(id)
      if (role !== 'leader') return undefined

      leaders.set(id, { term: currentTerm, commitIndex })
      // Only an event in which a leader advances its commit index is checked.
      if (before?.term !== currentTerm || before.commitIndex === commitIndex) return undefined

      // `log` begins after the compacted prefix. If the entry is not in it, it is the last compacted one.
      const { term } = log[commitIndex - compacted.index - 1] ?? compacted
      if (term === currentTerm) return undefined
      return `${id} leads term ${currentTerm}, and commits entry ${commitIndex} of term ${term} by counting its replicas`
    }
  },
}
