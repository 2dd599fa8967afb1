// Pure functions that return a simulator plan with one change at the time `at`. The student's actions (actions.ts) are
// built from them. A fault that the student starts lasts until the student ends it.
//
// Each function is named for its result: `crashed(plan, id, at)` is the plan in which that member crashes at that time.
// A plan's `errands` are its admin operations, and a fault lasts `for` milliseconds.

import { present, type NodeId } from 'synod/internal/core'
import { bottlenecksAmong, type AdminOperation, type Fault, type Plan } from 'synod/internal/simulator'
import { cutsOf, freezes, holds, isFrozen, keepsDown, machinesAt, sides } from '../recording/faults.ts'
import { latest } from '../recording/sorted.ts'

/** The duration of an edited run in milliseconds, unless a violation ends it. Also that of a fault without an end. */
export const longest = 600_000

/** Drops everything that starts after `at`. Faults that are active at that time last until the end. */
export function until(plan: Plan, at: number): Plan {
  const faults = plan.faults
    .filter((fault) => fault.at <= at)
    .map((fault) => (holds(fault, at) ? lasting(fault, longest) : fault))
  const operations = plan.operations.filter((operation) => operation.at <= at)
  const errands = plan.errands.filter((errand) => errand.at <= at)

  // These two fields are optional, and stay absent if the plan lacks them.
  const strikes = plan.strikes && { strikes: plan.strikes.filter((strike) => strike.at <= at) }
  const nodes = machinesAt(plan, at)
  const bottlenecks = plan.bottlenecks && { bottlenecks: bottlenecksAmong(plan.bottlenecks, nodes) }

  // With `patience: 0`, the simulator does not heal the faults at the end and wait for recovery.
  return { ...plan, ...bottlenecks, ...strikes, faults, operations, errands, duration: longest, patience: 0 }
}

/** Crashes a member, or restarts it. */
export function crashed(plan: Plan, id: NodeId, at: number): Plan {
  // A restart also ends a freeze.
  const running = isFrozen(plan, id, at) ? frozen(plan, id, at) : plan
  return toggled(running, (fault) => keepsDown(fault, id, at), { type: 'crash', node: id, at, for: longest })
}

/** Pauses a member's process, or resumes it. */
export function frozen(plan: Plan, id: NodeId, at: number): Plan {
  return toggled(plan, (fault) => freezes(fault, id, at), { type: 'stall', node: id, at, for: longest })
}

/** Ends the matching faults that are active. If there are none, starts `fault`. */
function toggled(plan: Plan, isActiveMatch: (fault: Fault) => boolean, fault: Fault & { readonly at: number }): Plan {
  const { faults } = plan
  if (!faults.some(isActiveMatch)) return { ...plan, faults: [...faults, fault] }
  return { ...plan, faults: faults.map((each) => (isActiveMatch(each) ? ended(each, fault.at) : each)) }
}

type Side = readonly NodeId[]

/** The other members on this member's side of the network, and the other sides, smallest first. */
export function sidesAround(
  plan: Plan,
  id: NodeId,
  at: number,
): { readonly peers: Side; readonly others: readonly Side[] } {
  const all = sides(machinesAt(plan, at), latest(cutsOf(plan), at)?.links ?? new Set())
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

/** Replaces the current partition. */
function partitioned(plan: Plan, groups: readonly Side[], at: number): Plan {
  const faults = plan.faults.map((fault) => (fault.type === 'partition' && holds(fault, at) ? ended(fault, at) : fault))

  const links = groups.flatMap((side) => {
    const beyond = groups.filter((other) => other !== side).flat()
    return side.flatMap((from) => beyond.map((to) => `${from}>${to}`))
  })
  if (links.length === 0) return { ...plan, faults }

  const shape = groups.some((side) => side.length === 1) ? 'isolated' : 'halves'
  return { ...plan, faults: [...faults, { type: 'partition', shape, at, for: longest, links }] }
}

/** Each request has its own client, so that none waits for another. */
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
 * A new machine's links can be cut only once they exist. So a partition is extended to it this many milliseconds after
 * the request, and the machine starts after twice that time.
 */
const linkSetupMs = 0.05

/** Asks a member to add a voter. The new machine starts on that member's side of a partition. */
export function added(plan: Plan, asked: NodeId, at: number): Plan {
  const id = present(unusedName(plan, at), 'a name is unused')
  const newcomers = [{ id, after: 2 * linkSetupMs }]
  const grown = administered(plan, {
    at,
    nodes: [asked],
    type: 'addVoter',
    newcomers,
    operation: { type: 'addVoter', id },
  })

  const { peers, others } = sidesAround(plan, asked, at)
  return others.length === 0 ? grown : partitioned(grown, [[...peers, asked, id], ...others], at + linkSetupMs)
}

/** Asks the first of `nodes` that is up to remove a member. */
export function removed(plan: Plan, id: NodeId, at: number, nodes: readonly NodeId[]): Plan {
  return administered(plan, { at, nodes, type: 'remove', newcomers: [], operation: { type: 'remove', of: [id] } })
}

function administered(plan: Plan, operation: AdminOperation): Plan {
  return { ...plan, errands: [...plan.errands, operation] }
}

function ended(fault: Fault, at: number): Fault {
  return lasting(fault, at - fault.at)
}

function lasting(fault: Fault, duration: number): Fault {
  return 'for' in fault ? { ...fault, for: duration } : fault
}
