import { lastPosition, openMemberships, termAt, type RaftState } from '../../protocols/raft/index.ts'
import type { RepairView } from '../log-engine/checks/repair-invariants.ts'

/**
 * Tells the repair invariants of simulated runs how to read Raft's state. A member needs a repair when its disk has
 * lost records. It first asks its peers what it may have voted for, and then fetches the entries that it lost.
 */
export const raftRepairView: RepairView<RaftState, { readonly state: RaftState }> = {
  stage: ({ repair }) => {
    if (repair === undefined) return 'intact'
    // `hardState` is true once the member has recovered its term and vote.
    return repair.hardState ? 'fetching' : 'asking'
  },
  reporters: ({ reports = {} }) => Object.keys(reports),
  // The servers for which this member may have voted: the voters of every membership that may still be in force.
  candidates: ({ state }) =>
    openMemberships(state).flatMap(({ membership }) => membership.voters.concat(membership.outgoing)),
  term: ({ currentTerm }) => currentTerm,
  decided: ({ commitIndex }) => commitIndex,
  compacted: ({ compacted }) => compacted.index,
  // The index up to which the log is known to be complete.
  recovered: ({ verified }) => verified,
  // A text that identifies the entry at an index. In Raft, the entry's term is enough.
  entry: (state, index) => termAt(state, index)?.toString(),
  // A candidate can win only with an up-to-date log. So a forgotten vote is harmless once an entry is committed
  // (`latestDecided`) that is beyond the last entry (`latest`) which each member had before.
  latest: (state) => {
    const { term, index } = lastPosition(state)
    return [term, index]
  },
  latestDecided: (state) => [termAt(state, state.commitIndex) ?? 0, state.commitIndex],
}
