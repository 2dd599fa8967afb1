import type { ChandraTouegState } from '../../protocols/chandra-toueg/index.ts'
import type { ParticipantNode, Situation } from '../../simulator/index.ts'
import { onChange, whenever } from '../simulation/situations.ts'

// The coverage goals for simulations of Chandra and Toueg's rotating-coordinator consensus.
//
// In each round, the nodes send their _estimates_ of the decision to that round's coordinator. The coordinator proposes
// one of them, and each node adopts the proposal or, if it suspects the coordinator, refuses it with a _nack_. An
// estimate's `timestamp` is the round in which it was adopted, or 0 if it is a node's own input.

type Node = ParticipantNode<ChandraTouegState>

/** Whether a coordinator has received estimates that were adopted in earlier rounds, and that differ. */
function hasRivalEstimates({ estimates }: ChandraTouegState): boolean {
  const adopted = Object.values(estimates).filter(({ timestamp }) => timestamp > 0)
  return new Set(adopted.map(({ estimate }) => estimate?.checksum)).size > 1
}

/**
 * The situations that at least some runs should reach. The condition of `whenever` gets the node of the latest event,
 * and all nodes. `onChange` follows one value of each node, and its condition gets the old and the new value.
 */
export function coverageGoals(): readonly Situation<Node>[] {
  return [
    whenever('two estimates differ', (_, nodes) => {
      const checksums = nodes.flatMap(({ state }) => state.estimate?.checksum ?? [])
      return new Set(checksums).size > 1
    }),
    whenever('decided after the first round', ({ state }) => state.decided !== undefined && state.round > 1),
    whenever(
      'a proposal is taken over from an earlier round',
      ({ state }) =>
        state.proposal !== undefined && Object.values(state.estimates).some(({ timestamp }) => timestamp > 0),
    ),
    whenever('estimates from earlier rounds differ', ({ state }) => hasRivalEstimates(state)),
    // A coordinator's `answers` has true for each node that adopted the proposal, and false for each nack.
    whenever('a nack', ({ state }) => Object.values(state.answers).includes(false)),
    // The node suspects another node that has in fact reached a decision. Despite the goal's name, the suspected node
    // need not be the current coordinator.
    whenever('a coordinator is suspected by mistake', (node, nodes) =>
      nodes.some(
        ({ id, state }) =>
          id !== node.id && state.decided !== undefined && node.state.detection.output.suspected.includes(id),
      ),
    ),
    // `decided` lists the node's reports of its decision, each with the number of the start in which it was made. So
    // the node has reported its decision again after a restart.
    whenever('decided in two lives', ({ decided }) => new Set(decided.map(({ incarnation }) => incarnation)).size > 1),
    // The node has skipped a round.
    onChange(
      'taken along into a later round',
      ({ state }) => state.round,
      (before, after) => before > 0 && after > before + 1,
    ),
  ]
}
