import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { DrawnStrikes } from './draw-strikes.ts'
import { between, chance, exponential, shuffled, within, type Draws } from './draws.ts'
import type { AdminOperation, ClientOperation } from './plan.ts'
import type { Subject } from '../subject.ts'
import type { SimulatedNode } from '../simulated-node.ts'

// Admin operations are an administrator's requests during a simulated run, such as membership changes. Plans and the
// names of random streams call them "errands". `draws.for(purpose)` returns a separate random stream for each purpose.
// The prefix "swarm" refers to swarm testing, in which each run has its own mix of operations and faults.
//
// A `Subject` is the system under test. Times are multiples of its `pace`, a time scale that is close to its timeouts.

/** A node that an administrator adds, and when it is started. */
export interface AddedNode {
  readonly id: NodeId
  readonly startsAt: Milliseconds
}

/** Returns the nodes that these operations add and start, in the order in which they start. */
export function addedNodesOf(operations: readonly AdminOperation[]): AddedNode[] {
  const started: AddedNode[] = []
  for (const { at, newcomers } of operations) {
    for (const { id, after } of newcomers) {
      // `after` is the delay until the new machine starts, or null if it never does.
      if (after !== null) started.push({ id, startsAt: at + after })
    }
  }
  return started.toSorted((a, b) => a.startsAt - b.startsAt)
}

/**
 * Generates a plan's admin operations. Half of the runs have none. This function chooses their times, and the
 * `administration` of the system under test chooses what they do. `lossy` are the nodes whose disks may lose durable
 * data.
 */
export function drawAdminOperations<Simulated extends SimulatedNode, Node>(
  { administration, pace }: Subject<Simulated, Node>,
  draws: Draws,
  nodes: readonly NodeId[],
  duration: Milliseconds,
  lossy: readonly NodeId[],
): readonly AdminOperation[] {
  const mix = draws.for('swarm: mix of errands')
  if (administration === undefined || !chance(mix, 0.5)) return []

  // The administration must not remove the `lasting` nodes.
  const lasting = drawLastingNodes(draws, nodes, lossy)

  // With a pace of one second, each run has a mean interval of 2 to 15 seconds. `exponential` has a mean of 1.
  const meanInterval = pace * between(mix, 2, 15)
  const stream = draws.for('swarm: times of errands')
  const times: Milliseconds[] = []
  // A third of the operations follow the previous one almost immediately, so that it may still be in progress. At that
  // pace, half of those follow within 30 ms, and the others within 500 ms.
  const pause = (): Milliseconds => {
    const isImmediate = chance(stream, 1 / 3)
    if (!isImmediate) return exponential(stream) * meanInterval

    const pauseMaxInPaces = chance(stream, 0.5) ? 0.03 : 0.5
    return pace * between(stream, 0.001, pauseMaxInPaces)
  }
  for (let at = exponential(stream) * meanInterval; at < duration; at += pause()) times.push(Math.round(at))

  return administration.draw(draws.for('swarm: errands'), times, { nodes, lasting, pace })
}

/**
 * Like `drawAdminOperations`, but for a run with scripted faults ("strikes"). Some strikes ask for a membership change,
 * so the times were drawn together with them.
 */
export function drawAdminOperationsAt<Simulated extends SimulatedNode, Node>(
  { administration, pace }: Subject<Simulated, Node>,
  draws: Draws,
  nodes: readonly NodeId[],
  { adminTimes, timesOfStrikes }: Pick<DrawnStrikes, 'adminTimes' | 'timesOfStrikes'>,
  lossy: readonly NodeId[],
): readonly AdminOperation[] {
  const lasting = drawLastingNodes(draws, nodes, lossy)
  const context = { nodes, lasting, pace, hasStrikes: true, timesOfStrikes }
  return administration?.draw(draws.for('swarm: errands'), adminTimes, context) ?? []
}

/**
 * Chooses the nodes that are never removed. In every membership, nodes with reliable disks must outnumber the `lossy`
 * ones, whose disks lose data. So at least `lossy.length + 1` reliable nodes stay. If none is lossy, none has to stay.
 */
function drawLastingNodes(draws: Draws, nodes: readonly NodeId[], lossy: readonly NodeId[]): NodeId[] {
  if (lossy.length === 0) return []
  const stream = draws.for('swarm: who stays')

  const reliable = nodes.filter((id) => !lossy.includes(id))
  const order = shuffled(stream, reliable)
  const countMin = Math.min(lossy.length + 1, reliable.length)
  return order.slice(0, within(stream, countMin, reliable.length))
}

/** Generates the operations of one more client, the "guest". Each goes to a random added node that has started. */
export function drawClientOfAddedNodes<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  addedNodes: readonly AddedNode[],
  duration: Milliseconds,
): ClientOperation[] {
  const [first] = addedNodes
  if (first === undefined) return []

  const stream = draws.for('swarm: guest')
  const meanInterval = subject.pace * between(stream, 0.3, 3)
  const operations: ClientOperation[] = []
  const pause = (): Milliseconds => exponential(stream) * meanInterval
  for (let at = first.startsAt + pause(); at < duration; at += pause()) {
    const started = addedNodes.filter(({ startsAt }) => startsAt < at)
    const node = started[within(stream, 0, started.length - 1)]?.id ?? first.id
    operations.push({ at: Math.round(at), client: 'guest', node, operation: subject.operation(stream) })
  }
  return operations
}
