import type { Milliseconds } from 'synod/internal/core'
import { names } from './cost.ts'
import { measuredWorld, type EngineName } from './measured-world.ts'

/** One of five members finds an unreadable record in the middle of its journal, while clients call the others. */
export interface RepairCase {
  readonly name: string
  /** How many of the other members are down. */
  readonly down: number
}

export const repairCases: readonly RepairCase[] = [
  { name: 'all others are up', down: 0 },
  { name: 'one of the others is down', down: 1 },
]

export interface Repaired {
  /** Time from the restart until the member is repaired and caught up, or undefined if that never happens. */
  readonly took: Milliseconds | undefined
  readonly bytes: number
}

const timeout = 20_000
const client = { size: 256, pause: 10 }
/** These commands fill about three times `damagedAt` bytes, so many readable records follow the damage. */
const commands = 500
const damagedAt = 64 * 1024

/** Damages a follower's journal in the simulator, restarts the follower, and measures its repair. */
export function measureRepair(engine: EngineName, { down }: RepairCase, seed: number): Repaired {
  const nodes = names(5)
  const world = measuredWorld(engine, { seed, nodes })
  const leader = world.begin()
  const [damaged = leader, ...others] = nodes.filter((id) => id !== leader)

  let answered = 0
  world.clients([leader], client, () => void answered++)
  if (!world.run(100 * commands, () => answered >= commands)) throw new Error(`seed ${seed}: the puts stalled`)

  world.kill(damaged)
  for (const id of others.slice(0, down)) world.kill(id)
  world.node(damaged).disk.corrupt('journal-0000000001', damagedAt, 1)

  const isRepairing = (): boolean | undefined => world.member(damaged)?.status.repairing
  const goal = world.member(leader)?.status.decided ?? 0
  let bytes = 0
  world.passes = (from, to, size) => {
    if (from === damaged || to === damaged) bytes += size
    return true
  }

  const began = world.now
  world.start(damaged)
  if (!world.run(timeout, () => isRepairing() === true)) throw new Error(`seed ${seed}: no damage was noticed`)
  const isRepaired = world.run(timeout, () => isRepairing() === false && (world.member(damaged)?.applied ?? 0) >= goal)
  return { took: isRepaired ? world.now - began : undefined, bytes }
}
