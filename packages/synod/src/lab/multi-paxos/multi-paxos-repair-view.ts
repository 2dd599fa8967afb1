import {
  acceptedAt,
  electorsOf,
  openElectorates,
  type MultiPaxosNode,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import type { RepairView } from '../log-engine/checks/repair-invariants.ts'

/**
 * Tells the repair invariants of simulated runs how to read the state of Multi-Paxos. A member needs a repair when its
 * disk has lost records. It first asks its peers what it may have promised, and then fetches the values that it lost.
 */
export const multiPaxosRepairView: RepairView<MultiPaxosState, MultiPaxosNode> = {
  stage: ({ repair }) => {
    if (repair === undefined) return 'intact'
    // `known` is true once the peers' reports have told the member what it may have promised.
    return repair.known ? 'fetching' : 'asking'
  },
  reporters: ({ reports = {} }) => Object.keys(reports),
  // The servers to which this member may have made a promise: the voters of every membership that may be in force.
  candidates: ({ state, alpha }) => electorsOf(openElectorates(state, alpha)),
  term: ({ promised }) => promised.round,
  decided: ({ decided }) => decided,
  compacted: ({ compacted }) => compacted,
  // The slot up to which the log is known to be complete.
  recovered: ({ decided }) => decided,
  // A text that identifies the value in a slot.
  entry: (state, slot) => {
    const value = acceptedAt(state, slot)?.value
    return value && `${value.term} ${value.command?.origin} ${value.command?.sequence}`
  },
  // A forgotten promise is harmless once some `latestDecided` is beyond every member's `latest`. Both are pairs of a
  // round and an index. A Multi-Paxos candidate can win with a short log, so only the round counts, and the index is 0.
  // A ballot with an empty ID belongs to no candidate, so it counts as round 0.
  latest: ({ promised }) => [promised.id === '' ? 0 : promised.round, 0],
  latestDecided: ({ decidedTerm }) => [decidedTerm, 0],
}
