import type { Milliseconds, NodeId } from '../../core/index.ts'
import { admitAll, type Admission } from '../../participant/index.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { World } from '../world.ts'

type Process = SimulatedNode & { readonly hasCrashedForGood: boolean }

/** The nodes may start up to one check apart, so the interval must be far below the protocol's time scale. */
const checksPerPace = 400

/**
 * Lets a node start its protocol only once all running nodes are connected. Before that, a message would be dropped
 * although no fault has hit it. The node rejects inputs while it waits, as it does in production.
 */
export function admitOnceConnected<Simulated extends Process>(
  world: World<Simulated>,
  id: NodeId,
  diskId: string,
  pace: Milliseconds,
): Admission {
  const machine = world.node(id)
  const { life } = machine

  const startOrWait = (start: () => void): void => {
    if (!machine.lives(life)) return

    if (areConnected(world)) world.act(id, start)
    else world.schedule.after(pace / checksPerPace, () => startOrWait(start))
  }
  return { ...admitAll(diskId), onceAdmitted: startOrWait }
}

function areConnected<Simulated extends Process>(world: World<Simulated>): boolean {
  const running = [...world.nodes.values()].filter(
    ({ id, member }) => world.isUp(id) && member?.hasCrashedForGood === false,
  )

  // A scenario or an edited plan may have a partition even so, and the nodes must not wait for it to end.
  const isCut = (a: NodeId, b: NodeId): boolean => world.link(`${a}>${b}`).isCut || world.link(`${b}>${a}`).isCut
  return running.every(({ id, welcomedBy }) =>
    running.every((peer) => peer.id === id || welcomedBy.has(peer.id) || isCut(id, peer.id)),
  )
}
