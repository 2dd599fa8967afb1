import {
  acceptedAt,
  electorsOf,
  openElectorates,
  type MultiPaxosNode,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import type { RepairView } from '../log-engine/checks/repair-view.ts'

/**
 * Tells the repair invariants of simulated runs how to read the state of Multi-Paxos. A member needs a repair when its
 * disk has lost records. It accepts nothing until the repair is over, so it has no separate stage of `fetching`.
 */
export const multiPaxosRepairView: RepairView<MultiPaxosState, MultiPaxosNode> = {
  stage: ({ repair }) => (repair === undefined ? 'intact' : 'asking'),
  // The peers that have responded to the member's questions.
  reporters: ({ reports = {} }) => Object.keys(reports),
  // The servers to which this member may have made a promise. A leader may propose in the next `alpha` slots, whose
  // memberships can differ, so these are the voters of all those slots.
  candidates: ({ state, alpha }) => electorsOf(openElectorates(state, alpha)),
  // `promised` is the highest ballot that the member has promised: a round, and the ID of its candidate.
  term: ({ promised }) => promised.round,
  decided: ({ decided }) => decided,
  compacted: ({ compacted }) => compacted,
  lastIndex: ({ compacted, log }) => compacted + log.length,
  lostThrough: ({ repair }) => repair?.through,
  // The repair ends with a value of a later round, and never concludes where the lost log ended.
  finalBound: () => undefined,
  // The slot up to which the log is known to be complete.
  recovered: ({ decided }) => decided,
  // A text that identifies the value in a slot.
  entry: (state, slot) => {
    const value = acceptedAt(state, slot)?.value
    return value && `${value.term} ${value.command?.origin} ${value.command?.sequence}`
  },
  // A promise that a member has forgotten is harmless once its candidate can no longer win. The invariants find that
  // out by comparing `latest`, the round in which a member may be a candidate, with `latestDecided`, the round of the
  // newest decision. For example, a candidate of round 3 can no longer win once a value of round 4 has been decided.
  //
  // Both return a pair of a round and a log index. Only Raft needs the index, so here it is always 0.
  latest: ({ promised }) => {
    // A ballot with an empty ID belongs to no candidate.
    const round = promised.id === '' ? 0 : promised.round
    return [round, 0]
  },
  latestDecided: ({ decidedTerm }) => [decidedTerm, 0],
}
