/**
 * Checks and serializes _plain_ values, which are those that JSON carries without loss. The state of a machine without
 * its own `snapshot` must be plain, or a member that restarts from a snapshot would differ from the others.
 *
 * @module
 */
import { isPlainObject } from '../core/index.ts'

/**
 * JSON would lose or change part of the value, and the message gives its path. The message can become a command's
 * outcome, which is stored in snapshots, so all releases must use the same texts. Do not reword them.
 */
export class NotPlain extends TypeError {
  override readonly name = 'NotPlain'
}

const depthMax = 1000

/**
 * Serializes the value as JSON with sorted keys, so that equal values give equal strings. Throws `NotPlain` for a Map,
 * a Date, NaN or anything else that JSON would change. Fields that are undefined count as absent.
 */
export function canonicalText(value: unknown, what: string): string {
  return textOf(value, what, 0)
}

function textOf(value: unknown, path: string, depth: number): string {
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
    case 'bigint':
    case 'symbol':
    case 'function':
      throw new NotPlain(
        `${path} is ${typeof value === 'undefined' ? '' : 'a '}${typeof value}, which JSON cannot carry`,
      )
  }
}

function textOfList(list: readonly unknown[], path: string, depth: number): string {
  let text = '['
  for (let i = 0; i < list.length; i++) text += `${i === 0 ? '' : ','}${textOf(list[i], `${path}[${i}]`, depth + 1)}`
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
    text += `${text === '' ? '' : ','}${JSON.stringify(name)}:${textOf(field, `${path}.${name}`, depth + 1)}`
  }
  return `{${text}}`
}

/** Serializes the value as JSON without reordering its keys. Throws `NotPlain`. */
export function plainText(value: unknown, what: string): string {
  // `canonicalText` is called only for its error, because serializing twice would cost more than this check.
  if (!isShortPlain(value, Infinity)) canonicalText(value, what)
  return JSON.stringify(value)
}

/**
 * Whether the value is plain, and its JSON has at most about `lengthMax` characters. It stops once that is exceeded.
 */
export function isShortPlain(value: unknown, lengthMax: number): boolean {
  return budgetAfter(value, lengthMax, 0) >= 0
}

/**
 * Returns the budget that remains after the value. It is negative if the value is too long or not plain. The costs are
 * rough lengths in JSON, including quotes, brackets and commas.
 */
function budgetAfter(value: unknown, budget: number, depth: number): number {
  switch (typeof value) {
    case 'string':
      return budget - value.length - 2
    case 'boolean':
      return budget - 5
    case 'number':
      return Number.isFinite(value) ? budget - 8 : -1
    case 'object':
      return value === null ? budget - 4 : budgetInside(value, budget - 2, depth + 1)
    case 'undefined':
    case 'bigint':
    case 'symbol':
    case 'function':
      return -1
  }
}

function budgetInside(value: object, budget: number, depth: number): number {
  if (depth > depthMax) return -1

  let left = budget
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length && left >= 0; i++) left = budgetAfter(value[i], left - 1, depth)
    return left
  }

  if (!isPlainObject(value)) return -1
  for (const name of Object.keys(value)) {
    if (left < 0) return left
    if (value[name] !== undefined) left = budgetAfter(value[name], left - name.length - 4, depth)
  }
  return left
}

/** Longer arrays are not frozen, because `slice` is ten times slower on a frozen array. Their elements are frozen. */
const frozenLengthMax = 1000

/**
 * Whether a value that was derived from the plain value `before` is plain. Shared parts are skipped, so the check takes
 * about as long as creating the value did. In an array, one range may have been removed or inserted.
 *
 * With `seal`, it also refuses undefined fields and -0, which a snapshot would not restore exactly, and freezes the new
 * parts.
 */
export function isPlainAfter(value: unknown, before: unknown, seal = false, depth = 0): boolean {
  if (seal && (value === undefined || Object.is(value, -0))) return false
  if (value === before) return true
  if (typeof value !== 'object' || value === null) return isShortPlain(value, Infinity)
  if (depth > depthMax) return false

  if (Array.isArray(value)) return isPlainArrayAfter(value, before, seal, depth)
  if (!isPlainObject(value)) return false

  const old = (typeof before === 'object' && before !== null ? before : {}) as Readonly<Record<string, unknown>>
  for (const name of Object.keys(value)) {
    const field = value[name]
    if (field === undefined && !seal) continue
    if (!isPlainAfter(field, old[name], seal, depth + 1)) return false
  }

  if (seal) Object.freeze(value)
  return true
}

function isPlainArrayAfter(value: readonly unknown[], before: unknown, seal: boolean, depth: number): boolean {
  const old: readonly unknown[] = Array.isArray(before) ? before : []

  // An element before the removed or inserted range has its old index. One after the range has moved by this much.
  const moved = old.length - value.length
  for (let i = 0; i < value.length; i++) {
    const item = value[i]
    if (item === undefined) return false
    if (Object.is(item, old[i + moved])) continue
    if (!isPlainAfter(item, old[i], seal, depth + 1)) return false
  }

  if (seal && value.length <= frozenLengthMax) Object.freeze(value)
  return true
}
