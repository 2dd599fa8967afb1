// Answers questions about the faults in a simulator plan: who is down, frozen or cut off at a given time. It also turns
// the faults into the sentences that the page lists under "What happened" (the story).
//
// A fault begins at the simulated time `at`, and lasts `for` milliseconds. A plan's `errands` are its admin operations,
// such as adding a member. In a phrase template, an array such as `${[node]}` marks the names of members.

import type { NodeId } from 'synod/internal/core'
import { faultText, type Fault, type Plan, type Violation } from 'synod/internal/simulator'
import type { Event } from './lens.ts'
import { marked, phrase, sentence, type Phrase } from './phrase.ts'
import { timeOf } from './sorted.ts'

/** An entry of the story. */
export type TimedEvent = Event & { readonly at: number }

/** The links that are cut from this moment on. */
export interface Cuts {
  readonly at: number
  /** `a>b` means that messages from a do not reach b. */
  readonly links: ReadonlySet<string>
}

type Partition = Extract<Fault, { readonly type: 'partition' }>

/**
 * When the simulator ends all faults. A plan's `patience` is how long the run then waits for the cluster to recover. If
 * it is 0, as in a saved run, the faults are never healed.
 */
function healingTime({ duration, patience }: Plan): number {
  return patience === 0 ? Infinity : duration
}

/** When a fault ends. An instantaneous one, such as a clock jump, ends when it begins. */
function endOf(fault: Fault, plan: Plan): number {
  return 'for' in fault ? Math.min(healingTime(plan), fault.at + fault.for) : fault.at
}

/** Whether a fault is active at that time. */
export function holds(fault: Fault, at: number): boolean {
  return 'for' in fault && fault.at <= at && at < fault.at + fault.for
}

/** Whether a fault pauses this member's process at that time. */
export function freezes(fault: Fault, id: NodeId, at: number): boolean {
  return fault.type === 'stall' && fault.node === id && holds(fault, at)
}

/** Whether a fault keeps this member down at that time. */
export function keepsDown(fault: Fault, id: NodeId, at: number): boolean {
  const affectsMember = fault.type === 'blackout' || ('node' in fault && fault.node === id)
  return affectsMember && ['crash', 'powerCut', 'wipe', 'blackout'].includes(fault.type) && holds(fault, at)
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
      const holding = partitions.filter((fault) => fault.at <= at && at < endOf(fault, plan))
      return { at, links: new Set(holding.flatMap(({ links }) => links)) }
    })
}

