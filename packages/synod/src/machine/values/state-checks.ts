/**
 * Checks that catch common mistakes in a user's `apply` before they damage the state, such as returning nothing or a
 * promise. The storages call them for each command.
 *
 * Their errors become outcomes of commands, which are stored in snapshots. Do not reword them, or change when they
 * occur.
 *
 * @module
 */
import { Reply } from './reply.ts'
import { isPlainAfter } from './plain-update.ts'
import { NotPlain, plainText } from './plain-value.ts'

/** The outline of an initial state: the names of its fields, `array`, or undefined if it is a primitive value. */
export type Shape = readonly string[] | 'array' | undefined

export function shapeOf(state: unknown): Shape {
  if (Array.isArray(state)) return 'array'
  return isObject(state) ? Object.keys(state) : undefined
}

/**
 * Throws a `TypeError` if this result of `apply` shows a common mistake, which would otherwise destroy the state. The
 * result is either the new state, or a `Reply` from `reply(state, answer)`. `before` is the previous state, and `shape`
 * is that of the initial state.
 */
export function checkResult(result: unknown, before: unknown, shape: Shape): void {
  const state: unknown = result instanceof Reply ? result.state : result
  checkSynchronous(state, 'apply')

  // The user has probably written `reply(answer, state)` if the answer has the shape of a state while the new state is
  // nothing like one. This is judged only if the previous state still had that shape.
  const seemsSwapped =
    result instanceof Reply &&
    hasAllFields(result.answer, shape) &&
    hasAllFields(before, shape) &&
    !hasAnyField(state, shape)
  if (seemsSwapped)
    throw new TypeError('the arguments of `reply` seem to be swapped: pass the new state first, and then the result')

  if (state === undefined && before !== undefined)
    throw new TypeError('`apply` returned undefined: return the new state, or the old one if nothing changes')
}

function isObject(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** Whether the value has all the fields of the shape. The shape `array` is matched by any array. */
function hasAllFields(value: unknown, shape: Shape): boolean {
  if (shape === 'array') return Array.isArray(value)
  return shape !== undefined && isObject(value) && shape.every((name) => name in value)
}

/** Whether the value has at least one field of the shape. A shape without fields is matched by any object. */
function hasAnyField(value: unknown, shape: Shape): boolean {
  if (shape === 'array' || shape === undefined) return Array.isArray(value)
  return isObject(value) && (shape.length === 0 || shape.some((name) => name in value))
}

/**
 * Checks and freezes a JSON state. `before` is the previous state, whose parts need no second check. Throws `NotPlain` if
 * a snapshot would not restore the state exactly, because a member that restarts could then differ from the others.
 */
export function seal(state: unknown, before: unknown): void {
  const isSealing = true
  if (isPlainAfter(state, before, isSealing)) return

  // That fast check does not say what is wrong. One of these two finds the offending part, and throws an error with its
  // path.
  plainText(state, 'state')
  throwIfInexact(state, 'state')
}

/** Throws for the values that JSON accepts, but does not restore exactly: undefined and -0. */
function throwIfInexact(value: unknown, path: string): void {
  if (value === undefined)
    throw new NotPlain(`${path} is undefined, which a snapshot would drop: check the spelling, or use null or omit it`)
  if (Object.is(value, -0)) throw new NotPlain(`${path} is -0, which a snapshot would change to 0: add 0 to it`)
  if (typeof value !== 'object' || value === null) return

  for (const [name, part] of Object.entries(value))
    throwIfInexact(part, Array.isArray(value) ? `${path}[${name}]` : `${path}.${name}`)
}

/**
 * The result type of a function that must not be async. For a promise it is a message, which the compiler's error
 * shows.
 */
export type Synchronous<Result> = Result extends PromiseLike<unknown> ? 'this function must not be async' : Result

/** Throws if the function `name` has returned a promise. */
export function checkSynchronous(result: unknown, name: string): void {
  if (typeof result !== 'object' || result === null || typeof Reflect.get(result, 'then') !== 'function') return

  // If the promise rejects and nobody handles that, Node.js ends the process, on every member. So ignore its rejection:
  // the error below reports the mistake.
  const { catch: catchMethod } = result as { readonly catch?: unknown }
  if (typeof catchMethod === 'function') Reflect.apply(catchMethod, result, [() => undefined])

  throw new TypeError(
    `\`${name}\` must not be async: do asynchronous work before you propose the command, or request an effect`,
  )
}
