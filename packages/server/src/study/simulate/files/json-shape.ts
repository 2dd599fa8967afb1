import * as v from 'valibot'
import { messageOf, UsageError } from '../../../base/exit.ts'
import { readText } from '../../../base/input.ts'

// Validators for the JSON files that `synod simulate` and `synod play` read. They wrap Valibot, so that an error names
// the wrong value's path and says what was expected.

/** Reads and parses a file. Throws `UsageError`. */
export function readJson(file: string): unknown {
  const text = readText(file)
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new UsageError(`${file} is not JSON: ${messageOf(error)}`)
  }
}

/** A validator. Its error message names what it expects as a noun phrase, such as "a list". */
export type Shape<Value = unknown> = v.GenericSchema<unknown, Value>
export type Fields = Readonly<Record<string, Shape>>

/** Throws `UsageError`, with the path of the wrong value below `where`, such as `faults[2].node`. */
export function parse<Value>(where: string, shape: Shape<Value>, value: unknown): Value {
  const { success, output, issues } = v.safeParse(shape, value)
  if (success) return output

  // Valibot reports an unknown field as an issue that expects `never`. A misspelled field causes two issues, because
  // the wrong name is unknown and the right name is missing. The unknown name is the more helpful one to report.
  const unknownField = issues.find((issue) => issue.expected === 'never')
  const { path = [], input, message } = unknownField ?? issues[0]
  const segments = path.map(({ key }) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`))
  const at = where + segments.join('')

  // `object`, below, makes the list of valid fields the message of such an issue.
  if (unknownField !== undefined) throw new UsageError(`${at} is unknown: the valid fields are ${message}`)

  // For a missing field, Valibot blames the key instead of a value.
  const isMissing = input === undefined || path.at(-1)?.origin === 'key'
  if (isMissing) throw new UsageError(`${at} is missing`)

  throw mismatch(at, message, input)
}

/** Returns the error for a wrong value. It quotes at most 80 characters of the value. */
export function mismatch(where: string, expected: string, found: unknown): UsageError {
  const text = JSON.stringify(found)
  const quotation = text.length > 80 ? `${text.slice(0, 77)}...` : text
  return new UsageError(`${where}: expected ${expected}, not ${quotation}`)
}

export function isObject(json: unknown): json is Record<string, unknown> {
  return typeof json === 'object' && json !== null && !Array.isArray(json)
}

/** An object with these fields and no others. */
export function object<Given extends Fields>(
  fields: Given,
): Shape<v.InferOutput<v.StrictObjectSchema<Given, undefined>>> {
  // Valibot uses this text as the message for an unknown field, and `parse` completes the sentence.
  const validFieldsText = Object.keys(fields).join(', ') || 'none'
  const strict = v.strictObject(fields, validFieldsText)

  // Valibot would accept an array as an object, so anything but a real object is rejected here.
  const rejectNonObject = v.custom<never>(() => false, 'an object')
  return v.lazy((value) => (isObject(value) ? strict : rejectNonObject))
}

/** An object whose field `tag` decides which other fields it has. */
export function tagged(tag: string, kinds: Readonly<Record<string, Fields>>): Shape {
  const shapes = new Map<unknown, Shape>(
    Object.entries(kinds).map(([kind, fields]) => [kind, object({ [tag]: v.string(), ...fields })]),
  )
  // A value without a valid tag is given to this shape, which produces the error message that lists the valid tags.
  const unknownKind = v.object({ [tag]: oneOf(Object.keys(kinds)) }, 'an object')

  return v.lazy((value) => {
    const shape = isObject(value) ? shapes.get(value[tag]) : undefined
    return shape ?? unknownKind
  })
}

export function list<Item>(item: Shape<Item>): Shape<Item[]> {
  return v.array(item, 'a list')
}

export function oneOf<const Text extends string>(choices: readonly Text[]): Shape<Text> {
  return v.picklist(choices, `one of ${choices.join(', ')}`)
}

export function number(min: number, max: number, what = `a number from ${min} to ${max}`): Shape<number> {
  return v.pipe(v.number(what), v.minValue(min, what), v.maxValue(max, what))
}

export function integer(min: number, max: number): Shape<number> {
  const what = `an integer from ${min} to ${max}`
  return v.pipe(number(min, max, what), v.integer(what))
}
