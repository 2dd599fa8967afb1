import type { Fields, Meaning } from '../../recording/message.ts'
import { fieldsOf, wordsOf as bareValuesOf } from './generic-log.ts'

// Short texts for the states and messages of a protocol that the playground knows nothing about, such as a user's own.
// They are plain values, which are shown field by field.

/** Labels a message that is a plain value. `gives` is the style for messages that carry data. */
export function genericMeaning(message: unknown): Meaning {
  return {
    kind: 'gives',
    text: typeof message === 'object' ? messageText(message) : textOf(message),
    fields: fieldTexts(message),
  }
}

/** Each field as text. `false` is kept, because `textOf` would leave it blank. */
export function fieldTexts(value: unknown): Fields {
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

/** Like `textOf`, but never blank: a protocol may well decide `false` or `null`. */
export function wholeText(value: unknown): string {
  return textOf(value) || (JSON.stringify(value) ?? '')
}

/** Formats a value as briefly as possible, for a narrow cell. */
function textOf(value: unknown): string {
  if (value === null || value === undefined || value === false || value === '') return ''
  if (Array.isArray(value)) return value.map(nestedText).join(', ')
  if (typeof value === 'string') return value
  if (typeof value !== 'object') return JSON.stringify(value) ?? ''

  const isClientRequest = 'id' in value && 'operation' in value
  if (isClientRequest) return `${bareValuesOf(value).join(' ')} (request ${textOf(value.id)})`

  // Any other object becomes `name: value, name: value`, without its blank fields.
  return fieldsOf(value)
    .map(([name, field]) => [name, nestedText(field)])
    .filter(([, text]) => text !== '')
    .map((pair) => pair.join(': '))
    .join(', ')
}

/** Formats a value inside another one. Brackets show where a list or an object ends, as in `3: [e, a], 7: [e]`. */
function nestedText(value: unknown): string {
  const text = textOf(value)
  if (text === '' || typeof value !== 'object') return text
  return Array.isArray(value) ? `[${text}]` : `{${text}}`
}