/** The groups of members that can reach each other, directly or indirectly, smallest first. */
export function sides(nodes: readonly NodeId[], links: ReadonlySet<string>): readonly (readonly NodeId[])[] {
  const unassigned = new Set(nodes)
  const groups: NodeId[][] = []

  for (const first of nodes) {
    if (!unassigned.delete(first)) continue

    const group = [first]
    // The loop also visits the members that it appends.
    for (const reached of group) {
      for (const other of unassigned) {
        if (isCut(links, reached, other)) continue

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

/** Whether the members that this one reaches directly, including itself, are fewer than a majority. */
export function isAlone(nodes: readonly NodeId[], links: ReadonlySet<string>, id: NodeId): boolean {
  if (links.size === 0) return false

  const reachable = nodes.filter((other) => other === id || !isCut(links, id, other))
  return 2 * reachable.length <= nodes.length
}

/**
 * Describes a plan's faults as events, in order. `needed` is the quorum size, or undefined if the protocol has no
 * quorums.
 */
export function faultStory(plan: Plan, needed: number | undefined): readonly TimedEvent[] {
  // Simultaneous events keep the plan's order, so that the student's latest action makes the headline. Partitions may
  // overlap, so `cutStory` describes all of them together, in the place of the last one.
  const lastCut = plan.faults.findLast(({ type }) => type === 'partition')
  const events = plan.faults.flatMap((fault) => {
    if (fault.type !== 'partition') return faultEvents(fault, plan)
    return fault === lastCut ? cutStory(plan, needed) : []
  })

  return events.toSorted((a, b) => timeOf(a) - timeOf(b))
}

/** One event for each change of the set of cut links. */
function cutStory(plan: Plan, needed: number | undefined): readonly TimedEvent[] {
  return cutsOf(plan).flatMap(({ at, links }, i): TimedEvent[] => {
    if (links.size === 0) {
      const isRepair = i > 0 && at < healingTime(plan)
      if (!isRepair) return []

      const whyRepaired = phrase`All members can reach each other, and catch up on what they missed.`
      return [{ at, phrase: phrase`The network is whole again`, why: whyRepaired, tone: 'calm', isKeyEvent: true }]
    }

    const [smallestSide = [], ...rest] = sides(machinesAt(plan, at), links)
    if (rest.length === 0)
      return [{ at, phrase: phrase`Some members do not hear each other any more`, tone: 'broken', isKeyEvent: true }]

    const words =
      rest.length === 1
        ? phrase`The network is cut between ${smallestSide} and the others`
        : phrase`The network is cut into ${rest.length + 1} parts`
    // `needed` is the quorum of the initial membership, so it is not stated once an admin operation has begun.
    const quorum = plan.errands.some((errand) => errand.at <= at) ? undefined : needed
    const why =
      rest.length === 1
        ? explainCut(plan.nodes.length, smallestSide, quorum)
        : phrase`Each part keeps running, but cannot reach the others.`
    return [{ at, phrase: words, why, tone: 'broken', isKeyEvent: true }]
  })
}

/** Explains a cut into two sides. Without a quorum size (`needed`), neither side is said to be stopped. */
function explainCut(members: number, smallestSide: readonly NodeId[], needed = 0): Phrase {
  return smallestSide.length >= needed
    ? phrase`Both sides keep running, but cannot reach each other.`
    : phrase`Both sides keep running, but cannot reach each other. ${smallestSide} can decide nothing: ${needed} of ${members} must work together.`
}

/** The start of a fault. A crash or a freeze gets a second event if it ends during the run. */
function faultEvents(fault: Fault, plan: Plan): readonly TimedEvent[] {
  if (fault.type !== 'crash' && fault.type !== 'stall')
    return [{ at: fault.at, phrase: faultPhrase(fault, plan), tone: 'broken', isKeyEvent: true }]

  const { node, at } = fault
  const texts =
    fault.type === 'crash'
      ? {
          start: phrase`${[node]} crashes`,
          startWhy: phrase`Its memory is lost, but its disk survives. The others notice only that it is silent.`,
          end: phrase`${[node]} starts again, and reads its disk`,
          endWhy: phrase`It recovers what it had written, and learns the rest from the others.`,
        }
      : {
          start: phrase`${[node]} freezes`,
          startWhy: phrase`Its process is paused, as in a long garbage collection. It does not notice that time passes.`,
          end: phrase`${[node]} resumes with its old state`,
          endWhy: phrase`It now receives the messages that arrived in the meantime.`,
        }

  const end = endOf(fault, plan)
  const first: TimedEvent = { at, phrase: texts.start, why: texts.startWhy, tone: 'broken', isKeyEvent: true }
  if (end >= healingTime(plan)) return [first]

  return [first, { at: end, phrase: texts.end, why: texts.endWhy, tone: 'calm', isKeyEvent: true }]
}

/** Describes the faults that lessons use in simpler words than the simulator does. */
function faultPhrase(fault: Fault, { nodes }: Plan): Phrase {
  const links = fault.type === 'latency' ? fault.links.map((link) => link.split('>')) : []
  const senders = [...new Set(links.map(([from = '']) => from))]
  if (senders.length === 1) return phrase`Messages from ${senders} to ${links.map(([, to = '']) => to)} are slow`

  if (fault.type === 'jump') return phrase`${[fault.node]}’s clock jumps ahead`
  return phrase`${sentence(faultText(fault, nodes))}`
}

/**
 * Describes a violated invariant in general terms, for a protocol whose lens has no better description. The checker's
 * message is the headline, unless it quotes raw data such as a checksum, a long number or JSON.
 */
export function violationEvent({ invariant, message }: Violation, members: readonly NodeId[]): Event {
  const quotesRawData = /checksum|\d{7}|\{"/.test(message)
  const words = quotesRawData
    ? { phrase: phrase`The invariant “${invariant}” is violated`, why: marked(message, members) }
    : {
        phrase: marked(message, members),
        why: phrase`This violates the invariant “${invariant}”. Step back to see how it happened.`,
      }
  return { ...words, tone: 'broken', isKeyEvent: true }
}

/** Describes an exception from a member's code, in a run that has continued after a violated invariant. */
export function assertionEvent(error: unknown): Event {
  const claim = error instanceof Error ? error.message : String(error)
  return { phrase: phrase`The run ends, because a member’s own check fails: “${claim}”`, tone: 'broken' }
}

/** Describes the admin operations as events. `describe` supplies the protocol's text for each. */
export function administratorStory(plan: Plan, describe: (operation: unknown) => string): readonly TimedEvent[] {
  return plan.errands.map(({ at, operation }) => ({
    at,
    phrase: phrase`An administrator’s request: ${describe(operation)}`,
    tone: 'calm',
    isKeyEvent: true,
  }))
}

/** Describes an admin operation that a member has rejected, or whose outcome is unknown. */
export function refusalEvent(id: NodeId, how: 'rejected' | 'unknown'): Event {
  const verb = how === 'rejected' ? 'rejects' : 'cannot confirm'
  return { phrase: phrase`${[id]} ${verb} the administrator’s request`, tone: 'broken' }
}
