import type { Checkpoint } from '../../chain/index.ts'
import type { Milliseconds } from '../../core/index.ts'
import type { Durable, Message } from '../../protocols/proof-of-stake/index.ts'
import type { Participant, RunContext } from '../../simulator/index.ts'
import type { SimulatedValidator } from './simulated-validator.ts'

type Stage = RunContext<Participant<SimulatedValidator, Message, Durable>>

/**
 * Gives each node that needs one the latest checkpoint that any running node has finalized. The first one that a node
 * gets has a typing error in every second round, and the next round corrects it.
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
      const isPending = !(state.finalized.root in state.tree.entries)
      if (!state.awaitsCheckpoint && !isPending) continue

      // If the latest checkpoint is out of reach or is refused, the operator falls back on the node's own.
      const own = { epoch: 0, root: state.decided.at(-1) ?? state.ledger.chain }
      const meant = latest === undefined || round % 8 === 0 ? own : latest
      if (state.finalized.root === meant.root && isPending) continue

      const typed = !isPending && round % 2 === 1 ? mistyped(meant) : meant
      world.act(id, () => member.call(() => void member.protocol.trust(typed)))
    }
    world.schedule.after(every, visit)
  }
  world.schedule.after(every, visit)
}

function mistyped({ epoch, root }: Checkpoint): Checkpoint {
  return { epoch: epoch + 1, root: `${root.slice(1)}0` }
}
