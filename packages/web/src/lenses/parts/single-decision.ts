import type { NodeId } from 'synod/internal/core'
import type { Cell, Event, Past } from '../../recording/lens.ts'
import { phrase, type Phrase } from '../../recording/phrase.ts'

// Helpers with which the playground shows the protocols that decide one value, such as Paxos.

/** The values that the student's proposals get, in turn. */
const colors = ['red', 'green', 'blue', 'yellow']

/** The client operation for the student's `count`th proposal. It calls the protocol's input `ask` with a color. */
export function askColor(count: number): unknown {
  return { ask: colors[(count - 1) % colors.length] }
}

/** One cell in the table of the members' states, or undefined if there is no text. `isFirm` draws it as final. */
export function cell(text: string, isFirm: boolean, note = ''): Cell | undefined {
  return text === '' ? undefined : { text, isFirm, note }
}

interface Deciding {
  /** Empty until the member has decided. */
  readonly decided: string
}

/**
 * Compares two successive states of a member, and returns an event if it has just decided. `why` explains the decision
 * to the student.
 */
export function decision(
  id: NodeId,
  now: Deciding,
  before: Deciding | undefined,
  past: Past,
  why: Phrase,
): readonly Event[] {
  if (now.decided === '' || now.decided === before?.decided) return []

  // Only the first decision of a run gets a headline. `past.isNew` returns true once for each name.
  const isKeyEvent = past.isNew('decision')
  return [{ phrase: phrase`${[id]} decides ${now.decided}`, why, tone: 'leads', isKeyEvent }]
}
