import type { NodeId } from 'synod/internal/core'
import type { Cell, Event, Past } from '../../recording/lens.ts'
import { phrase, type Phrase } from '../../recording/phrase.ts'

// Helpers for the lenses of protocols that decide one value. The values that a student proposes are colors.

const colors = ['red', 'green', 'blue', 'yellow']

/** The operation for the student's `count`th proposal. */
export function askColor(count: number): unknown {
  return { ask: colors[(count - 1) % colors.length] }
}

/** An entry in the table of a member's state. A firm one is drawn as final. An empty text gives no entry. */
export function cell(text: string, isFirm: boolean, note = ''): Cell | undefined {
  return text === '' ? undefined : { text, isFirm, note }
}

interface Deciding {
  /** Empty until the member has decided. */
  readonly decided: string
}

/**
 * Reports that a member has decided, if it had not `before`. Only the first decision of a run is a key event, which is
 * marked on the timeline.
 */
export function decision(
  id: NodeId,
  now: Deciding,
  before: Deciding | undefined,
  past: Past,
  why: Phrase,
): readonly Event[] {
  if (now.decided === '' || now.decided === before?.decided) return []
  return [{ phrase: phrase`${[id]} decides ${now.decided}`, why, tone: 'leads', isKeyEvent: past.isNew('decision') }]
}
