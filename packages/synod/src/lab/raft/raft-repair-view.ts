import { lastPosition, openMemberships, termAt, type RaftState } from '../../protocols/raft/index.ts'
import type { RepairView } from '../log-engine/checks/repair-view.ts'

/**
 * Tells the repair invariants of simulated runs how to read Raft's state. A member needs a repair when its disk has
 * lost records. The repair has two stages. First the member is `asking`: it may have forgotten a vote, so it waits
 * until that vote can no longer elect anyone. Then it is `fetching` the entries that it lost.
 */
export const raftRepairView: RepairView<RaftState, { readonly state: RaftState }> = {
  stage: ({ repair }) => {
    if (repair === undefined) return 'intact'
    // `hardState` is true once the member has recovered its term and vote.
    return repair.hardState ? 'fetching' : 'asking'
  },
  // The leaders that have sent the member a report.
  reporters: ({ reports = {} }) => Object.keys(reports),
  // The servers for which this member may have voted: the voters of every membership that may still be in force.
  // During a change of membership, `outgoing` holds the previous voters.
  candidates: ({ state }) =>
    openMemberships(state).flatMap(({ membership }) => membership.voters.concat(membership.outgoing)),
  term: ({ currentTerm }) => currentTerm,
  decided: ({ commitIndex }) => commitIndex,
  compacted: ({ compacted }) => compacted.index,
  lastIndex: (state) => lastPosition(state).index,
  lostThrough: ({ repair }) => repair?.through,
  finalBound: ({ repair }) => (repair?.hardState === true && repair.bounded ? repair.through : undefined),
  // The index up to which the log is known to be complete.
  recovered: ({ verified }) => verified,
  // A text that identifies the entry at an index. In Raft, the entry's term is enough.
  entry: (state, index) => termAt(state, index)?.toString(),
  // The term and index at the end of the member's log, by which voters would judge it as a candidate.
  latest: (state) => {
    const { term, index } = lastPosition(state)
    return [term, index]
  },
  // The term and index of the member's last committed entry. A candidate whose `latest` is below this cannot win, so a
  // forgotten vote for it is harmless. For example, a log that ends at index 8 of term 3 is outdated once index 9 of
  // that term is committed.
  latestDecided: (state) => [termAt(state, state.commitIndex) ?? 0, state.commitIndex],
}
