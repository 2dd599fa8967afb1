// Fallback lenses (recording/lens.ts) for protocols and models that the playground has no description of, such as a
// user's own. They know nothing about a state or a message, and show it field by field.

import type { SceneNode } from 'synod/internal/explorer'
import type { ParticipantNode } from 'synod/internal/simulator'
import type { ExploredLens } from '../../recording/explored-lens.ts'
import type { Lens, Look } from '../../recording/lens.ts'
import type { Fields, Meaning } from '../../recording/message.ts'
import { phrase } from '../../recording/phrase.ts'
import { fieldsOf, logIn, numberIn, wordsOf, type FoundLog } from './generic-log.ts'

const table = { title: 'State', columns: undefined, firm: '', open: '', note: '' }

/** Shows the runs of a protocol that has no lens: each member's state field by field, and messages without text. */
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
    narrate: (id, now, before) =>
      now.words === (before?.words ?? '')
        ? []
        : [{ phrase: phrase`${[id]} ${now.words}`, tone: 'leads', isKeyEvent: true }],
    describe,
    write: undefined,
  }
}

/** Shows a model that has no lens: each member's state, field by field. */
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
      read: () => ({ kind: 'other', text: '' }),
      narrate: () => [],
      describe: () => '',
      write: undefined,
    },
    isPlain: true,
    say: genericMeaning,
  }
}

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
 * The visible state for any value: its fields as text, with `words` as the status. If it has a log, then its role and
 * term are read too, from fields that are named as in Raft.
 */
function stateLook(state: unknown, words: string): StateLook {
  const fields = fieldTexts(state)
  const look: Look = { role: 'follows', words, number: '', cells: [], firstCell: 0, fields }
  const log = logIn(state)
  if (log === undefined) return look

  const role = String(fields['role'] ?? '').toLowerCase()
  const term = numberIn(state, /^(currentTerm|term)$/)
  const entries = [...log.entries].map(([index, { text }]) => `${index}: ${text}`)
  const activeRole = role === 'candidate' ? 'asks' : 'follows'
  return {
    ...look,
    role: role === 'leader' ? 'leads' : activeRole,
    words: role,
    number: term === undefined ? '' : `term ${term}`,
    fields: { ...fields, [log.field]: entries.join(', ') },
    log,
  }
}

/** Each field as text. `false` is kept, because `textOf` would leave it blank. */
function fieldTexts(value: unknown): Fields {
  return Object.fromEntries(fieldsOf(value).map(([name, field]) => [name, field === false ? field : textOf(field)]))
}

/** Formats `{ type: 'put', request: 1, value: 'A' }` as `put A (request 1)`. */
function messageText(message: unknown): string {
  const fields = fieldsOf(message)
  const { type, term, entries } = Object.fromEntries(fields)

  // A log's messages have too many numbers to list without their names. The inspector shows them all.
  if (typeof type === 'string' && (typeof term === 'number' || Array.isArray(entries))) {
    const count = Array.isArray(entries) ? entries.length : 0
    const parts = [type]
    if (typeof term === 'number') parts.push(`term ${term}`)
    if (count > 0) parts.push(count === 1 ? '1 entry' : `${count} entries`)
    for (const [name, value] of fields) if (value === false) parts.push(`${name}: no`)
    return parts.join(', ')
  }

  const isRequestNumber = ([name, value]: (typeof fields)[number]): boolean =>
    name === 'request' && typeof value === 'number'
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
  if ('id' in value && 'operation' in value) return `${wordsOf(value).join(' ')} (request ${textOf(value.id)})`

  return fieldsOf(value)
    .map(([name, field]) => [name, textOf(field)])
    .filter(([, text]) => text !== '')
    .map((pair) => pair.join(': '))
    .join(', ')
}
