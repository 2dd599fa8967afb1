import type { NodeId } from '../../../core/index.ts'
import type { SimulatedNode, World } from '../../../simulator/index.ts'

// Some checks of a simulated run demand the right behavior only while no fault is active. They ask this function.

/** Whether a machine is down, or a fault is affecting it, its disk or its links to these peers right now. */
export function hasFault<Simulated extends SimulatedNode>(
  world: World<Simulated>,
  id: NodeId,
  peers: readonly NodeId[],
): boolean {
  const { disk, links, diskStalledUntil, turnTime, stalled } = world.node(id)
  const { capacity, syncTime, noDescriptors } = disk.faults

  // The machine is down, paused (`stalled`) or slow. `turnTime` is the time that each event takes, which is normally 0.
  if (!world.isUp(id) || stalled || turnTime > 0) return true
  // The disk hangs, or the process has run out of file descriptors.
  if (diskStalledUntil > world.now || noDescriptors === true) return true

  // These two are set only while a fault limits the disk's size, or changes the duration of its syncs.
  const hasDiskFault = capacity !== undefined || syncTime !== undefined
  return hasDiskFault || peers.some((peer) => links.get(peer)?.isImpaired === true)
}
