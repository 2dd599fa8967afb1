/**
 * Checks that catch common mistakes in a user's `apply` before they damage the state, such as returning nothing or a
 * promise. The storages call them for each command.
 *
 * Their errors become outcomes of commands, which are stored in snapshots. Do not reword them, or change when they
 * occur.
 *
 * @module
 */
import { Reply } from './machine.ts'
import { isPlainAfter, NotPlain, plainText } from './plain-value.ts'

/** The outline of an initial state: the names of its fields, `array`, or undefined if it has no recognizable one. */
export type Shape = readonly string[] | 'array' | undefined

export function shapeOf(state: unknown): Shape {
  if (Array.isArray(state)) return 'array'
  return isObject(state) ? Object.keys(state) : undefined
}

/** Throws a `TypeError` if this result of `apply` shows a common mistake, which would otherwise destroy the state. */
export function checkResult(result: unknown, before: unknown, shape: Shape): void {
  const state: unknown = result instanceof Reply ? result.state : result
  checkSynchronous(state, 'apply')

  // The arguments seem swapped if the answer looks like a state, as the previous state did, and the new state does not.
  const seemsSwapped =
    result instanceof Reply && fits(result.answer, shape) && fits(before, shape) && !resembles(state, shape)
  if (seemsSwapped)
    throw new TypeError('the arguments of `reply` seem to be swapped: pass the new state first, and then the result')

  if (state === undefined && before !== undefined)
    throw new TypeError('`apply` returned undefined: return the new state, or the old one if nothing changes')
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Whether the value has all the fields of the shape. */
function fits(value: unknown, shape: Shape): boolean {
  if (shape === 'array') return Array.isArray(value)
  return shape !== undefined && isObject(value) && shape.every((name) => name in value)
}

/** Whether the value has at least one field of the shape. */
function resembles(value: unknown, shape: Shape): boolean {
  if (shape === 'array' || shape === undefined) return Array.isArray(value)
  return isObject(value) && (shape.length === 0 || shape.some((name) => name in value))
}

/**
 * Checks and freezes a JSON state. `before` is the previous state, whose parts need no second check. Throws `NotPlain` if
 * a snapshot would not restore the state exactly, because a member that restarts could then differ from the others.
 */
export function seal(state: unknown, before: unknown): void {
  if (isPlainAfter(state, before, true)) return

  // The fast check does not say what is wrong, so these find the path and throw.
  plainText(state, 'state')
  refuseInexact(state, 'state')
}

function refuseInexact(value: unknown, path: string): void {
  if (value === undefined)
    throw new NotPlain(`${path} is undefined, which a snapshot would drop: check the spelling, or use null or omit it`)
  if (Object.is(value, -0)) throw new NotPlain(`${path} is -0, which a snapshot would change to 0: add 0 to it`)
  if (typeof value !== 'object' || value === null) return

  for (const [name, part] of Object.entries(value))
    refuseInexact(part, Array.isArray(value) ? `${path}[${name}]` : `${path}.${name}`)
}

/** The result type of a function that must not be async. */
export type Synchronous<Result> = Result extends PromiseLike<unknown> ? 'this function must not be async' : Result

/** Throws if the function `name` has returned a promise. */
export function checkSynchronous(result: unknown, name: string): void {
  if (typeof result !== 'object' || result === null || typeof Reflect.get(result, 'then') !== 'function') return

  // The error below reports the mistake. Ignore the promise's own rejection, which would end every member's process.
  const { catch: handle } = result as { readonly catch?: unknown }
  if (typeof handle === 'function') Reflect.apply(handle, result, [() => undefined])

  throw new TypeError(
    `\`${name}\` must not be async: do asynchronous work before you propose the command, or request an effect`,
  )
}
