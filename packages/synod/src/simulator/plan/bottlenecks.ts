import type { Milliseconds, NodeId } from '../../core/index.ts'
import { between, chance, pick, type Draws } from './draws.ts'

/**
 * A limit on the speed of one link, disk or state machine. Unlike a fault, it lasts for the whole run.
 *
 * - `link`: adds half of `roundTrip` to the latency in each direction, and carries `megabits` per second in each.
 * - `sync`: adds `time` to each of the node's disk syncs.
 * - `apply`: each step of the node's state machine takes `time` on average, and blocks the node.
 */
export type Bottleneck =
  | {
      readonly type: 'link'
      readonly between: readonly [NodeId, NodeId]
      readonly roundTrip: Milliseconds
      readonly megabits: number
    }
  | { readonly type: 'sync' | 'apply'; readonly node: NodeId; readonly time: Milliseconds }

/** Returns the bottlenecks that involve no other nodes than these. */
export function bottlenecksAmong(bottlenecks: readonly Bottleneck[], nodes: readonly NodeId[]): Bottleneck[] {
  return bottlenecks.filter((bottleneck) => {
    const involved = bottleneck.type === 'link' ? bottleneck.between : [bottleneck.node]
    return involved.every((id) => nodes.includes(id))
  })
}

interface BottleneckOptions {
  /** Nodes that join later. Their bottlenecks are drawn last, so that those of the initial nodes stay the same. */
  readonly added?: readonly NodeId[]
  /** The longest times to generate. */
  readonly limits?: Partial<typeof defaultLimits>
  /** If true, every link has a bottleneck, and most have the lowest supported bandwidth. Default: false. */
  readonly hasNarrowLinks?: boolean
}

const defaultLimits: Record<'apply' | 'sync' | 'roundTrip', Milliseconds> = { apply: 80, sync: 30, roundTrip: 300 }

/**
 * Generates the bottlenecks of a simulated run. Applying a command always takes time, and in one run in three it is
 * slow at one member. Half of the runs have uneven disks, and half have slow links, as between zones or regions.
 */
export function drawBottlenecks(
  draws: Draws,
  initial: readonly NodeId[],
  { added = [], limits, hasNarrowLinks = false }: BottleneckOptions = {},
): Bottleneck[] {
  // `draws` has a separate random stream for each name.
  const stream = draws.for('swarm: bottlenecks')
  const longest = { ...defaultLimits, ...limits }

  // First choose the limits of this run. A limit of 0 means no bottleneck. With `defaultLimits`, `pick` chooses evenly
  // among 0.2, 2 and 8 ms for applying, 0, 0, 5 and 30 ms for a sync, and 0, 0, 0, 10, 75 and 300 ms for a round trip.
  const slowMember = chance(stream, 1 / 3) ? pick(stream, initial) : undefined
  const applyMax = longest.apply / pick(stream, [400, 40, 10])
  const syncMax = pick(stream, [0, 0, longest.sync / 6, longest.sync])
  const roundTrips = [longest.roundTrip / 30, longest.roundTrip / 4, longest.roundTrip]
  const roundTripMax = pick(stream, hasNarrowLinks ? roundTrips : [0, 0, 0, ...roundTrips])

  // Then give every node and link a random time up to its limit, rounded up to a hundredth of a millisecond.
  const upTo = (max: Milliseconds): Milliseconds => Math.ceil(100 * between(stream, 0, max)) / 100

  const nodes = [...initial, ...added]
  const drawn: Bottleneck[] = []
  for (const [i, node] of nodes.entries()) {
    drawn.push({ type: 'apply', node, time: upTo(node === slowMember ? longest.apply : applyMax) })
    if (syncMax > 0) drawn.push({ type: 'sync', node, time: upTo(syncMax) })

    if (roundTripMax === 0) continue
    // Pair the node with those before it, so that each pair is drawn once.
    for (const peer of nodes.slice(0, i)) {
      const megabits = pick(stream, hasNarrowLinks ? [10, 10, 100] : [10, 100, 1000])
      drawn.push({ type: 'link', between: [peer, node], roundTrip: Math.ceil(upTo(roundTripMax)), megabits })
    }
  }
  return drawn
}
