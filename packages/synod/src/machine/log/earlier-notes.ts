/**
 * Parses the JSON form of two kinds of log operations:
 *
 * - _notes_, which are messages that members send each other through the log
 * - _inputs_, which begin every entry, and have the time and the random seed for its commands
 *
 * The JSON form belongs to cluster levels 0 and 1. earlier-encoding.ts takes the text from a dummy command.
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

/**
 * Returns the operation `nothing` for a text that is malformed or has an unknown type, as a Byzantine member may write.
 */
export function parseNote(text: string): JsonOperation {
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
    case 'content':
      return true
    default:
      return false
  }
}

function areIntegers(value: unknown): boolean {
  return Array.isArray(value) && value.every((item) => Number.isSafeInteger(item))
}
