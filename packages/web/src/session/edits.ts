// A plan is the script of a simulated run. It lists the faults, the clients' requests (`operations`) and the admin
// operations (`errands`). Each has a start time `at`, and a fault lasts `for` milliseconds.
//
// The functions here return a copy of a plan with one change, and the student's moves in the playground are built from
// them. Each is named for its result: `crashed(plan, id, at)` is the plan in which that member crashes at that time. A
// fault that the student starts lasts until the student ends it.

import { present, type NodeId } from 'synod/internal/core'
import { bottlenecksAmong, type AdminOperation, type Fault, type Plan } from 'synod/internal/simulator'
import { cutsOf, freezes, isActive, isFrozen, keepsDown, machinesAt, sides } from '../recording/faults.ts'
import { latest } from '../recording/sorted.ts'

/** How long an edited run lasts at most, in milliseconds. A fault that should never end gets this duration too. */
export const longest = 600_000

/** Drops everything that starts after `at`. Faults that are active at that time last until the end. */
export function until(plan: Plan, at: number): Plan {
  const faults = plan.faults
    .filter((fault) => fault.at <= at)
    .map((fault) => (isActive(fault, at) ? withDuration(fault, longest) : fault))
  const operations = plan.operations.filter((operation) => operation.at <= at)
  const errands = plan.errands.filter((errand) => errand.at <= at)

  // Strikes are faults that wait for a trigger, and bottlenecks slow down links or disks. Both fields are optional, and
  // must stay absent if the plan lacks them. So each is wrapped in an object that is spread into the result.
  const strikesField = plan.strikes && { strikes: plan.strikes.filter((strike) => strike.at <= at) }
  // A machine that was to be added after `at` will now never exist, so no bottleneck may name it.
  const machines = machinesAt(plan, at)
  const bottlenecksField = plan.bottlenecks && { bottlenecks: bottlenecksAmong(plan.bottlenecks, machines) }

  // At the end of a run, the simulator normally heals all faults and waits for recovery. `patience: 0` turns that off.
  return { ...plan, ...bottlenecksField, ...strikesField, faults, operations, errands, duration: longest, patience: 0 }
}

/** Crashes a member that is up, or restarts one that is down. Either also ends a freeze of that member. */
export function crashed(plan: Plan, id: NodeId, at: number): Plan {
  // `frozen` toggles too, so here it resumes the member.
  const unfrozen = isFrozen(plan, id, at) ? frozen(plan, id, at) : plan
  return toggled(unfrozen, (fault) => keepsDown(fault, id, at), { type: 'crash', node: id, at, for: longest })
}

/** Pauses a member's process, or resumes it if it is paused. */
export function frozen(plan: Plan, id: NodeId, at: number): Plan {
  return toggled(plan, (fault) => freezes(fault, id, at), { type: 'stall', node: id, at, for: longest })
}

/** Starts `newFault`. If the plan already has active faults of the same kind, ends those at that time instead. */
function toggled(plan: Plan, isActiveOfSameKind: (fault: Fault) => boolean, newFault: Fault): Plan {
  const { faults } = plan
  if (!faults.some(isActiveOfSameKind)) return { ...plan, faults: [...faults, newFault] }

  return { ...plan, faults: faults.map((fault) => (isActiveOfSameKind(fault) ? endedAt(fault, newFault.at) : fault)) }
}

/** Members that can reach each other. A network without a partition has a single side. */
type Side = readonly NodeId[]

/** Returns the other members on this member's side (`peers`), and the other sides, smallest first (`others`). */
export function sidesAround(
  plan: Plan,
  id: NodeId,
  at: number,
): { readonly peers: Side; readonly others: readonly Side[] } {
  const cutLinks = latest(cutsOf(plan), at)?.links ?? new Set()
  const all = sides(machinesAt(plan, at), cutLinks)
  const ownSide = all.find((side) => side.includes(id)) ?? []
  return { peers: ownSide.filter((other) => other !== id), others: all.filter((side) => side !== ownSide) }
}

