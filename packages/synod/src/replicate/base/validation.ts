import { beginValidation, isThenable, validationFailure, validOutput } from '../../machine/index.ts'
import type { InputSchema, Valid } from '../../machine/index.ts'

/**
 * Validates the input of the command or query `name`, and returns the schema's output. The result is a promise only if
 * the schema is asynchronous. Throws `Rejected` if the input is invalid.
 */
export function validated(name: string, schema: InputSchema | undefined, input: unknown): Valid | Promise<Valid> {
  // For a synchronous schema, `beginValidation` does the whole job.
  const validOrPending = beginValidation(name, schema, input)
  if (!isThenable(validOrPending)) return validOrPending

  // An asynchronous schema has returned a promise of its raw result. `validOutput` throws if that result lists issues.
  return Promise.resolve(validOrPending).then(
    (result) => validOutput(name, result),
    (error: unknown) => {
      throw validationFailure(name, error)
    },
  )
}
