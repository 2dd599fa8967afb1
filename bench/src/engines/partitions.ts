import type { Milliseconds, NodeId } from 'synod/internal/core'
import { names } from './cost.ts'
import { measuredWorld, type EngineName } from './measured-world.ts'

/** The three partial partitions of OmniPaxos (EuroSys 2023, §2): each member reaches some others, and few reach a quorum. */
export const partitionCases = ['quorum loss', 'constrained election', 'chain'] as const
export type PartitionCase = (typeof partitionCases)[number]

export interface Partitioned {
  /** Time without an acknowledged put: the longest, and in total. */
  readonly longest: Milliseconds
  readonly downtime: Milliseconds
  /** The number of members whose own clients got a response in the last five seconds. */
  readonly served: number
  /** How often a member became leader. */
  readonly elections: number
  /** From the repair of the links to the next acknowledged put. */
  readonly healed: Milliseconds
}

const finalPeriod: Milliseconds = 5000
const timeout = 60_000
/** Each member has a client. Responses at most `serviceGapMax` apart count as continuous service. */
const client = { size: 256, pause: 20 }
const serviceGapMax: Milliseconds = 100

/** Cuts links in the simulator for the time `lasts`, repairs them, and measures the service that clients get. */
export function measurePartition(
  engine: EngineName,
  of: PartitionCase,
  seed: number,
  lasts: Milliseconds,
): Partitioned {
  const nodes = names(of === 'chain' ? 3 : 5)
  const world = measuredWorld(engine, { seed, nodes })
  const leader = world.begin()
  const hub = nodes.find((id) => id !== leader) ?? leader

  const answeredAt = new Map<NodeId, Milliseconds>()
  let longest = 0
  let downtime = 0
  let lastAckAt: Milliseconds | undefined
  let lastSentAt = 0
  const served = (at: NodeId | undefined, sentAt: Milliseconds): void => {
    if (at !== undefined) answeredAt.set(at, world.now)
    lastSentAt = Math.max(lastSentAt, sentAt)
    if (lastAckAt === undefined) return
    const gap = world.now - lastAckAt
    longest = Math.max(longest, gap)
    if (gap > serviceGapMax) downtime += gap
    lastAckAt = world.now
  }

  for (const id of nodes) world.clients([id], client, (sentAt) => served(id, sentAt))
  world.run(1000)

  if (of === 'constrained election') {
    // Make the hub lag, by isolating it for less than an election timeout.
    for (const id of nodes) if (id !== hub) world.sever(hub, id)
    world.run(500)
    world.cut.clear()
  }

  for (const [a, b] of cutIn(of, leader, hub, nodes)) world.sever(a, b)
  const leaders = world.watchLeaders()
  lastAckAt = world.now
  world.run(lasts)
  // Count the gap that is still open when the partition ends.
  served(undefined, 0)
  lastAckAt = undefined

  const elections = [...leaders].filter((id) => id !== leader).length
  const healedAt = world.now
  const servedAtEnd = [...answeredAt.values()].filter((at) => at > healedAt - finalPeriod).length
  world.cut.clear()
  if (!world.run(timeout, () => lastSentAt >= healedAt)) throw new Error(`seed ${seed}: no service once healed`)
  return { longest, downtime, served: servedAtEnd, elections, healed: world.now - healedAt }
}

/** The links that are cut, in both directions. `hub` is the member that still reaches a quorum. */
function cutIn(of: PartitionCase, leader: NodeId, hub: NodeId, nodes: readonly NodeId[]): [NodeId, NodeId][] {
  const spokes = nodes.filter((id) => id !== hub)
  const between = pairs(spokes)
  switch (of) {
    // The leader reaches only the hub.
    case 'quorum loss':
      return between
    // The hub reaches the other followers but not the leader, and lags behind all of them.
    case 'constrained election':
      return [...between, [hub, leader]]
    // The leader and the third member reach only the hub.
    case 'chain':
      return between
  }
}

function pairs(ids: readonly NodeId[]): [NodeId, NodeId][] {
  return ids.flatMap((a, i) => ids.slice(i + 1).map((b): [NodeId, NodeId] => [a, b]))
}
