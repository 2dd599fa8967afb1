/**
 * Notes are messages that members send each other through the log, such as votes. At cluster levels 0 and 1, they and
 * the inputs of an entry are JSON texts inside a dummy command. This file writes and parses those texts for
 * earlier-encoding.ts.
 *
 * @module
 */
import { isInstance } from '../../core/index.ts'
import type { InputsOperation, Note } from './operations.ts'

type JsonOperation = Note | InputsOperation | { readonly type: 'nothing' }
type Fields = Readonly<Record<string, unknown>>

const nothing: JsonOperation = { type: 'nothing' }

export function noteText(operation: JsonOperation): string {
  if (operation.type !== 'compare') return JSON.stringify(operation)

  return JSON.stringify(operation.resetsSum ? { type: 'compare', reset: true } : { type: 'compare' })
}

/** Every entry begins with its _inputs_, the time and random seed of its commands. This costs less than `JSON.parse`. */
const usualInputs = /^\{"type":"inputs","time":([1-9]\d{0,14}),"seed":"([\w-]*)"\}$/

/**
 * Returns the operation `nothing` for a text that is malformed or has an unknown type, as a Byzantine member may write.
 */
export function parseNote(text: string): JsonOperation {
  const inputs = usualInputs.exec(text)
  if (inputs !== null) return { type: 'inputs', time: Number(inputs[1]), seed: inputs[2] ?? '' }

  const fields = parseObject(text)
  if (fields?.['type'] === 'compare') return { type: 'compare', resetsSum: fields['reset'] === true, isUrgent: false }
  return fields !== undefined && isValid(fields) ? (fields as JsonOperation) : nothing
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
  const { type, voters, rejected, applied, index, sum, content, extra = [], id, time, seed } = fields
  switch (type) {
    case 'inputs':
      return Number.isSafeInteger(time) && typeof seed === 'string'
    case 'clock':
      return Number.isSafeInteger(id) && (time === undefined || Number.isSafeInteger(time))
    case 'votes':
      return Number.isSafeInteger(voters) && areIntegers(rejected) && areIntegers(applied)
    case 'content':
      return areIntegers([index, sum]) && isSum(content) && Array.isArray(extra) && extra.every(isSum)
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
