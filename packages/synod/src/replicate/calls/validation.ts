import { beginValidation, isThenable, validationFailure, validOutput } from '../../machine/index.ts'
import type { InputSchema, Valid } from '../../machine/index.ts'

/**
 * Validates the input of the command or query `name`, and returns the schema's output. The result is a promise only if
 * the schema is asynchronous. Throws `Rejected` if the input is invalid.
 */
export function validated(name: string, schema: InputSchema | undefined, input: unknown): Valid | Promise<Valid> {
  const begun = beginValidation(name, schema, input)
  if (!isThenable(begun)) return begun

  return Promise.resolve(begun).then(
    (result) => validOutput(name, result),
    (error: unknown) => {
      throw validationFailure(name, error)
    },
  )
}
