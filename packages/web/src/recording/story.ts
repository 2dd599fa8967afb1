import type { NodeId } from 'synod/internal/core'
import { faultText, type Fault, type Plan, type Violation } from 'synod/internal/simulator'
import { cutsOf, endOf, healingTime, machinesAt, sides, type Cuts } from './faults.ts'
import type { Event } from './lens.ts'
import { marked, phrase, sentence, type Phrase } from './phrase.ts'
import { timeOf } from './sorted.ts'

// The story is the list of events that the playground shows under "What happened". This file writes the events that are
// the same for all protocols: violated invariants, faults and admin operations. It takes the last two from the run's
// script, its `plan`, which calls an admin operation an `errand`.
//
// The simulator ends all remaining faults at the `healingTime`. The story does not mention those endings.
//
// An event has a headline (`phrase`) and an explanation (`why`). Both are written with the template tag `phrase`,
// which shows an array, such as `${[node]}`, as a list of highlighted member names.

/** An event of the story. */
export type TimedEvent = Event & { readonly at: number }

/** Describes a plan's faults as events, in order of time. `quorumSize` is undefined if the protocol has no quorums. */
export function faultStory(plan: Plan, quorumSize: number | undefined): readonly TimedEvent[] {
  // Partitions may overlap, so `partitionStory` describes all of them at once. Its events are inserted at the last
  // partition, because events at the same time keep the plan's order. If the student has just added that partition to
  // the plan, its event thus comes last, and the page shows it as the headline.
  const lastPartition = plan.faults.findLast(({ type }) => type === 'partition')
  const events = plan.faults.flatMap((fault) => {
    if (fault.type !== 'partition') return faultEvents(fault, plan)
    return fault === lastPartition ? partitionStory(plan, quorumSize) : []
  })

  return events.toSorted((a, b) => timeOf(a) - timeOf(b))
}

/** One event for each change of the set of cut links. `cutsOf` lists that set at time 0, and after each change. */
function partitionStory(plan: Plan, quorumSize: number | undefined): readonly TimedEvent[] {
  return cutsOf(plan).flatMap((cuts, i): TimedEvent[] => {
    if (cuts.links.size > 0) return [cutEvent(cuts, plan, quorumSize)]

    // No link is cut. That is not news at the start of the run, nor when the simulator ends all faults.
    const isRepair = i > 0 && cuts.at < healingTime(plan)
    return isRepair ? [repairEvent(cuts.at)] : []
  })
}

function repairEvent(at: number): TimedEvent {
  const why = phrase`All members can reach each other, and catch up on what they missed.`
  return { at, phrase: phrase`The network is whole again`, why, tone: 'calm', isKeyEvent: true }
}

/** Describes the network while some of its links are cut. The wording depends on the number of sides. */
function cutEvent({ at, links }: Cuts, plan: Plan, quorumSize: number | undefined): TimedEvent {
  // `tone` chooses the event's color, and a key event gets a mark on the time slider.
  const style = { tone: 'broken', isKeyEvent: true } as const
  // A side is a group of members that can reach each other, directly or through other members.
  const [smallestSide = [], ...otherSides] = sides(machinesAt(plan, at), links)

  // All members still reach each other, but some only indirectly.
  if (otherSides.length === 0) return { at, phrase: phrase`Some members do not hear each other any more`, ...style }

  if (otherSides.length > 1)
    return {
      at,
      phrase: phrase`The network is cut into ${otherSides.length + 1} parts`,
      why: phrase`Each part keeps running, but cannot reach the others.`,
      ...style,
    }

  // The quorum size was computed for the initial members. It may be wrong once an admin operation has begun.
  const mayHaveNewMembership = plan.errands.some((errand) => errand.at <= at)
  const why = explainTwoSides(plan.nodes.length, smallestSide, mayHaveNewMembership ? undefined : quorumSize)
  return { at, phrase: phrase`The network is cut between ${smallestSide} and the others`, why, ...style }
}

/** Explains a cut into two sides, and points out if the smaller side is known to be less than a quorum. */
function explainTwoSides(memberCount: number, smallerSide: readonly NodeId[], quorumSize: number | undefined): Phrase {
  if (quorumSize === undefined || smallerSide.length >= quorumSize)
    return phrase`Both sides keep running, but cannot reach each other.`

  return phrase`Both sides keep running, but cannot reach each other. ${smallerSide} can decide nothing: ${quorumSize} of ${memberCount} must work together.`
}

/** Describes the start of a fault. A crash or a freeze (`stall`) gets a second event if it ends during the run. */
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
  const startEvent: TimedEvent = { at, phrase: texts.start, why: texts.startWhy, tone: 'broken', isKeyEvent: true }
  if (end >= healingTime(plan)) return [startEvent]

  return [startEvent, { at: end, phrase: texts.end, why: texts.endWhy, tone: 'calm', isKeyEvent: true }]
}

/** The simulator's description of a fault, except for two faults that lessons use, which get simpler words. */
function faultPhrase(fault: Fault, { nodes }: Plan): Phrase {
  if (fault.type === 'jump') return phrase`${[fault.node]}’s clock jumps ahead`

  if (fault.type === 'latency') {
    // The link from a to b is written as `a>b`.
    const linkEnds = fault.links.map((link) => link.split('>'))
    const senders = [...new Set(linkEnds.map(([from = '']) => from))]
    const receivers = linkEnds.map(([, to = '']) => to)
    if (senders.length === 1) return phrase`Messages from ${senders} to ${receivers} are slow`
  }

  return phrase`${sentence(faultText(fault, nodes))}`
}

/**
 * Describes a violated invariant in general terms, for a protocol that has no better description. The violation's
 * message is the headline. If the message quotes raw data, such as a checksum, a long number or JSON, it is hard to
 * read, and becomes the explanation instead. `marked` highlights a member's name at the start of the message.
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
