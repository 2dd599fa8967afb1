/**
 * Checks and serializes _plain_ values, which are those that JSON carries without loss. The state of a machine without
 * its own `snapshot` must be plain, or a member that restarts from a snapshot would differ from the others.
 *
 * @module
 */
import { isPlainObject, recognizeInAllCopies } from '../../core/index.ts'

/**
 * Thrown if JSON would lose or change a part of a value. The message gives the path to that part.
 *
 * Do not reword these messages. One can become a command's outcome, which is stored in snapshots, so all releases must
 * use the same texts.
 */
export class NotPlain extends TypeError {
  static {
    recognizeInAllCopies(this, 'NotPlain')
  }

  override readonly name = 'NotPlain'
}

/** Deeper nesting is taken for a cycle. */
export const depthMax = 1000

/**
 * Serializes the value as JSON with sorted keys, so that equal values give equal strings. Throws `NotPlain` for a Map,
 * a Date, NaN or anything else that JSON would change. Fields that are undefined count as absent. `what` names the
 * value in the error's message.
 */
export function canonicalText(value: unknown, what: string): string {
  return canonicalTextAt(value, what, 0)
}

function canonicalTextAt(value: unknown, path: string, depth: number): string {
  switch (typeof value) {
    case 'string':
      return JSON.stringify(value)
    case 'boolean':
      return value ? 'true' : 'false'
    case 'number':
      if (!Number.isFinite(value)) throw new NotPlain(`${path} is ${value}, which JSON cannot carry`)
      return JSON.stringify(value)
    case 'object':
      if (value === null) return 'null'
      if (depth > depthMax) throw new NotPlain(`${path} is nested too deep, or contains itself`)
      return Array.isArray(value) ? textOfList(value, path, depth) : textOfObject(value, path, depth)
    case 'undefined':
      throw new NotPlain(`${path} is undefined, which JSON cannot carry`)
    case 'bigint':
    case 'symbol':
    case 'function':
      throw new NotPlain(`${path} is a ${typeof value}, which JSON cannot carry`)
  }
}

function textOfList(list: readonly unknown[], path: string, depth: number): string {
  let text = '['
  for (let i = 0; i < list.length; i++) {
    if (i > 0) text += ','
    text += canonicalTextAt(list[i], `${path}[${i}]`, depth + 1)
  }
  return `${text}]`
}

function textOfObject(value: object, path: string, depth: number): string {
  if (!isPlainObject(value)) {
    const { name } = value.constructor
    throw new NotPlain(`${path} is an object of the class ${name}, which JSON cannot carry`)
  }

  let text = ''
  for (const name of Object.keys(value).toSorted()) {
    const field = value[name]
    if (field === undefined) continue

    if (text !== '') text += ','
    text += `${JSON.stringify(name)}:${canonicalTextAt(field, `${path}.${name}`, depth + 1)}`
  }
  return `{${text}}`
}

/** Serializes the value as JSON without reordering its keys. Throws `NotPlain`. */
export function plainText(value: unknown, what: string): string {
  // Check the value without serializing it, which is cheaper. If it is not plain, `canonicalText` throws the exact
  // error.
  if (!isShortPlain(value, Infinity)) canonicalText(value, what)
  return JSON.stringify(value)
}

/**
 * Whether the value is plain, and its JSON has at most about `lengthMax` characters. It stops once that is exceeded.
 */
export function isShortPlain(value: unknown, lengthMax: number): boolean {
  return budgetLeftAfter(value, lengthMax, 0) >= 0
}

/** The budget that is left after a value that is not plain. Like any negative budget, it ends the check. */
const notPlain = -1

/** The rough lengths of things in JSON, in characters. A field has a quoted name, a colon and a comma. */
const quotesLength = 2
const bracketsLength = 2
const commaLength = 1
const fieldPunctuationLength = 4
const nullLength = 4
const booleanLength = 5
const numberLength = 8

/**
 * Subtracts the value's rough length from a budget of characters. The result is negative if it is too long or not
 * plain.
 */
function budgetLeftAfter(value: unknown, budget: number, depth: number): number {
  switch (typeof value) {
    case 'string':
      return budget - value.length - quotesLength
    case 'boolean':
      return budget - booleanLength
    case 'number':
      return Number.isFinite(value) ? budget - numberLength : notPlain
    case 'object':
      return value === null ? budget - nullLength : budgetLeftAfterContents(value, budget - bracketsLength, depth + 1)
    case 'undefined':
    case 'bigint':
    case 'symbol':
    case 'function':
      return notPlain
  }
}

function budgetLeftAfterContents(value: object, budget: number, depth: number): number {
  if (depth > depthMax) return notPlain

  let left = budget
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && left >= 0; i++) left = budgetLeftAfter(value[i], left - commaLength, depth)
    return left
  }

  if (!isPlainObject(value)) return notPlain
  for (const name of Object.keys(value)) {
    if (left < 0) return left
    if (value[name] !== undefined)
      left = budgetLeftAfter(value[name], left - name.length - fieldPunctuationLength, depth)
  }
  return left
}
