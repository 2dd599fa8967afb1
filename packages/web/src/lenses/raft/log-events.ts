import type { NodeId } from 'synod/internal/core'
import type { Event, Past } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import { isMembershipText } from '../parts/store-text.ts'
import { noOp } from './labels.ts'
import type { RaftLook } from './look.ts'

// Narrates the changes of a Raft member's log in the playground, by comparing its visible state (its look) with the
// previous one. A look's `cells` are the last entries of the log, and `firstCell` counts the entries before them. A cell
// has the entry's `text`, its term (`note`), and whether it is committed (`isFirm`).
//
// In a `phrase` template, an array such as `${[id]}` is shown as highlighted member names. `past.isNew(name)` returns
// true only once in a run for each name. Section numbers refer to the Raft paper.

/** Reports that a snapshot has replaced a member's entries up to the index `compacted`, unless it only restarted. */
export function snapshotEvents(id: NodeId, { compacted }: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  if (compacted <= before.compacted || past.wasDown) return []

  // A snapshot that covers entries which the member never had must have come from the leader.
  const isBeyondOwnLog = compacted > before.firstCell + before.cells.length
  const event = isBeyondOwnLog
    ? {
        phrase: phrase`${[id]} installs a snapshot up to index ${compacted}`,
        why: phrase`The leader had already discarded entries that it was missing (§7).`,
      }
    : {
        phrase: phrase`${[id]} discards its log up to index ${compacted}`,
        why: phrase`A snapshot holds the result of these entries (§7).`,
      }
  return [{ ...event, tone: 'calm' }]
}

/** Reports changed voters, dropped entries and committed entries. */
export function logEvents(id: NodeId, now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  return [...voterEvents(now, before, past), ...dropEvents(id, now, before), ...commitEvents(now, before, past)]
}

/** Reports a change of the voters, when the first member sees it committed. The initial voters are not a change. */
function voterEvents(now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const hasChanged = before.voters.length > 0 && now.voters.join(' ') !== before.voters.join(' ')
  if (!hasChanged || !past.isNew(`members ${now.voters.join(' ')}`)) return []

  return [
    {
      phrase: phrase`The members are now ${now.voters}`,
      why: phrase`Elections and commits now need a majority of these members.`,
      tone: 'leads',
      isKeyEvent: true,
    },
  ]
}

/** Reports the entries, other than no-ops, that a member had before and has removed from its log. */
function dropEvents(id: NodeId, now: RaftLook, before: RaftLook): readonly Event[] {
  const events: Event[] = []

  for (const [i, oldCell] of before.cells.entries()) {
    if (oldCell === undefined || oldCell.text === noOp) continue

    // An entry that now lies before the first cell has only moved out of view.
    const positionNow = before.firstCell + i - now.firstCell
    if (positionNow < 0) continue

    const newCell = now.cells[positionNow]
    const isKept = newCell?.text === oldCell.text && newCell.note === oldCell.note
    if (isKept) continue

    events.push({
      phrase: phrase`${[id]} drops ${oldCell.text} from its log`,
      why: phrase`It was never committed, and the leader has another entry in its place (§5.3). If a client still waits for it, ${[id]} passes it on to the leader.`,
      tone: 'broken',
      isKeyEvent: true,
    })
  }

  return events
}

/** Reports the entries that this member is the first to see committed. */
function commitEvents(now: RaftLook, before: RaftLook, past: Past): readonly Event[] {
  const events: Event[] = []

  for (const [i, cell] of now.cells.entries()) {
    const index = now.firstCell + i + 1
    const isNewlyCommitted = cell?.isFirm === true && index > before.commitIndex
    if (!isNewlyCommitted || !past.isNew(`entry ${index}`)) continue

    // No-ops are routine, and membership changes have their own event.
    if (cell.text === noOp || isMembershipText(cell.text)) continue

    events.push({
      phrase: phrase`${cell.text} is committed`,
      why: phrase`A majority has it on disk, so every later leader has it too (§5.4).`,
      tone: 'leads',
    })
  }

  return events
}