/** Moves a member to the largest other side of a partition. If there is no partition, isolates the member. */
export function cut(plan: Plan, id: NodeId, at: number): Plan {
  const { peers, others } = sidesAround(plan, id, at)
  const smallerSides = others.slice(0, -1)
  const largestSide = others.at(-1) ?? []
  return partitioned(plan, [peers, ...smallerSides, [...largestSide, id]], at)
}

/** Gives a member a side of its own. */
export function isolated(plan: Plan, id: NodeId, at: number): Plan {
  const { peers, others } = sidesAround(plan, id, at)
  return partitioned(plan, [peers, ...others, [id]], at)
}

/** Ends the current partition, and cuts every link between the given groups. A group may be empty. */
function partitioned(plan: Plan, groups: readonly Side[], at: number): Plan {
  const faults = plan.faults.map((fault) =>
    fault.type === 'partition' && isActive(fault, at) ? endedAt(fault, at) : fault,
  )

  const links = groups.flatMap((side) => {
    const outsiders = groups.filter((other) => other !== side).flat()
    return side.flatMap((from) => outsiders.map((to) => `${from}>${to}`))
  })
  // If all members are in one group, the network is whole again.
  if (links.length === 0) return { ...plan, faults }

  // The shape only names the kind of partition. The links decide what is cut.
  const shape = groups.some((side) => side.length === 1) ? 'isolated' : 'halves'
  return { ...plan, faults: [...faults, { type: 'partition', shape, at, for: longest, links }] }
}

/** Sends a client's request to a member. Each request has its own client, so that none waits for another. */
export function requested(plan: Plan, id: NodeId, at: number, operation: unknown): Plan {
  const client = `client ${plan.operations.length + 1}`
  return { ...plan, operations: [...plan.operations, { at, client, node: id, operation }] }
}

/** The name for a new machine. Undefined if the pictures have no space for another. */
export function unusedName(plan: Plan, at: number): NodeId | undefined {
  const names = ['a', 'b', 'c', 'd', 'e', 'f', 'g']
  const used = machinesAt(plan, at)
  return used.length < names.length ? names.find((name) => !used.includes(name)) : undefined
}

/**
 * A machine that is added during a partition must start inside that partition, but its links can be cut only once they
 * exist. So three things happen, this many milliseconds apart: the request creates the machine, the partition is
 * extended to it, and the machine starts.
 */
const linkSetupMs = 0.05

/** Asks a member to add a voter. The new machine starts on that member's side of a partition. */
export function added(plan: Plan, asked: NodeId, at: number): Plan {
  const id = present(unusedName(plan, at), 'a name is unused')
  const newcomers = [{ id, after: 2 * linkSetupMs }]
  const grown = withAdminOperation(plan, {
    at,
    nodes: [asked],
    type: 'addVoter',
    newcomers,
    operation: { type: 'addVoter', id },
  })

  const { peers, others } = sidesAround(plan, asked, at)
  const isPartitioned = others.length > 0
  return isPartitioned ? partitioned(grown, [[...peers, asked, id], ...others], at + linkSetupMs) : grown
}

/** Asks the first of `nodes` that is up to remove a member. */
export function removed(plan: Plan, id: NodeId, at: number, nodes: readonly NodeId[]): Plan {
  return withAdminOperation(plan, { at, nodes, type: 'remove', newcomers: [], operation: { type: 'remove', of: [id] } })
}

export function withFault(plan: Plan, fault: Fault): Plan {
  return { ...plan, faults: [...plan.faults, fault] }
}

function withAdminOperation(plan: Plan, operation: AdminOperation): Plan {
  return { ...plan, errands: [...plan.errands, operation] }
}

function endedAt(fault: Fault, at: number): Fault {
  return withDuration(fault, at - fault.at)
}

/** An instantaneous fault, such as a clock jump, has no duration, and is returned unchanged. */
function withDuration(fault: Fault, duration: number): Fault {
  return 'for' in fault ? { ...fault, for: duration } : fault
}
