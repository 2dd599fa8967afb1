import {
  acceptedAt,
  electorsOf,
  openElectorates,
  type MultiPaxosNode,
  type MultiPaxosState,
} from '../../protocols/multi-paxos/index.ts'
import type { RepairView } from '../log-engine/checks/repair-invariants.ts'

/**
 * Tells the repair invariants of simulated runs how to read the state of Multi-Paxos. `RepairView` documents each
 * function.
 *
 * A candidate may lag behind, so only a value from a round beyond all ballots voids earlier promises. `latest` and
 * `latestDecided` therefore compare rounds alone, with 0 for the index.
 */
export const multiPaxosRepairView: RepairView<MultiPaxosState, MultiPaxosNode> = {
  stage: ({ repair }) => {
    if (repair === undefined) return 'intact'
    return repair.known ? 'fetching' : 'asking'
  },
  reporters: ({ reports = {} }) => Object.keys(reports),
  // The voters of every membership that may still be in force.
  candidates: ({ state, alpha }) => electorsOf(openElectorates(state, alpha)),
  term: ({ promised }) => promised.round,
  decided: ({ decided }) => decided,
  compacted: ({ compacted }) => compacted,
  recovered: ({ decided }) => decided,
  entry: (state, slot) => {
    const value = acceptedAt(state, slot)?.value
    return value && `${value.term} ${value.command?.origin} ${value.command?.sequence}`
  },
  // A ballot with an empty ID belongs to no candidate, so it counts as round 0.
  latest: ({ promised }) => [promised.id === '' ? 0 : promised.round, 0],
  latestDecided: ({ decidedTerm }) => [decidedTerm, 0],
}
