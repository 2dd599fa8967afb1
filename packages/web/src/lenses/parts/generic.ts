// The fallback lenses, for protocols that have none, such as a user's own. They show a state field by field.
//
// A lens translates a protocol for the playground:
//
// - `look` turns a member's state into what the picture draws, which is called a look.
// - `read` labels an encoded message, and `describe` a client's operation.
// - `narrate` writes sentences about the change from one look to the next. `beginning` is the headline before those.
// - `write` makes the operation for the Write button, and is undefined if there is none.

import type { SceneNode } from 'synod/internal/explorer'
import type { ExploredLens } from '../../recording/explored-lens.ts'
import type { Lens, Look } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import { logIn, numberIn, type FoundLog } from './generic-log.ts'
import { fieldTexts, genericMeaning, wholeText } from './generic-text.ts'

/** Every lens must supply a title and a legend for a table of log entries. These lenses draw none, so it is blank. */
const table = { title: 'State', columns: undefined, firm: '', open: '', note: '' }

/** A member's status is cut off after this many characters, so that it fits beside the member in the ring. */
const statusMax = 24

/**
 * Shows a simulated run. Its messages cannot be decoded without the protocol's codec, so they get no text. `describe`
 * labels a client's operation, and `describeDecision` an element of a member's list `decided`.
 */
export function genericRunLens(
  title: string,
  describe: (operation: unknown) => string = wholeText,
  describeDecision: (decision: unknown) => string = wholeText,
): Lens<unknown> {
  return {
    title,
    picture: 'state',
    table,
    beginning: { phrase: phrase`Nothing has happened yet`, tone: 'calm' },
    look: (node) => {
      const { state, decided = [] } = node as { readonly state?: unknown; readonly decided?: readonly unknown[] }
      const look = stateLook(state, '')
      // A log already shows its decisions, as committed entries.
      if (decided.length === 0 || look.log !== undefined) return look

      const value = describeDecision(decided.at(-1))
      const status = `decided ${value}`
      const words = status.length > statusMax ? `${status.slice(0, statusMax - 1)}…` : status
      return { ...look, words, value, fields: { 'decided value': value, ...look.fields } }
    },
    // The kind `gives` is drawn as a message that carries data.
    read: () => ({ kind: 'gives', text: '' }),
    // The only news is a change of the status text (`words`). In a phrase, `[id]` marks a member's name. `tone` is the
    // sentence's color, and a key event gets a headline.
    narrate: (id, now, before) => {
      if (now.words === (before?.words ?? '')) return []
      return [{ phrase: phrase`${[id]} ${now.words}`, tone: 'leads', isKeyEvent: true }]
    },
    describe,
    write: undefined,
  }
}

/** Shows a path that the model checker has found. */
export function genericModelLens(title: string): ExploredLens {
  return {
    lens: {
      title,
      picture: 'state',
      table,
      beginning: {
        phrase: phrase`Nothing has happened yet`,
        why: phrase`The model checker has tried every order of events. This is the shortest path to what it found.`,
        tone: 'calm',
      },
      // A model keeps no state for a Byzantine member.
      look: ({ state }: SceneNode): Look => stateLook(state, state === null ? 'lies' : ''),
      // A model has no encoded messages and no clients, and each of its steps comes with a description.
      read: () => ({ kind: 'other', text: '' }),
      narrate: () => [],
      describe: () => '',
      write: undefined,
    },
    // The lens writes no sentences, so the page makes a headline of every step.
    isPlain: true,
    // A model's messages are plain values, which this function labels.
    say: genericMeaning,
  }
}

export interface StateLook extends Look {
  readonly log?: FoundLog | undefined
}

/**
 * The look for any state: its fields as text, with the given status. If the state has a log, it is taken to be that of
 * a protocol like Raft. The look then also has the term, and the member's role replaces the status.
 */
function stateLook(state: unknown, status: string): StateLook {
  const fields = fieldTexts(state)
  // `role` is only a drawing style, and `number` is the term as text. `cells` is the member's row in the unused table.
  const look: Look = { role: 'follows', words: status, number: '', cells: [], firstCell: 0, fields }
  const log = logIn(state)
  if (log === undefined) return look

  const roleName = String(fields['role'] ?? '').toLowerCase()
  const term = numberIn(state, /^(currentTerm|term)$/)
  const entries = [...log.entries].map(([index, { text }]) => `${index}: ${text}`)
  return {
    ...look,
    role: styleOfRole(roleName),
    words: roleName,
    number: term === undefined ? '' : `term ${term}`,
    fields: { ...fields, [log.field]: entries.join(', ') },
    log,
  }
}

function styleOfRole(roleName: string): Look['role'] {
  if (roleName === 'leader') return 'leads'
  return roleName === 'candidate' ? 'asks' : 'follows'
}
