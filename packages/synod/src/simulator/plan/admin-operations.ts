import type { Milliseconds, NodeId } from '../../core/index.ts'
import { between, chance, exponential, shuffled, within, type Draws } from './draws.ts'
import type { AdminOperation, ClientOperation } from './plan.ts'
import type { Subject } from '../subject.ts'
import type { SimulatedNode } from '../simulated-node.ts'

/** A node that an administrator adds, and when it is started. */
export interface AddedNode {
  readonly id: NodeId
  readonly from: Milliseconds
}

/** Returns the nodes that a plan adds and starts, in the order in which they start. */
export function addedNodesOf(errands: readonly AdminOperation[]): AddedNode[] {
  return errands
    .flatMap(({ at, newcomers }) =>
      newcomers.map(({ id, after }) => ({ id, from: after === null ? Infinity : at + after })),
    )
    .filter(({ from }) => from < Infinity)
    .toSorted((a, b) => a.from - b.from)
}

/** Generates a run's admin operations from separate random streams. Half of the runs have none. */
export function drawAdminOperations<Simulated extends SimulatedNode, Node>(
  { administration, pace }: Subject<Simulated, Node>,
  draws: Draws,
  nodes: readonly NodeId[],
  duration: Milliseconds,
  lossy: readonly NodeId[],
): readonly AdminOperation[] {
  const mix = draws.for('swarm: mix of errands')
  if (administration === undefined || !chance(mix, 0.5)) return []
  const lasting = drawPermanentNodes(draws, nodes, lossy)
  const every = pace * between(mix, 2, 15)
  const stream = draws.for('swarm: times of errands')
  const times: Milliseconds[] = []
  // A third of the operations follow the previous one almost immediately.
  const pause = (): Milliseconds =>
    chance(stream, 1 / 3)
      ? pace * between(stream, 0.001, chance(stream, 0.5) ? 0.03 : 0.5)
      : exponential(stream) * every
  for (let at = exponential(stream) * every; at < duration; at += pause()) times.push(Math.round(at))
  return administration.draw(draws.for('swarm: errands'), times, { nodes, lasting, pace })
}

/** Generates the admin operations of a run with strikes, which determine their times. */
export function drawAdminOperationsAt<Simulated extends SimulatedNode, Node>(
  { administration, pace }: Subject<Simulated, Node>,
  draws: Draws,
  nodes: readonly NodeId[],
  times: readonly Milliseconds[],
  lossy: readonly NodeId[],
): readonly AdminOperation[] {
  const lasting = drawPermanentNodes(draws, nodes, lossy)
  return administration?.draw(draws.for('swarm: errands'), times, { nodes, lasting, pace, hasStrikes: true }) ?? []
}

/**
 * Chooses the nodes that are never removed. In every membership, nodes with reliable disks must outnumber those whose
 * disks lose data, so at least one more than the latter must stay. If no disk loses data, any node may be removed.
 */
function drawPermanentNodes(draws: Draws, nodes: readonly NodeId[], lossy: readonly NodeId[]): NodeId[] {
  if (lossy.length === 0) return []
  const stream = draws.for('swarm: who stays')
  const sound = nodes.filter((id) => !lossy.includes(id))
  return shuffled(stream, sound).slice(0, within(stream, Math.min(lossy.length + 1, sound.length), sound.length))
}

/** One more client, which sends its operations to the added nodes. */
export function drawClientOfAddedNodes<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  newcomers: readonly AddedNode[],
  duration: Milliseconds,
): ClientOperation[] {
  const [first] = newcomers
  if (first === undefined) return []
  const stream = draws.for('swarm: guest')
  const every = subject.pace * between(stream, 0.3, 3)
  const operations: ClientOperation[] = []
  for (let at = first.from + exponential(stream) * every; at < duration; at += exponential(stream) * every) {
    const there = newcomers.filter(({ from }) => from < at)
    const node = there[within(stream, 0, there.length - 1)]?.id ?? first.id
    operations.push({ at: Math.round(at), client: 'guest', node, operation: subject.operation(stream) })
  }
  return operations
}
