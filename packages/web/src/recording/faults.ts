import type { NodeId } from 'synod/internal/core'
import { faultText, type Fault, type Plan, type Violation } from 'synod/internal/simulator'
import type { Event } from './lens.ts'
import { marked, phrase, sentence, type Phrase } from './phrase.ts'
import { timeOf } from './sorted.ts'

export type TimedEvent = Event & { readonly at: number }

/** The links that are cut from this moment on. */
export interface Cuts {
  readonly at: number
  /** `a>b` means that messages from a do not reach b. */
  readonly links: ReadonlySet<string>
}

type Partition = Extract<Fault, { readonly type: 'partition' }>

/** When the simulator ends all faults. A run that does not wait for recovery, such as a saved one, ends with them. */
function healingTime({ duration, patience }: Plan): number {
  return patience === 0 ? Infinity : duration
}

function endOf(fault: Fault, plan: Plan): number {
  return 'for' in fault ? Math.min(healingTime(plan), fault.at + fault.for) : fault.at
}

export function holds(fault: Fault, at: number): boolean {
  return 'for' in fault && fault.at <= at && at < fault.at + fault.for
}

/** Whether a fault pauses this member's process at that time. */
export function freezes(fault: Fault, id: NodeId, at: number): boolean {
  return fault.type === 'stall' && fault.node === id && holds(fault, at)
}

/** Whether a fault keeps this member down at that time. */
export function keepsDown(fault: Fault, id: NodeId, at: number): boolean {
  const hits = fault.type === 'blackout' || ('node' in fault && fault.node === id)
  return hits && ['crash', 'powerCut', 'wipe', 'blackout'].includes(fault.type) && holds(fault, at)
}

export function isFrozen(plan: Plan | undefined, id: NodeId, at: number): boolean {
  return plan?.faults.some((fault) => freezes(fault, id, at)) === true
}

/** The initial members, and the machines that were added up to this time. */
export function machinesAt({ nodes, errands }: Plan, at: number): readonly NodeId[] {
  const added = errands.filter((errand) => errand.at <= at).flatMap(({ newcomers }) => newcomers.map(({ id }) => id))
  return [...new Set([...nodes, ...added])]
}

/** All cuts of a plan, by time. */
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
  const left = new Set(nodes)
  const groups: NodeId[][] = []
  for (const first of nodes) {
    if (!left.delete(first)) continue
    const group = [first]
    for (const one of group)
      for (const other of left) if (!isCut(links, one, other) && left.delete(other)) group.push(other)
    groups.push(group.toSorted())
  }
  return groups.toSorted((a, b) => a.length - b.length)
}

export function isCut(links: ReadonlySet<string>, one: NodeId, other: NodeId): boolean {
  return links.has(`${one}>${other}`) || links.has(`${other}>${one}`)
}

/** Whether a member is cut off from a majority. */
export function isAlone(nodes: readonly NodeId[], links: ReadonlySet<string>, id: NodeId): boolean {
  return links.size > 0 && 2 * nodes.filter((other) => other === id || !isCut(links, id, other)).length <= nodes.length
}

/**
 * Describes a plan's faults as events, in order. `needed` is the quorum size, or undefined if the protocol has no
 * quorums.
 */
export function faultStory(plan: Plan, needed: number | undefined): readonly TimedEvent[] {
  // Simultaneous events keep the plan's order, so that the student's latest action makes the headline.
  const lastCut = plan.faults.findLast(({ type }) => type === 'partition')
  const events = plan.faults.flatMap((fault) => {
    if (fault.type !== 'partition') return faultEvents(fault, plan)
    return fault === lastCut ? cutStory(plan, needed) : []
  })
  return events.toSorted((a, b) => timeOf(a) - timeOf(b))
}

