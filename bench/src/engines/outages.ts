import { choose, seeded, type Milliseconds } from 'synod/internal/core'
import { names } from './cost.ts'
import { measuredWorld, type AnyWorld, type EngineName } from './measured-world.ts'

/** A leader's process dies in a simulated world while clients call the other members. */
export interface OutageCase {
  readonly name: string
  readonly nodes: number
  /** Bytes of a value. Each member's client sends its next put 10 ms after the last answer. */
  readonly size: number
  /** For how long one of the remaining members has received all heartbeats but no values. */
  readonly laggedFor: Milliseconds
}

export const outageCases: readonly OutageCase[] = [
  { name: '3 members', nodes: 3, size: 256, laggedFor: 0 },
  { name: '5 members', nodes: 5, size: 256, laggedFor: 0 },
  { name: '3 members, values of 64 KiB', nodes: 3, size: 64 * 1024, laggedFor: 0 },
  { name: '3 members, one of them without the last 500 ms of values', nodes: 3, size: 256, laggedFor: 500 },
]

export interface Outage {
  /** From the death to the first answer to a put that was sent after it. */
  readonly without: Milliseconds
  /** From the death until another member leads. */
  readonly leaderless: Milliseconds
  /** Rounds, or terms, that were used. */
  readonly terms: number
  /** Whether the member that lagged was elected. */
  readonly laggardLeads: boolean
  /** Frames sent meanwhile for the election, and by the new leader to learn the chosen values. */
  readonly electionFrames: number
  readonly electionBytes: number
}

const pause = 10
/** Frames of heartbeats, votes and answers are smaller; frames with a value are larger. */
const smallFrame = 200
const patience = 60_000

export function measureOutage(engine: EngineName, { nodes, size, laggedFor }: OutageCase, seed: number): Outage {
  // Measure the engines' elections after a timeout. A closed connection would let the members take turns instead.
  const world = measuredWorld(engine, { seed, nodes: names(nodes), options: { fastFailover: false } })
  const leader = world.begin()
  const laggard = world.options.nodes.find((id) => id !== leader) ?? leader
  let died = Infinity
  let without: Milliseconds | undefined
  const stop = world.clients(world.options.nodes, { size, pause }, (askedAt) => {
    if (askedAt >= died) without ??= world.now - died
  })
  // the leader dies at a random time between two heartbeats
  world.run(1000 + choose(seeded(seed), 1000) / 10)
  if (laggedFor > 0) {
    world.passes = (_from, to, bytes) => to !== laggard || bytes < smallFrame
    world.run(laggedFor)
    world.passes = () => true
  }
  const before = termOf(world)
  if (world.leader() !== leader) throw new Error(`seed ${seed}: the leader was deposed before it was killed`)
  world.taken()
  died = world.now
  world.kill(leader)
  let leaderless: Milliseconds | undefined
  const isOver = (): boolean => {
    if (leaderless === undefined && world.leader() !== undefined) leaderless = world.now - died
    return without !== undefined
  }
  if (!world.run(patience, isOver)) throw new Error(`seed ${seed}: no service within ${patience} ms`)
  stop()
  const { kinds } = world.taken()
  const election = [...kinds].filter(([kind]) => electionKinds.has(kind)).map(([, sent]) => sent)
  return {
    without: without ?? NaN,
    leaderless: leaderless ?? NaN,
    terms: termOf(world) - before,
    laggardLeads: world.leader() === laggard,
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
