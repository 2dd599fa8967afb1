import type { NodeId } from 'synod/internal/core'
import type { Event, Past } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import { isMembershipText } from '../parts/store-text.ts'
import { noOp } from './labels.ts'
import type { MultiPaxosLook } from './look.ts'

// Narrates Multi-Paxos in the playground, by comparing a member's visible state (its look) with the previous one. In a
// `phrase` template, an array such as `${[id]}` is shown as highlighted member names. The looks are called `now` and
// `before`, and `Past` answers questions about the run so far.

/** Reports that a member has taken a new role, or that a candidate tries again with a higher ballot. */
export function roleEvents(
  id: NodeId,
  now: MultiPaxosLook,
  before: MultiPaxosLook,
  { wasDown }: Past,
): readonly Event[] {
  // `ballotName` is text such as `ballot 2.a`.
  const { protocolRole, number: ballotName } = now
  const isNewBallot = protocolRole === 'candidate' && ballotName !== before.number
  if (protocolRole === before.protocolRole && !isNewBallot) return []

  switch (protocolRole) {
    // Before it becomes a candidate, a member canvasses: it asks whether it could win.
    case 'canvasser':
      return [
        {
          phrase: phrase`${[id]} hears no leader, and asks who would promise a new ballot`,
          why: phrase`This check is not in the paper. Like Raft’s Pre-Vote, it keeps a member that was only cut off from deposing a working leader.`,
          tone: 'asks',
        },
      ]
    case 'candidate':
      return [
        {
          phrase: phrase`${[id]} prepares ${ballotName}, for all slots`,
          why: phrase`Phase 1 runs once for all future slots (Paxos Made Simple, §3).`,
          tone: 'asks',
          isKeyEvent: true,
        },
      ]
    case 'leader':
      return [
        {
          phrase: phrase`${[id]} leads with ${ballotName}`,
          why: phrase`A majority has promised. Each value now needs only phase 2, which is one round trip.`,
          tone: 'leads',
          isKeyEvent: true,
        },
      ]
    case 'follower':
      // Only a former leader steps down, and not if it has lost its role by crashing.
      if (before.protocolRole !== 'leader' || wasDown) return []
      return [
        {
          phrase: phrase`${[id]} steps down`,
          why: phrase`It has seen a higher ballot, or has not heard from a majority for an election timeout.`,
          tone: 'broken',
          isKeyEvent: true,
        },
      ]
  }
}

/** Reports each client value once, when the first member learns that it is chosen. */
export function slotEvents(now: MultiPaxosLook, before: MultiPaxosLook, past: Past): readonly Event[] {
  // `cells` are the last slots of the member's log, and `firstCell` is the number of slots before them.
  return now.cells.flatMap((cell, i): Event[] => {
    const slot = now.firstCell + i + 1
    const isChosen = cell?.isFirm === true
    // Skip the slot unless this member has just learned that it is chosen, and is the first to do so. `past.isNew`
    // returns true only once in a run for each name, so it must be called last.
    if (!isChosen || slot <= before.commitIndex || !past.isNew(`slot ${slot}`)) return []
    if (cell.text === noOp || isMembershipText(cell.text)) return []

    return [
      {
        phrase: phrase`${cell.text} is chosen for slot ${slot}`,
        why: phrase`A majority has accepted it in the same ballot.`,
        tone: 'leads',
      },
    ]
  })
}
