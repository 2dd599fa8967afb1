import type { NodeId } from 'synod/internal/core'
import { bottlenecksAmong, type Fault, type Plan } from 'synod/internal/simulator'
import { cutsOf, freezes, holds, isFrozen, sides } from '../recording/faults.ts'
import { latest } from '../recording/sorted.ts'

/** Returns the operation for the student's `count`th write. */
type Write = (count: number) => unknown

/** The duration of an edited run, unless a violation ends it. */
export const longest = 600_000

/** Drops everything that starts after `at`. Faults that are active at that time last until the end. */
export function until(plan: Plan, at: number): Plan {
  const faults = plan.faults
    .filter((fault) => fault.at <= at)
    .map((fault) => (holds(fault, at) ? lasting(fault, longest) : fault))
  const operations = plan.operations.filter((operation) => operation.at <= at)
  const errands = plan.errands.filter((errand) => errand.at <= at)
  const nodes = [...plan.nodes, ...errands.flatMap(({ newcomers }) => newcomers.map(({ id }) => id))]
  const slow = plan.bottlenecks && { bottlenecks: bottlenecksAmong(plan.bottlenecks, nodes) }
  return { ...plan, ...slow, faults, operations, errands, duration: longest, patience: 0 }
}

/** Crashes a member, or restarts it. */
export function crashed(plan: Plan, id: NodeId, at: number): Plan {
  const isDown = (fault: Fault): boolean => {
    const hits = fault.type === 'blackout' || ('node' in fault && fault.node === id)
    return hits && ['crash', 'powerCut', 'wipe', 'blackout'].includes(fault.type) && holds(fault, at)
  }
  // A restart also ends a freeze.
  const running = isFrozen(plan, id, at) ? frozen(plan, id, at) : plan
  return toggled(running, isDown, { type: 'crash', node: id, at, for: longest })
}

/** Pauses a member's process, or resumes it. */
export function frozen(plan: Plan, id: NodeId, at: number): Plan {
  return toggled(plan, (fault) => freezes(fault, id, at), { type: 'stall', node: id, at, for: longest })
}

/** Ends the matching faults that are active. If there are none, starts `fault`. */
function toggled(plan: Plan, isHolding: (fault: Fault) => boolean, fault: Fault & { readonly at: number }): Plan {
  const { faults } = plan
  if (!faults.some(isHolding)) return { ...plan, faults: [...faults, fault] }
  return { ...plan, faults: faults.map((each) => (isHolding(each) ? ended(each, fault.at) : each)) }
}

/** Moves a member to the other side of a partition. If there is no partition, isolates the member. */
export function cut(plan: Plan, id: NodeId, at: number): Plan {
  const { nodes } = plan
  const own = sides(nodes, latest(cutsOf(plan), at)?.links ?? new Set()).find((side) => side.includes(id)) ?? []
  const here = own.filter((other) => other !== id)
  const there = nodes.filter((other) => !here.includes(other))
  const faults = plan.faults.map((fault) => (fault.type === 'partition' && holds(fault, at) ? ended(fault, at) : fault))
  if (here.length === 0) return { ...plan, faults }
  const links = here.flatMap((one) => there.flatMap((other) => [`${one}>${other}`, `${other}>${one}`]))
  const shape = Math.min(here.length, there.length) === 1 ? 'isolated' : 'halves'
  return { ...plan, faults: [...faults, { type: 'partition', shape, at, for: longest, links }] }
}

/** Each write has its own client, so that none waits for another. */
export function written(plan: Plan, id: NodeId, at: number, write: Write): Plan {
  const count = plan.operations.length + 1
  const operation = { at, client: `client ${count}`, node: id, operation: write(count) }
  return { ...plan, operations: [...plan.operations, operation] }
}

function ended(fault: Fault, at: number): Fault {
  return lasting(fault, at - fault.at)
}

function lasting(fault: Fault, duration: number): Fault {
  return 'for' in fault ? { ...fault, for: duration } : fault
}
