/**
 * Validates the input of a declared command or query with the user's Standard Schema, such as a schema of Zod. Issues
 * become a `Rejected` error with the code `invalid`.
 *
 * @module
 */
import { messageOf, Rejected } from '../../core/index.ts'
import type { InputSchema, SchemaIssue, Validation } from './handler-types.ts'

/** The most issues that an error carries. A long array could otherwise have an issue for each element. */
const issuesMax = 100
/** The most issues that the error's message spells out. */
const issuesInMessageMax = 3

/** A validated input. */
export interface Valid {
  readonly value: unknown
}

/**
 * Validates the input of the command or query `name`. Returns the validated input, or throws `Rejected`.
 *
 * If the schema is async, this returns the schema's promise instead, so that synchronous schemas cost no promise. The
 * caller must await that promise. It passes the result to `validOutput`, or an error to `validationFailure`.
 */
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

/**
 * Returns the schema's output, which is the input after validation. Throws `Rejected` if the schema has found issues.
 */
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

function invalidInput(name: string, allIssues: readonly SchemaIssue[], cause?: unknown): Rejected {
  // Copy the list first. Some libraries return a subclass of `Array`, and `slice` and `map` would call its constructor.
  const issues = [...allIssues].slice(0, issuesMax).map(plainIssue)

  const shown = issues
    .slice(0, issuesInMessageMax)
    .map(({ message, path }) => (path.length > 0 ? `${path.join('.')}: ` : '') + message)
  if (allIssues.length > shown.length) shown.push(`and ${allIssues.length - shown.length} more`)

  return new Rejected(`invalid input for ${name}: ${shown.join('; ')}`, { code: 'invalid', issues }, cause)
}

/** Converts an issue to JSON values, so that it can be sent to a client. */
function plainIssue({ message, path = [] }: SchemaIssue): { message: string; path: (string | number)[] } {
  const keys = Array.from(path, (segment) => {
    // Standard Schema allows a segment to be a key, or an object with a key. A key may be a symbol, which JSON lacks.
    const key = typeof segment === 'object' ? segment.key : segment
    return typeof key === 'number' ? key : String(key)
  })
  return { message, path: keys }
}
