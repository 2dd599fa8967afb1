/**
 * During a deployment, members run different code. The member that accepts a call may know a new field of its input,
 * while the leader, which runs the command, would ignore that field. To detect this, both members describe what their
 * code does with the input's fields, as a `FieldUse`, and the leader compares the two descriptions.
 *
 * There are two signs that code ignores a field. The reliable one is that the command's schema removes the field. If no
 * schema declares the field, the only sign is that the source of the command's function does not mention its name. That
 * is a guess: a bug fix that starts or ceases to mention the name looks like a new field.
 *
 * @module
 */
import { isInstance, isPlainObject } from '../../core/index.ts'
import type { Handler } from '../../machine/index.ts'

export interface FieldUse {
  /** The paths of the fields that the schema removes. Array indexes are left out: `items[3].note` is `items.note`. */
  readonly dropped: readonly string[]
  /** The names of the remaining fields that the source of the command's function mentions. */
  readonly named: readonly string[]
}

/** Describes what this member's code does with an input. The schema has turned `given` into `validated`. */
export function fieldUseOf(handler: Handler, given: unknown, validated: unknown): FieldUse {
  const dropped = new Set<string>()
  if (given !== validated) findDropped(given, validated, '', dropped)

  const named = new Set<string>()
  findNamed(given, '', { dropped, identifiers: identifiersOf(handler) }, named)
  return { dropped: [...dropped], named: [...named] }
}

/** Returns the path of a field that this member's schema removes, but the other member's keeps. */
export function fieldDroppedOnlyHere(own: FieldUse, other: FieldUse): string | undefined {
  const droppedByOther = new Set(other.dropped)
  return own.dropped.find((path) => !isWithin(path, droppedByOther))
}

/** Returns the names of the fields that the other member's function mentions, but this member's does not. */
export function fieldsNamedOnlyThere(own: FieldUse, other: FieldUse): string[] {
  return other.named.filter((name) => !own.named.includes(name))
}

/** Whether `paths` contains this path or one of its parents. For `a.b.c`, it tries `a.b.c`, `a.b` and `a`. */
function isWithin(path: string, paths: ReadonlySet<string>): boolean {
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    if (paths.has(path.slice(0, end))) return true
  }
  return false
}

/**
 * Adds to `dropped` the path of each field that `given` has and `validated` lacks. `prefix` is the path so far, such as
 * `items.`. A schema may turn a value into anything, so two values are compared only if both are objects, or both
 * lists.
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
  /** The paths to skip, because the schema removes them. */
  readonly dropped: ReadonlySet<string>
  /** The identifiers in the source of the command's function. */
  readonly identifiers: ReadonlySet<string>
}

/** Adds to `named` the name of each field of `value`, at any depth, that the command's function mentions. */
function findNamed(value: unknown, prefix: string, search: Search, named: Set<string>): void {
  const items = itemsOf(value)
  if (items !== undefined) {
    for (const item of items) findNamed(item, prefix, search, named)
    return
  }
  if (!isPlainObject(value)) return

  for (const [name, field] of Object.entries(value)) {
    const isDropped = search.dropped.size > 0 && search.dropped.has(prefix + name)
    if (isDropped) continue

    if (search.identifiers.has(name)) named.add(name)
    if (typeof field === 'object') findNamed(field, `${prefix}${name}.`, search, named)
  }
}

/** Returns the values in an array, a set or a map, and undefined for anything else. */
function itemsOf(value: unknown): readonly unknown[] | undefined {
  if (Array.isArray(value)) return value as unknown[]
  if (isPlainObject(value)) return undefined
  return isInstance(value, Set) || isInstance(value, Map) ? [...value.values()] : undefined
}

const identifierPattern = /[\p{ID_Start}$_][\p{ID_Continue}$]*/gu
const identifiersByHandler = new WeakMap<Handler, ReadonlySet<string>>()

/**
 * Returns the identifiers in the source of a command's function. The names of fields are among them even in compiled or
 * minified code, since those tools do not rename fields.
 */
function identifiersOf(handler: Handler): ReadonlySet<string> {
  const known = identifiersByHandler.get(handler)
  if (known !== undefined) return known

  const identifiers = new Set(handler.source.match(identifierPattern))
  identifiersByHandler.set(handler, identifiers)
  return identifiers
}
