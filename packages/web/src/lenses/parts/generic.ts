// A lens translates a protocol for the playground: `look` turns a member's state into what the picture draws, `read`
// labels an encoded message, `narrate` describes the change from one look to the next, and `describe` labels a client's
// operation. This file has the fallbacks for protocols without a lens, such as a user's own. They know nothing about a
// state or a message, and show it field by field.
//
// In a look, `words` is the member's status text, such as "has decided", and `number` is its term as text. `role` is
// only a drawing style.

import type { SceneNode } from 'synod/internal/explorer'
import type { ParticipantNode } from 'synod/internal/simulator'
import type { ExploredLens } from '../../recording/explored-lens.ts'
import type { Lens, Look } from '../../recording/lens.ts'
import type { Fields, Meaning } from '../../recording/message.ts'
import { phrase } from '../../recording/phrase.ts'
import { fieldsOf, logIn, numberIn, wordsOf as bareValuesOf, type FoundLog } from './generic-log.ts'

/** Every lens must supply a title and a legend for a table of log entries. These lenses draw none, so it is blank. */
const table = { title: 'State', columns: undefined, firm: '', open: '', note: '' }

/** Shows a simulated run. Its messages cannot be decoded without the protocol's codec, so they get no text. */
export function genericRunLens(title: string, describe: (operation: unknown) => string = textOf): Lens<unknown> {
  return {
    title,
    picture: 'state',
    table,
    beginning: { phrase: phrase`Nothing has happened yet`, tone: 'calm' },
    look: (node) => {
      const { state, decided = [] } = node as Partial<ParticipantNode<unknown>>
      return stateLook(state, decided.length > 0 ? 'has decided' : '')
    },
    read: () => ({ kind: 'gives', text: '' }),
    // The only news is a change of the status text.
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

/** Labels a message that is a plain value. `gives` is the style for messages that carry data. */
export function genericMeaning(message: unknown): Meaning {
  return {
    kind: 'gives',
    text: typeof message === 'object' ? messageText(message) : textOf(message),
    fields: fieldTexts(message),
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

/** Each field as text. `false` is kept, because `textOf` would leave it blank. */
function fieldTexts(value: unknown): Fields {
  return Object.fromEntries(fieldsOf(value).map(([name, field]) => [name, field === false ? field : textOf(field)]))
}

/** Labels a message that is an object. */
function messageText(message: unknown): string {
  const fields = fieldsOf(message)
  const { type, term, entries } = Object.fromEntries(fields)

  const isAboutLog = typeof type === 'string' && (typeof term === 'number' || Array.isArray(entries))
  if (!isAboutLog) return valuesText(fields)

  // The messages of a replicated log have too many numbers to list without their names. So the label has only the
  // essentials, as in `append, term 2, 3 entries` or `vote, term 2, granted: no`.
  const entryCount = Array.isArray(entries) ? entries.length : 0
  const parts = [type]
  if (typeof term === 'number') parts.push(`term ${term}`)
  if (entryCount > 0) parts.push(entryCount === 1 ? '1 entry' : `${entryCount} entries`)
  for (const [name, value] of fields) if (value === false) parts.push(`${name}: no`)
  return parts.join(', ')
}

type Field = readonly [name: string, value: unknown]

/**
 * Lists a message's values, with a request number last. For example, `{ type: 'put', request: 1, value: 'A' }` becomes
 * `put A (request 1)`.
 */
function valuesText(fields: readonly Field[]): string {
  const isRequestNumber = ([name, value]: Field): boolean => name === 'request' && typeof value === 'number'
  const values = fields.filter((field) => !isRequestNumber(field)).map(([, value]) => textOf(value))
  const requestNumbers = fields.filter(isRequestNumber).map(([name, value]) => `(${name} ${String(value)})`)
  return [...values, ...requestNumbers].join(' ')
}

/** Formats a value as briefly as possible, for a narrow cell. */
function textOf(value: unknown): string {
  if (value === null || value === undefined || value === false || value === '') return ''
  if (Array.isArray(value)) return value.map(textOf).join(', ')
  if (typeof value === 'string') return value
  if (typeof value !== 'object') return JSON.stringify(value) ?? ''

  const isClientRequest = 'id' in value && 'operation' in value
  if (isClientRequest) return `${bareValuesOf(value).join(' ')} (request ${textOf(value.id)})`

  // Any other object becomes `name: value, name: value`, without its blank fields.
  return fieldsOf(value)
    .map(([name, field]) => [name, textOf(field)])
    .filter(([, text]) => text !== '')
    .map((pair) => pair.join(': '))
    .join(', ')
}
