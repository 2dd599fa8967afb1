import { lastPosition, openMemberships, termAt, type RaftState } from '../../protocols/raft/index.ts'
import type { RepairView } from '../log-engine/checks/repair-invariants.ts'

/**
 * Tells the repair invariants of simulated runs how to read Raft's state. `RepairView` documents each function.
 *
 * A candidate needs an up-to-date log, so an entry beyond all logs voids earlier votes. `latest` is therefore the
 * position of the last entry.
 */
export const raftRepairView: RepairView<RaftState, { readonly state: RaftState }> = {
  stage: ({ repair }) => {
    if (repair === undefined) return 'intact'
    // `hardState` is true once the member has recovered its term and vote.
    return repair.hardState ? 'fetching' : 'asking'
  },
  reporters: ({ reports = {} }) => Object.keys(reports),
  // The voters of every membership that may still be in force.
  candidates: ({ state }) =>
    openMemberships(state).flatMap(({ membership }) => membership.voters.concat(membership.outgoing)),
  term: ({ currentTerm }) => currentTerm,
  decided: ({ commitIndex }) => commitIndex,
  compacted: ({ compacted }) => compacted.index,
  recovered: ({ verified }) => verified,
  entry: (state, index) => termAt(state, index)?.toString(),
  latest: (state) => {
    const { term, index } = lastPosition(state)
    return [term, index]
  },
  latestDecided: (state) => [termAt(state, state.commitIndex) ?? 0, state.commitIndex],
}
