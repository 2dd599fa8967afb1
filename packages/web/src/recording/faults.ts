import type { NodeId } from 'synod/internal/core'
import type { Fault, Plan } from 'synod/internal/simulator'

// A plan is the script of a simulated run: its members (`nodes`), its faults, and its admin operations (`errands`),
// such as adding a member. This file answers questions about a plan, such as who is down, frozen or cut off at a given
// time. A fault begins at the simulated time `fault.at`, and lasts `fault.for` milliseconds.

/** The links that are cut from this moment on. */
export interface Cuts {
  readonly at: number
  /** `a>b` means that messages from a do not reach b. */
  readonly links: ReadonlySet<string>
}

type Partition = Extract<Fault, { readonly type: 'partition' }>

/**
 * The time at which the simulator ends all faults. It normally does so when the plan's duration is over, and then gives
 * the cluster `patience` milliseconds to recover. A plan with no patience, such as a saved run, is never healed.
 */
export function healingTime({ duration, patience }: Plan): number {
  return patience === 0 ? Infinity : duration
}

/** When a fault ends. An instantaneous one, such as a clock jump, ends when it begins. */
export function endOf(fault: Fault, plan: Plan): number {
  return 'for' in fault ? Math.min(healingTime(plan), fault.at + fault.for) : fault.at
}

/** Whether this time lies within a fault's planned duration. Unlike `endOf`, this ignores the healing time. */
export function isActive(fault: Fault, at: number): boolean {
  return 'for' in fault && fault.at <= at && at < fault.at + fault.for
}

/** Whether a fault pauses this member's process at that time. */
export function freezes(fault: Fault, id: NodeId, at: number): boolean {
  return fault.type === 'stall' && fault.node === id && isActive(fault, at)
}

/** Whether a fault keeps this member down at that time. */
export function keepsDown(fault: Fault, id: NodeId, at: number): boolean {
  const affectsMember = fault.type === 'blackout' || ('node' in fault && fault.node === id)
  return affectsMember && ['crash', 'powerCut', 'wipe', 'blackout'].includes(fault.type) && isActive(fault, at)
}

export function isFrozen(plan: Plan | undefined, id: NodeId, at: number): boolean {
  return plan?.faults.some((fault) => freezes(fault, id, at)) === true
}

/** The initial members, and the machines that were added up to this time. */
export function machinesAt({ nodes, errands }: Plan, at: number): readonly NodeId[] {
  const added = errands.filter((errand) => errand.at <= at).flatMap(({ newcomers }) => newcomers.map(({ id }) => id))
  return [...new Set([...nodes, ...added])]
}

/** The set of cut links at the start of the run, and after each start or end of a partition, in order of time. */
export function cutsOf(plan: Plan): readonly Cuts[] {
  const partitions = plan.faults.filter((fault): fault is Partition => fault.type === 'partition')
  const times = new Set([0, ...partitions.flatMap((fault) => [fault.at, endOf(fault, plan)])])

  return [...times]
    .toSorted((a, b) => a - b)
    .map((at) => {
      const activePartitions = partitions.filter((fault) => fault.at <= at && at < endOf(fault, plan))
      return { at, links: new Set(activePartitions.flatMap(({ links }) => links)) }
    })
}

/**
 * Splits the members into the sides of a partition, smallest first. Two members are on the same side if they can reach
 * each other, directly or through other members. `cutLinks` has the form of `Cuts.links`.
 */
export function sides(nodes: readonly NodeId[], cutLinks: ReadonlySet<string>): readonly (readonly NodeId[])[] {
  const unassigned = new Set(nodes)
  const groups: NodeId[][] = []

  for (const first of nodes) {
    if (!unassigned.has(first)) continue

    // Grow a side from this member, breadth first: the loop over `group` also visits the members that it appends.
    unassigned.delete(first)
    const group = [first]
    for (const reached of group) {
      for (const other of unassigned) {
        if (isCut(cutLinks, reached, other)) continue

        unassigned.delete(other)
        group.push(other)
      }
    }
    groups.push(group.toSorted())
  }

  return groups.toSorted((a, b) => a.length - b.length)
}

/** Whether the link between two members is cut in at least one direction. */
export function isCut(links: ReadonlySet<string>, one: NodeId, other: NodeId): boolean {
  return links.has(`${one}>${other}`) || links.has(`${other}>${one}`)
}

/** Whether this member and those that it reaches directly are at most half of all members. */
export function isInMinority(nodes: readonly NodeId[], links: ReadonlySet<string>, id: NodeId): boolean {
  if (links.size === 0) return false

  const reachable = nodes.filter((other) => other === id || !isCut(links, id, other))
  return 2 * reachable.length <= nodes.length
}
