import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { LastingFault } from '../plan/faults.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { World } from '../world.ts'

// An _outage_ is a final phase of some simulated runs, in which a minority of the members has faults that do not go
// away. This file chooses the members of that minority, and injects their faults.

/**
 * Gives each fault to a different member: the first of `members` that has the fault's role, leader or follower. If no
 * such member is free of faults, any other will do.
 */
export function assignFaults(
  faults: readonly LastingFault[],
  members: readonly NodeId[],
  leader: NodeId | undefined,
): ReadonlyMap<NodeId, LastingFault> {
  const faulty = new Map<NodeId, LastingFault>()
  for (const fault of faults) {
    const free = members.filter((id) => !faulty.has(id))
    const hasRole = (id: NodeId): boolean => (fault.role === 'leader' ? id === leader : id !== leader)
    const chosen = free.find(hasRole) ?? free[0]
    if (chosen !== undefined) faulty.set(chosen, fault)
  }
  return faulty
}

interface OutageSetting<Simulated extends SimulatedNode> {
  readonly world: World<Simulated>
  /** The members that get no fault. */
  readonly healthy: readonly NodeId[]
  /** The time at which the faults will be removed. */
  readonly end: Milliseconds
}

/** Gives a member a lasting fault, and returns a function that removes it. */
export function injectLastingFault<Simulated extends SimulatedNode>(
  { world, healthy, end }: OutageSetting<Simulated>,
  id: NodeId,
  { type }: LastingFault,
): () => void {
  const node = world.node(id)
  const diskFaults = node.disk.faults
  const others = [...world.nodes.keys()].filter((other) => other !== id)
  switch (type) {
    case 'fullDisk':
      diskFaults.capacity = 0
      return () => {
        diskFaults.capacity = undefined
      }
    case 'noDescriptors':
      diskFaults.noDescriptors = true
      return () => {
        diskFaults.noDescriptors = false
      }
    case 'stalledDisk':
      // The disk recovers by itself, just after the end, so that the outage's last checks run while it still hangs.
      node.diskStalledUntil = end + 1
      return () => undefined
    case 'deaf': {
      const incoming = others.map((other) => `${other}>${id}`)
      return cutLinks(world, incoming)
    }
    case 'mute': {
      const outgoing = others.map((other) => `${id}>${other}`)
      return cutLinks(world, outgoing)
    }
    case 'partial': {
      // The member can reach only the first of the healthy members.
      const withOtherHealthy = healthy.slice(1).flatMap((other) => [`${id}>${other}`, `${other}>${id}`])
      return cutLinks(world, withOtherHealthy)
    }
  }
}

/** Cuts the links, which are written `from>to`. Returns a function that restores them. */
function cutLinks<Simulated extends SimulatedNode>(world: World<Simulated>, names: readonly string[]): () => void {
  const links = names.map((name) => world.link(name))
  const impairment = { cut: true }
  for (const link of links) link.impair(impairment)
  return () => {
    for (const link of links) link.restore(impairment)
  }
}
