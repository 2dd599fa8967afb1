import type { Checkpoint } from '../../chain/index.ts'
import type { Milliseconds } from '../../core/index.ts'
import type { Durable, Message, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import type { Participant, RunContext } from '../../simulator/index.ts'
import type { SimulatedValidator } from './simulated-validator.ts'

type Stage = RunContext<Participant<SimulatedValidator, Message, Durable>>

/** In one of this many rounds, the operator uses a node's own last final block in place of the latest checkpoint. */
const fallbackEvery = 8

/**
 * Simulates the human operator of a proof-of-stake network. A node that has been away for long waits until it is given
 * a checkpoint to trust. At regular intervals, the operator makes a round, and gives each such node the latest
 * checkpoint that any running node has finalized.
 *
 * The operator also makes mistakes. In odd rounds, the first checkpoint that a node gets has a typing error. The node
 * then waits for a block that does not exist, until the next round corrects the error.
 */
export function startOperator({ world }: Stage, every: Milliseconds): void {
  let round = 0

  const visit = (): void => {
    round++

    const members = [...world.nodes.values()].flatMap(({ id, member }) =>
      member?.phase === 'running' ? [{ id, member, state: member.protocol.state }] : [],
    )

    // Consider only checkpoints whose blocks their nodes have. The others may be the operator's own typing errors.
    const checkpoints = members.flatMap(({ state }) => (hasFinalizedBlock(state) ? [state.finalized] : []))
    const latest = checkpoints.toSorted((a, b) => a.epoch - b.epoch).at(-1)

    for (const { id, member, state } of members) {
      // A node that has been given a checkpoint may still be waiting for that checkpoint's block.
      const awaitsBlock = !hasFinalizedBlock(state)
      if (!state.awaitsCheckpoint && !awaitsBlock) continue

      // The node may refuse the latest checkpoint, or be unable to fetch its block. So now and then, the operator falls
      // back on the node's own last final block, or on the genesis block (`ledger.chain`) if it has none.
      const ownCheckpoint = { epoch: 0, root: state.decided.at(-1) ?? state.ledger.chain }
      const intended = latest === undefined || round % fallbackEvery === 0 ? ownCheckpoint : latest

      // A node that is already fetching the right block is left alone.
      if (state.finalized.root === intended.root && awaitsBlock) continue

      const typed = !awaitsBlock && round % 2 === 1 ? mistyped(intended) : intended
      world.act(id, () => member.call(() => void member.protocol.trust(typed)))
    }

    world.schedule.after(every, visit)
  }

  world.schedule.after(every, visit)
}

function hasFinalizedBlock({ finalized, tree }: ProofOfStakeState): boolean {
  return finalized.root in tree.entries
}

function mistyped({ epoch, root }: Checkpoint): Checkpoint {
  return { epoch: epoch + 1, root: `${root.slice(1)}0` }
}
