/**
 * Writes and parses the JSON form of two kinds of log operations:
 *
 * - _notes_, which are messages that members send each other through the log
 * - _inputs_, which begin every entry, and have the time and the random seed for its commands
 *
 * The JSON form is used at cluster levels 0 and 1, where the cluster may still have members of a release before 0.2.0.
 * earlier-encoding.ts puts the text into a dummy command.
 *
 * @module
 */
import { isInstance } from '../../core/index.ts'
import type { Note } from './notes.ts'
import type { InputsOperation } from './operations.ts'

type JsonOperation = Note | InputsOperation | { readonly type: 'nothing' }
type Fields = Readonly<Record<string, unknown>>

/** An operation without any effect, which takes the place of a text that cannot be parsed. */
const nothing: JsonOperation = { type: 'nothing' }

export function noteText(operation: JsonOperation): string {
  if (operation.type !== 'compare') return JSON.stringify(operation)

  // `compare` is the only note whose JSON form has other fields than the operation: `resetsSum` is named `reset`, and
  // `isUrgent` does not exist.
  return JSON.stringify(operation.resetsSum ? { type: 'compare', reset: true } : { type: 'compare' })
}

/** Inputs are parsed for every entry, and matching their usual form costs less than `JSON.parse`. */
const usualInputs = /^\{"type":"inputs","time":([1-9]\d{0,14}),"seed":"([\w-]*)"\}$/

/**
 * Returns the operation `nothing` for a text that is malformed or has an unknown type, as a Byzantine member may write.
 */
export function parseNote(text: string): JsonOperation {
  const match = usualInputs.exec(text)
  if (match !== null) return { type: 'inputs', time: Number(match[1]), seed: match[2] ?? '' }

  const fields = parseObject(text)
  if (fields === undefined) return nothing

  if (fields['type'] === 'compare') return { type: 'compare', resetsSum: fields['reset'] === true, isUrgent: false }
  return isValid(fields) ? (fields as JsonOperation) : nothing
}

function parseObject(text: string): Fields | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Fields) : undefined
  } catch (error) {
    if (isInstance(error, SyntaxError)) return undefined
    throw error
  }
}

/** Whether the object has a known type, and the fields of that type. */
function isValid(fields: Fields): boolean {
  switch (fields['type']) {
    case 'inputs': {
      const { time, seed } = fields
      return Number.isSafeInteger(time) && typeof seed === 'string'
    }
    case 'clock': {
      const { id, time } = fields
      return Number.isSafeInteger(id) && (time === undefined || Number.isSafeInteger(time))
    }
    case 'votes': {
      const { voters, rejected, applied } = fields
      return Number.isSafeInteger(voters) && areIntegers(rejected) && areIntegers(applied)
    }
    case 'content': {
      const { index, sum, content, extra = [] } = fields
      return areIntegers([index, sum]) && isSum(content) && Array.isArray(extra) && extra.every(isSum)
    }
    default:
      return false
  }
}

/** A checksum is null if it is unknown. */
function isSum(value: unknown): boolean {
  return value === null || Number.isSafeInteger(value)
}

function areIntegers(value: unknown): boolean {
  return Array.isArray(value) && value.every((item) => Number.isSafeInteger(item))
}
