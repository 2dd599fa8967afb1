import type { Milliseconds } from 'synod/internal/core'
import { defaultMemberOptions, type MemberOptions } from 'synod/internal/member'
import { names } from './cost.ts'
import { measuredWorld, type EngineName } from './measured-world.ts'

/** One of three members catches up after missing some commands. */
export interface CatchUpCase {
  readonly name: string
  readonly missed: number
  /** With `snapshot`, the missed entries were compacted. With `lost`, the member stayed up but a message was lost. */
  readonly by: 'log' | 'snapshot' | 'lost'
  /** Whether clients keep writing while the member catches up. */
  readonly busy: boolean
}

export const catchUpCases: readonly CatchUpCase[] = [
  { name: 'one value lost, under load', missed: 1, by: 'lost', busy: true },
  { name: 'one value lost, idle', missed: 1, by: 'lost', busy: false },
  { name: 'down for 100 commands, under load', missed: 100, by: 'log', busy: true },
  { name: 'down for 100 commands, idle', missed: 100, by: 'log', busy: false },
  { name: 'down for 5,000 commands, under load', missed: 5000, by: 'log', busy: true },
  { name: 'down for 5,000 compacted commands, under load', missed: 5000, by: 'snapshot', busy: true },
]

export interface Recovery {
  /** Time from the restart or the loss until the member has applied everything that was decided before. */
  readonly took: Milliseconds
  /** Frames that the member sent and received in that time, including those for new puts. */
  readonly frames: number
  readonly bytes: number
}

/** Frames that carry a value are at least this large. */
const valueFrameBytesMin = 200
const timeout = 60_000
const client = { size: 256, pause: 10 }

/** Makes a follower fall behind in the simulator, and measures how it catches up. */
export function measureRecovery(engine: EngineName, { missed, by, busy }: CatchUpCase, seed: number): Recovery {
  const nodes = names(3)
  const world = measuredWorld(engine, { seed, nodes, options: optionsFor(by) })
  const leader = world.begin()
  const lagging = nodes.find((id) => id !== leader) ?? leader
  const applied = (id: string): number => world.member(id)?.applied ?? 0

  let answered = 0
  const stop = world.clients([leader], client, () => void answered++)
  world.run(1000)

  if (by === 'lost') {
    let lost = 0
    world.passes = (_from, to, bytes) => to !== lagging || bytes < valueFrameBytesMin || lost++ >= missed
    if (!world.run(timeout, () => lost >= missed)) throw new Error(`seed ${seed}: nothing was lost`)
  } else {
    world.kill(lagging)
    const until = answered + missed
    if (!world.run(100 * missed, () => answered >= until)) throw new Error(`seed ${seed}: the puts stalled`)
    world.start(lagging)
  }
  if (!busy) stop()

  // The lost value is not decided yet.
  const { decided = 0, lastIndex = 0 } = world.member(leader)?.status ?? {}
  const goal = by === 'lost' ? lastIndex : decided
  const began = world.now
  let frames = 0
  let bytes = 0
  world.passes = (from, to, size) => {
    if (from === lagging || to === lagging) {
      frames++
      bytes += size
    }
    return true
  }

  if (!world.run(timeout, () => applied(lagging) >= goal))
    throw new Error(`seed ${seed}: the lagging member did not catch up`)
  return { took: world.now - began, frames, bytes }
}

function optionsFor(by: CatchUpCase['by']): Partial<MemberOptions> {
  const { snapshots } = defaultMemberOptions
  return by === 'snapshot' ? { snapshots: { ...snapshots, entries: 1000, keepEntries: 100 } } : {}
}
