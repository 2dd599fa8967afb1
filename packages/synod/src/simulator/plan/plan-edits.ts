import type { Milliseconds, NodeId } from '../../core/index.ts'
import { bottlenecksAmong } from './bottlenecks.ts'
import type { Fault } from './faults.ts'
import type { Plan } from './plan.ts'

// The changes to a simulator's plan that shrinking tries. None of these functions modifies its argument.
//
// A plan has four lists of timed events: the clients' `operations`, the `faults`, the `strikes` (faults that wait for a
// trigger), and the `errands` (admin operations). An admin operation may add new machines, its `newcomers`.

/** Returns the intervals between a plan's consecutive events, including the one from time 0 to the first. */
export function gapsLongestFirst(plan: Plan): { readonly from: Milliseconds; readonly length: Milliseconds }[] {
  const events = [...plan.operations, ...plan.faults, ...(plan.strikes ?? []), ...plan.errands]
  const times = [0, ...events.map(({ at }) => at).toSorted((a, b) => a - b)]
  const gaps = times.slice(1).map((at, i) => {
    const from = times[i] ?? 0
    return { from, length: at - from }
  })
  return gaps.toSorted((a, b) => b.length - a.length)
}

/** Returns the plan with its end, and all events after a certain time, moved earlier. */
export function withEventsMovedEarlier(plan: Plan, { after, by }: { after: Milliseconds; by: Milliseconds }): Plan {
  const move = <Event extends { at: Milliseconds }>(event: Event): Event =>
    event.at > after ? { ...event, at: event.at - by } : event
  return {
    ...plan,
    operations: plan.operations.map(move),
    faults: plan.faults.map(move),
    errands: plan.errands.map(move),
    ...(plan.strikes && { strikes: plan.strikes.map(move) }),
    duration: plan.duration - by,
  }
}

/** Returns the plan's lists of timed events, each with only the wanted events. */
export function selectEvents(
  plan: Plan,
  wanted: (event: { readonly at: Milliseconds }) => boolean,
): Pick<Plan, 'operations' | 'faults' | 'strikes' | 'errands'> {
  const { operations, faults, strikes, errands } = plan
  return {
    operations: operations.filter(wanted),
    faults: faults.filter(wanted),
    ...(strikes && { strikes: strikes.filter(wanted) }),
    errands: errands.filter(wanted),
  }
}

/** Rounds an event's time and duration to 100 ms. A duration never becomes 0. */
export function roundTimes(event: { at: Milliseconds; for?: Milliseconds }): { at: Milliseconds; for?: Milliseconds } {
  const coarse = (time: Milliseconds): Milliseconds => Math.round(time / 100) * 100
  return event.for === undefined
    ? { at: coarse(event.at) }
    : { at: coarse(event.at), for: Math.max(100, coarse(event.for)) }
}

/** The machines that the plan's admin operations add to the cluster. */
export function addedNodeIds({ errands }: Plan): NodeId[] {
  return errands.flatMap(({ newcomers }) => newcomers.map(({ id }) => id))
}

/**
 * If an admin operation of the plan `before` is missing from `plan`, the nodes that it would have added never exist.
 * Returns `plan` without the events of those nodes.
 */
export function withoutOrphanedNodes(plan: Plan, before: Plan): Plan {
  const stillAdded = addedNodeIds(plan)
  const orphans = addedNodeIds(before).filter((id) => !stillAdded.includes(id))
  const next = orphans.reduce(withoutNode, plan)

  // Removing a node may remove further admin operations, and so orphan more nodes.
  return addedNodeIds(next).length === stillAdded.length ? next : withoutOrphanedNodes(next, before)
}

/** Returns the plan without this node, and without everything that involves it. */
export function withoutNode(plan: Plan, removed: NodeId): Plan {
  const others = [...plan.nodes, ...addedNodeIds(plan)].filter((id) => id !== removed)
  // A link is named `from>to`.
  const touches = (link: string): boolean => link.split('>').includes(removed)

  // A fault may name one node, the nodes that a blackout spares (`except`), or links. It is dropped if it loses its
  // node or all of its links.
  const faults = plan.faults.flatMap((fault): Fault[] => {
    if ('node' in fault) return fault.node === removed ? [] : [fault]
    if ('except' in fault) return [{ ...fault, except: fault.except.filter((id) => id !== removed) }]
    if (!('links' in fault)) return [fault]
    const links = fault.links.filter((link) => !touches(link))
    return links.length === 0 ? [] : [{ ...fault, links }]
  })

  // An admin operation is dropped if it adds the node, or if no other node is left to receive it.
  const errands = plan.errands.flatMap((operation) => {
    const nodes = operation.nodes.filter((id) => id !== removed)
    const addsNode = operation.newcomers.some(({ id }) => id === removed)
    return nodes.length === 0 || addsNode ? [] : [{ ...operation, nodes }]
  })

  return {
    ...plan,
    nodes: plan.nodes.filter((id) => id !== removed),
    // The initial reading of each node's clock.
    skew: Object.fromEntries(Object.entries(plan.skew).filter(([id]) => id !== removed)),
    faults,
    // `frail` is the node whose disk a strike may damage.
    ...(plan.strikes && { strikes: plan.strikes.filter(({ frail }) => frail !== removed) }),
    operations: plan.operations.filter(({ node }) => node !== removed),
    errands,
    // The faults of single messages.
    deviations: plan.deviations.filter(({ link }) => !touches(link)),
    // The links, disks and state machines that are slower than the others.
    ...(plan.bottlenecks && { bottlenecks: bottlenecksAmong(plan.bottlenecks, others) }),
  }
}
