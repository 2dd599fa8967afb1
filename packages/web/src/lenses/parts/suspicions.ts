import type { NodeId } from 'synod/internal/core'
import type { DetectorMessage } from 'synod/internal/protocols/failure-detectors'
import type { Cell, Event, Look } from '../../recording/lens.ts'
import type { Meaning } from '../../recording/message.ts'
import { phrase } from '../../recording/phrase.ts'

/** The visible state of a member that has a failure detector. The picture `detectors` draws it. */
export interface SuspectingLook extends Look {
  readonly suspected: readonly NodeId[]
  /** The current timeout for each other member, in milliseconds, if the detector has such timeouts. */
  readonly timeouts?: Readonly<Record<NodeId, number>>
  /** The state of the protocol that uses the detector, by row label. Empty for a detector alone. */
  readonly consensus: Readonly<Record<string, Cell | undefined>>
}

/**
 * Labels a detector's message. Most are drawn as heartbeats. A message that names suspects is drawn in full, but only
 * the first time that it is sent on its link (`isOnce`).
 */
export function meaningOfDetector(message: DetectorMessage): Meaning {
  if (message.type !== 'suspicions' || message.suspected.length === 0) return { kind: 'beat', text: message.type }
  return { kind: 'asks', text: `I suspect ${message.suspected.join(', ')}`, isOnce: true }
}

/**
 * Reports the changes in a member's list of suspects, as sentences for the playground. In a `phrase`, an array is
 * inserted as a list of members, such as "a and b".
 */
export function suspicions(
  id: NodeId,
  suspects: readonly NodeId[],
  formerSuspects: readonly NodeId[],
): readonly Event[] {
  const added = suspects.filter((other) => !formerSuspects.includes(other))
  const removed = formerSuspects.filter((other) => !suspects.includes(other))

  const events: Event[] = []
  if (added.length > 0)
    events.push({
      phrase: phrase`${[id]} suspects ${added}`,
      why: phrase`No sign of life arrived in time. A detector cannot tell a crash from a slow link.`,
      tone: 'broken',
      isKeyEvent: true,
    })

  if (removed.length > 0)
    events.push({
      phrase: phrase`${[id]} no longer suspects ${removed}`,
      why: phrase`A suspicion is only a guess. It is withdrawn on a new sign of life, and forgotten in a restart.`,
      tone: 'calm',
      isKeyEvent: true,
    })

  return events
}
