import { choose, seeded, type Milliseconds } from 'synod/internal/core'
import { names } from './cost.ts'
import { measuredWorld, type AnyWorld, type EngineName } from './measured-world.ts'

/** A simulated leader crash, while clients call the other members. */
export interface OutageCase {
  readonly name: string
  readonly nodes: number
  /** Value size in bytes. Each member's client sends its next put 10 ms after the last response. */
  readonly size: number
  /** How long one follower received heartbeats but no values before the crash. */
  readonly laggedFor: Milliseconds
}

export const outageCases: readonly OutageCase[] = [
  { name: '3 members', nodes: 3, size: 256, laggedFor: 0 },
  { name: '5 members', nodes: 5, size: 256, laggedFor: 0 },
  { name: '3 members, values of 64 KiB', nodes: 3, size: 64 * 1024, laggedFor: 0 },
  { name: '3 members, one lagging by 500 ms', nodes: 3, size: 256, laggedFor: 500 },
]

export interface Outage {
  /** Time from the crash to the first response to a put that was sent after it. */
  readonly downtime: Milliseconds
  /** Time from the crash until another member leads. */
  readonly leaderless: Milliseconds
  /** Number of terms or ballots that the election took. */
  readonly terms: number
  /** Whether the member that lagged was elected. */
  readonly laggingMemberLeads: boolean
  /** Frames sent meanwhile for the election, and by the new leader to learn the chosen values. */
  readonly electionFrames: number
  readonly electionBytes: number
}

const pause = 10
/** Heartbeats, votes and acknowledgments are smaller than this. Frames that carry a value are larger. */
const smallFrame = 200
const timeout = 60_000

export function measureOutage(engine: EngineName, { nodes, size, laggedFor }: OutageCase, seed: number): Outage {
  // Measure the engines' elections after a timeout. A closed connection would let the members take turns instead.
  const world = measuredWorld(engine, { seed, nodes: names(nodes), options: { fastFailover: false } })
  const leader = world.begin()
  const lagging = world.options.nodes.find((id) => id !== leader) ?? leader

  let diedAt = Infinity
  let downtime: Milliseconds | undefined
  const stop = world.clients(world.options.nodes, { size, pause }, (sentAt) => {
    if (sentAt >= diedAt) downtime ??= world.now - diedAt
  })

  // Crash the leader at a random time between two heartbeats.
  world.run(1000 + choose(seeded(seed), 1000) / 10)
  if (laggedFor > 0) {
    world.passes = (_from, to, bytes) => to !== lagging || bytes < smallFrame
    world.run(laggedFor)
    world.passes = () => true
  }

  const termBefore = termOf(world)
  if (world.leader() !== leader) throw new Error(`seed ${seed}: the leader was deposed before it was killed`)
  world.takeTally()
  diedAt = world.now
  world.kill(leader)

  let leaderless: Milliseconds | undefined
  const isOver = (): boolean => {
    if (leaderless === undefined && world.leader() !== undefined) leaderless = world.now - diedAt
    return downtime !== undefined
  }
  if (!world.run(timeout, isOver)) throw new Error(`seed ${seed}: no service within ${timeout} ms`)
  stop()

  const { kinds } = world.takeTally()
  const election = [...kinds].filter(([kind]) => electionKinds.has(kind)).map(([, sent]) => sent)
  return {
    downtime: downtime ?? NaN,
    leaderless: leaderless ?? NaN,
    terms: termOf(world) - termBefore,
    laggingMemberLeads: world.leader() === lagging,
    electionFrames: election.reduce((sum, { frames }) => sum + frames, 0),
    electionBytes: election.reduce((sum, { bytes }) => sum + bytes, 0),
  }
}

const electionKinds: ReadonlySet<string> = new Set([
  'requestVote',
  'vote',
  'canvass',
  'support',
  'prepare',
  'promise',
  'refused',
  'learn',
  'chosen',
])

function termOf(world: AnyWorld): number {
  return Math.max(...world.options.nodes.map((id) => world.member(id)?.status.term ?? 0))
}
