import type { Checkpoint } from '../../chain/index.ts'
import type { Milliseconds } from '../../core/index.ts'
import type { Durable, Message } from '../../protocols/proof-of-stake/index.ts'
import type { Participant, RunContext } from '../../simulator/index.ts'
import type { SimulatedValidator } from './simulated-validator.ts'

type Stage = RunContext<Participant<SimulatedValidator, Message, Durable>>

/**
 * In every this many visits, the operator gives a node its own last decided block in place of the latest checkpoint.
 */
const fallbackEvery = 8

/**
 * Simulates the human operator of a proof-of-stake network. A node that has been away for long waits until it is given
 * a checkpoint to trust. At regular intervals, the operator gives each such node the latest checkpoint that any running
 * node has finalized. In every second round, a node's first checkpoint has a typing error, which the next round
 * corrects.
 */
export function startOperator({ world }: Stage, every: Milliseconds): void {
  let round = 0

  const visit = (): void => {
    round++

    const members = [...world.nodes.values()].flatMap(({ id, member }) =>
      member?.phase === 'running' ? [{ id, member, state: member.protocol.state }] : [],
    )

    const known = members.flatMap(({ state }) => (state.finalized.root in state.tree.entries ? [state.finalized] : []))
    const latest = known.toSorted((a, b) => a.epoch - b.epoch).at(-1)

    for (const { id, member, state } of members) {
      // The node trusts a checkpoint whose block it does not have.
      const isPending = !(state.finalized.root in state.tree.entries)
      if (!state.awaitsCheckpoint && !isPending) continue

      // If the latest checkpoint is out of reach or is refused, the operator falls back on the node's own.
      const ownCheckpoint = { epoch: 0, root: state.decided.at(-1) ?? state.ledger.chain }
      const intended = latest === undefined || round % fallbackEvery === 0 ? ownCheckpoint : latest
      if (state.finalized.root === intended.root && isPending) continue

      const typed = !isPending && round % 2 === 1 ? mistyped(intended) : intended
      world.act(id, () => member.call(() => void member.protocol.trust(typed)))
    }

    world.schedule.after(every, visit)
  }

  world.schedule.after(every, visit)
}

function mistyped({ epoch, root }: Checkpoint): Checkpoint {
  return { epoch: epoch + 1, root: `${root.slice(1)}0` }
}
