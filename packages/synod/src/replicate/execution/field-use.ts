/**
 * During a deployment, members run different code. The member that accepts a call may know a field of its input that
 * the leader's code does not, and the leader, which runs the command, would ignore that field. So each of the two
 * describes what its code does with the input's fields, as a `FieldUse`. The leader refuses the call if its own code
 * uses fewer.
 *
 * A schema says exactly which fields the code knows. For a field that no schema declares, the only evidence is whether
 * the command's function mentions it, so a fix that starts or ceases to mention it looks like a new field.
 *
 * @module
 */
import { isInstance, isPlainObject } from '../../core/index.ts'
import type { Handler } from '../../machine/index.ts'

export interface FieldUse {
  /** The paths of the fields that the schema removes, such as `items.note`. They omit the indexes of arrays. */
  readonly dropped: readonly string[]
  /** The names of the other fields that also occur in the text of the command's function. */
  readonly named: readonly string[]
}

/** Describes what this member's code does with an input. `given` is the input before its validation. */
export function fieldUseOf(handler: Handler, given: unknown, validated: unknown): FieldUse {
  const dropped = new Set<string>()
  if (given !== validated) findDropped(given, validated, '', dropped)

  const named = new Set<string>()
  findNamed(given, '', { dropped, words: wordsOf(handler) }, named)
  return { dropped: [...dropped], named: [...named] }
}

/** Returns the path of a field that this member's schema removes, but the other member's keeps. */
export function droppedField(own: FieldUse, other: FieldUse): string | undefined {
  const droppedByOther = new Set(other.dropped)
  return own.dropped.find((path) => !isWithin(path, droppedByOther))
}

/** Returns the names of the fields that only the other function mentions. */
export function unnamedFields(own: FieldUse, other: FieldUse): string[] {
  return other.named.filter((name) => !own.named.includes(name))
}

/** Whether the set has this path, or that of a field around it. */
function isWithin(path: string, paths: ReadonlySet<string>): boolean {
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1))
    if (paths.has(path.slice(0, end))) return true
  return false
}

/**
 * Adds to `dropped` the path of each field that `given` has and `validated` lacks. A schema may turn a value into
 * anything, so only objects and lists that are still objects and lists are compared.
 */
function findDropped(given: unknown, validated: unknown, prefix: string, dropped: Set<string>): void {
  const items = itemsOf(given)
  if (items !== undefined) {
    const keptItems = itemsOf(validated) ?? []
    for (const [at, item] of items.entries()) findDropped(item, keptItems[at], prefix, dropped)
    return
  }
  if (!isPlainObject(given) || !isPlainObject(validated)) return

  for (const [name, field] of Object.entries(given)) {
    const kept: unknown = Object.hasOwn(validated, name) ? Reflect.get(validated, name) : undefined
    if (kept === undefined) dropped.add(prefix + name)
    else if (typeof field === 'object') findDropped(field, kept, `${prefix}${name}.`, dropped)
  }
}

interface Search {
  readonly dropped: ReadonlySet<string>
  readonly words: ReadonlySet<string>
}

/** Adds to `named` the name of each field that is not dropped, and that occurs among the words of the function. */
function findNamed(value: unknown, prefix: string, search: Search, named: Set<string>): void {
  const items = itemsOf(value)
  if (items !== undefined) {
    for (const item of items) findNamed(item, prefix, search, named)
    return
  }
  if (!isPlainObject(value)) return

  for (const [name, field] of Object.entries(value)) {
    if (search.dropped.size > 0 && search.dropped.has(prefix + name)) continue

    if (search.words.has(name)) named.add(name)
    if (typeof field === 'object') findNamed(field, `${prefix}${name}.`, search, named)
  }
}

/** Returns the values in an array, a set or a map. */
function itemsOf(value: unknown): readonly unknown[] | undefined {
  if (Array.isArray(value)) return value as unknown[]
  if (isPlainObject(value)) return undefined
  return isInstance(value, Set) || isInstance(value, Map) ? [...value.values()] : undefined
}

const wordsByHandler = new WeakMap<Handler, ReadonlySet<string>>()

/** Returns the identifiers in the source of a command's function. Compilers and minifiers keep the names of fields. */
function wordsOf(handler: Handler): ReadonlySet<string> {
  const known = wordsByHandler.get(handler)
  if (known !== undefined) return known

  const words = new Set(handler.source.match(/[\p{ID_Start}$_][\p{ID_Continue}$]*/gu))
  wordsByHandler.set(handler, words)
  return words
}
