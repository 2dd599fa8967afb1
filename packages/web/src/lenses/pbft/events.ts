import type { NodeId } from 'synod/internal/core'
import { quorumOf } from 'synod/internal/protocols/pbft'
import type { Event, Past } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import type { PbftLook } from './look.ts'

// Narrates PBFT in the playground, by comparing a replica's visible state (its look) with the previous one.
//
// In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names. `past.isNew(name)` returns
// true only once in a run for each name, so that an event is reported, or gets a headline (`isKeyEvent`), only the first
// time. Section numbers refer to Castro and Liskov's paper.

/** Only this many of the latest messages are searched for equivocation. */
const searchedMessages = 200

/** Detects equivocation: a primary that assigns one sequence number to two requests. */
export function equivocationEvents(past: Past): readonly Event[] {
  const digestByAssignment = new Map<string, string>()

  for (const { from, about, arrives = Infinity } of past.messages.slice(-searchedMessages)) {
    // Consider only the pre-prepares that have arrived. No other message has the tag `about`.
    if (about === undefined || arrives > past.now) continue

    const [view, sequence = '', digest = ''] = about.split(' ')
    const assignment = `${from} ${view} ${sequence}`
    const earlierDigest = digestByAssignment.get(assignment) ?? digest
    digestByAssignment.set(assignment, digest)
    if (earlierDigest === digest || !past.isNew(`lie ${assignment}`)) continue

    return [
      {
        phrase: phrase`${[from]} lies: it gives number ${sequence} to two requests`,
        why: phrase`A request is prepared only when a quorum has accepted it, and any two quorums share an honest replica. At most one of the two can be prepared (§4.2).`,
        tone: 'broken',
        isKeyEvent: past.isNew(`${from} lies`),
      },
    ]
  }
  return []
}

/** Reports that a replica asks for a view change, or that it is the first to enter a new view. */
export function viewEvents(id: NodeId, now: PbftLook, before: PbftLook, past: Past): readonly Event[] {
  const asksForNewView = now.isChanging && (!before.isChanging || now.view !== before.view)
  const viewText = `view ${now.view}`
  if (asksForNewView)
    return [
      {
        phrase: phrase`${[id]} gives up on the primary and asks for ${viewText}`,
        why: phrase`A request was not executed in time, or f + 1 other replicas have already asked (§4.4).`,
        tone: 'asks',
        isKeyEvent: past.isNew(`change to ${now.view}`),
      },
    ]

  const hasEnteredView = !now.isChanging && now.view !== 0 && (before.isChanging || now.view > before.view)
  if (!hasEnteredView || !past.isNew(`view ${now.view}`)) return []

  // The replicas take turns as the primary, in the order of their names.
  const primary = past.nodes.toSorted()[now.view % past.nodes.length] ?? ''
  return [
    {
      phrase: phrase`${[primary]} is the primary of ${viewText}`,
      why: phrase`A quorum has asked for this view. Every request that they report as prepared keeps its number (§4.4).`,
      tone: 'leads',
      isKeyEvent: true,
    },
  ]
}

/** Reports, once each, that a request has been numbered, prepared by this replica, and executed by it. */
export function requestEvents(id: NodeId, now: PbftLook, before: PbftLook, past: Past): readonly Event[] {
  const quorum = quorumOf({ replicas: past.nodes })
  const executedBefore = before.executed

  return now.slots.flatMap(({ sequence, accepted, prepares, executed: executedText }) => {
    const events: Event[] = []

    // `prepares` lists the replicas that support the accepted request, beginning with the primary that proposed it.
    const [primary] = prepares
    // The primary is part of a proposal's name, so the same request is reported again if a new primary proposes it.
    const proposal = `${sequence} ${primary} ${accepted?.digest}`

    // The numbering is reported for the first replica that accepts it. Only the run's first one gets a headline.
    if (accepted !== undefined && past.isNew(`number ${proposal}`))
      events.push({
        phrase: phrase`“${accepted.text}” gets number ${sequence}`,
        why: phrase`The primary has proposed it. Each backup now tells the others which request it has for this number (§4.2).`,
        tone: 'asks',
        isKeyEvent: past.isNew('number'),
      })

    // The other two stages are reported for every replica. The first execution of each number gets a headline.
    if (accepted !== undefined && prepares.length >= quorum && past.isNew(`prepared ${id} ${proposal}`))
      events.push({ phrase: phrase`${[id]} has prepared “${accepted.text}” as number ${sequence}`, tone: 'calm' })

    if (executedText !== undefined && sequence > executedBefore && past.isNew(`executed ${id} ${sequence}`))
      events.push({
        phrase: phrase`${[id]} executes “${executedText}” as number ${sequence}`,
        tone: 'leads',
        isKeyEvent: past.isNew(`executed ${sequence}`),
      })

    return events
  })
}
