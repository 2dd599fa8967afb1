import type { NodeId } from '../../../core/index.ts'
import type { SimulatedNode, World } from '../../../simulator/index.ts'

/** A fault that a simulated machine had at some moment. */
export interface KnownFault {
  /** Completes a sentence about the machine, such as "is down". */
  readonly text: string
  /** Whether the machine has been unable to store and acknowledge entries ever since. */
  lasts(): boolean
}

/** Returns the machines that have a fault which keeps them from acknowledging entries now, each with that fault. */
export function currentFaults<Simulated extends SimulatedNode>(world: World<Simulated>): Map<NodeId, KnownFault> {
  const faults = new Map<NodeId, KnownFault>()
  for (const id of world.nodes.keys()) {
    // No time has passed yet, so `lasts` just says whether the machine has the fault.
    const fault = possibleFaults(world, id).find((possible) => possible.lasts())
    if (fault !== undefined) faults.set(id, fault)
  }
  return faults
}

/**
 * Returns each fault that a machine can have, with a test of whether it has had that fault from now until the test.
 *
 * Seeing the fault at both times is not enough. A machine that is down at both may have run in between, for example. So
 * each test also makes sure that the machine has made no progress, by comparing a counter with its present value.
 */
function possibleFaults<Simulated extends SimulatedNode>(world: World<Simulated>, id: NodeId): KnownFault[] {
  const node = world.node(id)

  // `life` increases at every start and crash.
  const lifeBefore = node.life
  const isSameLife = (): boolean => node.life === lifeBefore

  const syncsBefore = node.syncs
  const hasNotSynced = (): boolean => node.syncs === syncsBefore

  // `shortage` is the error of a full disk, and undefined while there is space.
  const { disk } = node
  const shortageBefore = disk.shortage
  const isDiskStillFull = (): boolean => shortageBefore !== undefined && disk.shortage === shortageBefore

  // `received` counts the messages from each peer.
  const receivedCounts = (): string => [...node.received.values()].join()
  const receivedBefore = receivedCounts()
  const hasReceivedNothing = (): boolean => receivedCounts() === receivedBefore
  const isCutOff = (): boolean => [...node.links.keys()].every((peer) => world.link(`${peer}>${id}`).isCut)

  return [
    { text: 'is down', lasts: () => !world.isUp(id) && isSameLife() },
    { text: 'is paused', lasts: () => node.stalled && hasNotSynced() },
    { text: 'has a disk that hangs', lasts: () => node.diskStalledUntil > world.now && hasNotSynced() },
    { text: 'has a full disk', lasts: () => isDiskStillFull() && isSameLife() },
    // A machine that is cut off may still work: a leader that has become the only voter needs no messages to commit
    // entries. It would sync those entries, so this fault counts only while the machine syncs nothing.
    { text: 'receives no messages', lasts: () => isCutOff() && hasReceivedNothing() && hasNotSynced() },
  ]
}
