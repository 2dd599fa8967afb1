import * as v from 'valibot'
import { messageOf, UsageError } from '../../base/exit.ts'
import { readText } from '../../base/input.ts'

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
type Fields = Readonly<Record<string, Shape>>

/** Throws `UsageError`, with the path of the wrong value below `where`, such as `faults[2].node`. */
export function parse<Value>(where: string, shape: Shape<Value>, value: unknown): Value {
  const { success, output, issues } = v.safeParse(shape, value)
  if (success) return output

  // Valibot expects `never` for an unknown field. A misspelled field is both unknown and missing, and the first of
  // these errors is the more helpful one.
  const { path = [], input, expected, message } = issues.find((issue) => issue.expected === 'never') ?? issues[0]
  const segments = path.map(({ key }) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`))
  const at = where + segments.join('')
  // For an unknown field, `message` is the list of valid fields that `object` has put there.
  if (expected === 'never') throw new UsageError(`${at} is unknown: the valid fields are ${message}`)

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
  const strict = v.strictObject(fields, Object.keys(fields).join(', ') || 'none')
  // Valibot would accept an array as an object.
  return v.lazy((value) => (isObject(value) ? strict : v.custom<never>(isObject, 'an object')))
}

/** An object whose field `tag` decides which other fields it has. */
export function tagged(tag: string, kinds: Readonly<Record<string, Fields>>): Shape {
  const shapes = new Map<unknown, Shape>(
    Object.entries(kinds).map(([kind, fields]) => [kind, object({ [tag]: v.string(), ...fields })]),
  )
  // This shape rejects every value that it gets, with a message that lists the valid tags.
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

const amount = number(0, Number.MAX_SAFE_INTEGER, 'a number that is not negative')

/** The numeric settings for which 0 is valid, although their sample is positive. */
const mayBeZero = new Set(['keepEntries', 'faults', 'maturity', 'reward', 'boost'])

/** The settings whose valid values cannot be inferred from a sample. */
const boundedSettings: Fields = {
  balances: v.record(v.string(), amount, 'an object'),
  stakes: v.record(v.string(), amount, 'an object'),
  // Simulated disks are in memory, and each node allocates a whole journal segment when it starts.
  segmentBytes: integer(1, 16 * 1024 * 1024),
  leaderPriorities: v.record(v.string(), integer(0, 1000), 'an object'),
}

/**
 * Infers the shape of a protocol's settings from a sample of them, field by field. Any field may be missing. `setting`
 * is the name of the field whose value the sample is.
 */
export function like(sample: unknown, setting = ''): Shape {
  if (isObject(sample)) {
    const fields = Object.entries(sample).map(([name, field]) => {
      const shape = boundedSettings[name] ?? like(field, name)
      return [name, v.optional(shape)] as const
    })
    return object(Object.fromEntries(fields))
  }

  if (typeof sample !== 'number') return v.custom((value) => typeof value === typeof sample, `a ${typeof sample}`)
  if (sample === 0 || mayBeZero.has(setting)) return amount

  // A setting with a positive sample must stay positive: with 0, nothing would happen, or everything at once.
  return number(Number.MIN_VALUE, Number.MAX_SAFE_INTEGER, 'a number above 0')
}
