/**
 * Validates the input of a declared command or query with the user's Standard Schema, such as a schema of Zod. Issues
 * become a `Rejected` error with the code `invalid`.
 *
 * @module
 */
import { messageOf, Rejected } from '../core/index.ts'
import type { InputSchema, SchemaIssue, Validation } from './handler-types.ts'

/** A long array can have an issue for each element. */
const issuesMax = 100
const issuesInMessageMax = 3

export interface Valid {
  readonly value: unknown
}

/** Returns a schema's output for the input of a call, or the schema's own promise if it is async. Throws `Rejected`. */
export function beginValidation(
  name: string,
  schema: InputSchema | undefined,
  input: unknown,
): Valid | PromiseLike<Validation> {
  if (schema === undefined) return { value: input }

  let result: Validation | PromiseLike<Validation>
  try {
    result = schema['~standard'].validate(input)
  } catch (error) {
    throw validationFailure(name, error)
  }
  return isThenable(result) ? result : validOutput(name, result)
}

/** Throws `Rejected` if the schema has found issues. */
export function validOutput(name: string, result: Validation): Valid {
  if (result.issues) throw invalidInput(name, result.issues)
  return result
}

/** The error for a call whose schema has thrown. */
export function validationFailure(name: string, error: unknown): Rejected {
  return invalidInput(name, [{ message: messageOf(error) }], error)
}

export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && typeof Reflect.get(value, 'then') === 'function'
}

function invalidInput(name: string, found: readonly SchemaIssue[], cause?: unknown): Rejected {
  // Some libraries use subclasses of `Array`, which `map` and `slice` would construct.
  const issues = [...found].slice(0, issuesMax).map(plainIssue)

  const shown = issues
    .slice(0, issuesInMessageMax)
    .map(({ message, path }) => (path.length > 0 ? `${path.join('.')}: ` : '') + message)
  if (found.length > shown.length) shown.push(`and ${found.length - shown.length} more`)

  return new Rejected(`invalid input for ${name}: ${shown.join('; ')}`, { code: 'invalid', issues }, cause)
}

/** Converts an issue to JSON values, so that it can be sent to a client. */
function plainIssue({ message, path = [] }: SchemaIssue): { message: string; path: (string | number)[] } {
  const keys = Array.from(path, (step) => {
    const key = typeof step === 'object' ? step.key : step
    return typeof key === 'number' ? key : String(key)
  })
  return { message, path: keys }
}
