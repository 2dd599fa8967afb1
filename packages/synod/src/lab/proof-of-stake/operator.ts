import type { Checkpoint } from '../../chain/index.ts'
import type { Milliseconds } from '../../core/index.ts'
import type { Durable, Message, ProofOfStakeState } from '../../protocols/proof-of-stake/index.ts'
import type { Participant, RunContext } from '../../simulator/index.ts'
import type { SimulatedValidator } from './simulated-validator.ts'

type Stage = RunContext<Participant<SimulatedValidator, Message, Durable>>

/**
 * A node may refuse the latest checkpoint, or be unable to fetch its block. So in one of this many rounds, the operator
 * falls back on the node's own last final block.
 */
const fallbackEvery = 8

/**
 * Simulates the human operator of a proof-of-stake network, who helps nodes that have been away for long. A
 * _checkpoint_ is an epoch and the ID (`root`) of its boundary block. A returning node goes through two phases before
 * it takes part again:
 *
 * 1. It waits for the operator to give it a checkpoint to trust (`state.awaitsCheckpoint`).
 * 2. It treats that checkpoint as finalized, and waits for the checkpoint's block to arrive from its peers. Until the
 *    block arrives, the operator may replace the checkpoint (`awaitsBlock` below).
 *
 * At regular intervals, the operator makes a round, and gives each waiting node the latest checkpoint that any running
 * node has finalized. The operator also makes mistakes: in odd rounds, a node in phase 1 gets a checkpoint with a
 * typing error. The node then waits for a block that does not exist, until the next round corrects the error.
 */
export function startOperator({ world }: Stage, every: Milliseconds): void {
  let round = 0

  const makeRound = (): void => {
    round++

    const members = [...world.nodes.values()].flatMap(({ id, member }) =>
      member?.phase === 'running' ? [{ id, member, state: member.protocol.state }] : [],
    )

    // Consider only checkpoints whose blocks their nodes have. The others may be the operator's own typing errors.
    const checkpoints = members.flatMap(({ state }) => (hasFinalizedBlock(state) ? [state.finalized] : []))
    const latest = checkpoints.toSorted((a, b) => a.epoch - b.epoch).at(-1)

    for (const { id, member, state } of members) {
      const awaitsBlock = !hasFinalizedBlock(state)
      const isWaiting = state.awaitsCheckpoint || awaitsBlock
      if (!isWaiting) continue

      // The fallback is the last of the node's final blocks (`decided`), or else the genesis block (`ledger.chain`).
      // For a block that the node already has, it accepts any past epoch, so 0 will do.
      const ownCheckpoint = { epoch: 0, root: state.decided.at(-1) ?? state.ledger.chain }
      const intended = latest === undefined || round % fallbackEvery === 0 ? ownCheckpoint : latest

      // A node that is already fetching the right block is left alone.
      if (state.finalized.root === intended.root && awaitsBlock) continue

      const makesTypingError = !awaitsBlock && round % 2 === 1
      const typed = makesTypingError ? mistyped(intended) : intended
      // The real work is `trust`. `act` runs it as an event of the simulated node, and `call` handles its outputs.
      world.act(id, () => member.call(() => void member.protocol.trust(typed)))
    }

    world.schedule.after(every, makeRound)
  }

  world.schedule.after(every, makeRound)
}

/** Whether the block of the node's finalized checkpoint is among the blocks that it has received. */
function hasFinalizedBlock({ finalized, tree }: ProofOfStakeState): boolean {
  return finalized.root in tree.entries
}

function mistyped({ epoch, root }: Checkpoint): Checkpoint {
  return { epoch: epoch + 1, root: `${root.slice(1)}0` }
}