function cutStory(plan: Plan, needed: number | undefined): readonly TimedEvent[] {
  return cutsOf(plan).flatMap(({ at, links }, i): TimedEvent[] => {
    if (links.size === 0)
      return i === 0 || at >= healingTime(plan)
        ? []
        : [
            {
              at,
              phrase: phrase`The network is whole again`,
              why: phrase`All members can reach each other, and catch up on what they missed.`,
              tone: 'calm',
              isKeyEvent: true,
            },
          ]
    const [few = [], ...rest] = sides(machinesAt(plan, at), links)
    if (rest.length === 0)
      return [{ at, phrase: phrase`Some members do not hear each other any more`, tone: 'broken', isKeyEvent: true }]
    const words =
      rest.length === 1
        ? phrase`The network is cut between ${few} and the others`
        : phrase`The network is cut into ${rest.length + 1} parts`
    // `needed` holds only for the initial membership.
    const quorum = plan.errands.some((errand) => errand.at <= at) ? undefined : needed
    const why =
      rest.length === 1
        ? cutWhy(plan.nodes.length, few, quorum)
        : phrase`Each part keeps running, but cannot reach the others.`
    return [{ at, phrase: words, why, tone: 'broken', isKeyEvent: true }]
  })
}

function cutWhy(members: number, few: readonly NodeId[], needed = 0): Phrase {
  return few.length >= needed
    ? phrase`Both sides keep running, but cannot reach each other.`
    : phrase`Both sides keep running, but cannot reach each other. ${few} can decide nothing: ${needed} of ${members} must work together.`
}

function faultEvents(fault: Fault, plan: Plan): readonly TimedEvent[] {
  if (fault.type !== 'crash' && fault.type !== 'stall')
    return [{ at: fault.at, phrase: inWords(fault, plan), tone: 'broken', isKeyEvent: true }]
  const { node, at } = fault
  const [begins, why, ends, whyThen] =
    fault.type === 'crash'
      ? [
          phrase`${[node]} crashes`,
          phrase`Its memory is lost, but its disk survives. The others notice only that it is silent.`,
          phrase`${[node]} starts again, and reads its disk`,
          phrase`It recovers what it had written, and learns the rest from the others.`,
        ]
      : [
          phrase`${[node]} freezes`,
          phrase`Its process is paused, as in a long garbage collection. It does not notice that time passes.`,
          phrase`${[node]} resumes with its old state`,
          phrase`It now receives the messages that arrived in the meantime.`,
        ]
  const end = endOf(fault, plan)
  const first: TimedEvent = { at, phrase: begins, why, tone: 'broken', isKeyEvent: true }
  return end < healingTime(plan)
    ? [first, { at: end, phrase: ends, why: whyThen, tone: 'calm', isKeyEvent: true }]
    : [first]
}

/** Describes the faults that lessons use in simpler words than the simulator does. */
function inWords(fault: Fault, { nodes }: Plan): Phrase {
  const links = fault.type === 'latency' ? fault.links.map((link) => link.split('>')) : []
  const senders = [...new Set(links.map(([from = '']) => from))]
  if (senders.length === 1) return phrase`Messages from ${senders} to ${links.map(([, to = '']) => to)} are slow`
  if (fault.type === 'jump') return phrase`${[fault.node]}’s clock jumps ahead`
  return phrase`${sentence(faultText(fault, nodes))}`
}

/** For a violation that the lens does not describe. A message that quotes raw data is no headline. */
export function violationEvent({ invariant, message }: Violation, members: readonly NodeId[]): Event {
  const words = /checksum|\d{7}|\{"/.test(message)
    ? { phrase: phrase`The invariant “${invariant}” is violated`, why: marked(message, members) }
    : {
        phrase: marked(message, members),
        why: phrase`This violates the invariant “${invariant}”. Step back to see how it happened.`,
      }
  return { ...words, tone: 'broken', isKeyEvent: true }
}

/** For an exception in a run that has continued after its violation. */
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

export function refusalEvent(id: NodeId, how: 'rejected' | 'unknown'): Event {
  const verb = how === 'rejected' ? 'rejects' : 'cannot confirm'
  return { phrase: phrase`${[id]} ${verb} the administrator’s request`, tone: 'broken' }
}
