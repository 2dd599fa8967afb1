import type { Invariant, NodeId } from '../../core/index.ts'
import type { ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import type { ParticipantNode } from '../../simulator/index.ts'

// This check reads these fields of a node's state:
//
// - `signed` lists the node's own votes, and `producedSlots` has the slots of its own blocks.
// - `latest` has the newest vote that it has received from each validator.
// - `time.blockSlots` has the slot of the newest block that it has received from each validator.
//
// `state` is in memory, and `durable` is the state that a power failure would leave.

/**
 * The invariant that an honest validator stores its votes and blocks before it sends them. Otherwise it could forget
 * one in a crash, and sign a conflicting one. It compares what a node has received with what each sender has on disk.
 * The `liars` are the Byzantine validators, which need not follow this rule.
 */
export function durableFirst(liars: readonly NodeId[]): Invariant<ParticipantNode<ProofOfStakeState>> {
  return {
    name: 'votes and blocks are stored before they are sent',
    watch: () => (node, nodes) => {
      for (const { id, durable } of nodes) {
        if (id === node.id || liars.includes(id)) continue

        const epoch = node.state.latest[id]?.targetEpoch ?? 0
        const storedEpoch = durable.signed.at(-1)?.target.epoch ?? 0
        if (epoch > storedEpoch)
          return `${node.id} has the vote of ${id} for epoch ${epoch}, which ${id} has not stored`

        const slot = node.state.time?.blockSlots[id]
        if (slot !== undefined && durable.producedSlots?.[slot] !== true)
          return `${node.id} has the block of ${id} for slot ${slot}, which ${id} has not stored`
      }
      return undefined
    },
  }
}
