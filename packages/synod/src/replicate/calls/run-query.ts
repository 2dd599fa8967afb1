import type { Handler, ReadContext } from '../../machine/index.ts'
import { isThenable } from '../../machine/index.ts'
import { rejectionOf, thrownOf } from '../../machine/index.ts'
import { refusePromise } from './selections.ts'

// Runs the function of one declared query on a state. The caller has already validated the input.

/** Like `callQuery`, but turns any error into `Rejected`. */
export function callQueryOrReject(
  name: string,
  handler: Handler,
  state: unknown,
  input: unknown,
  context: ReadContext,
): unknown {
  try {
    return callQuery(name, handler, state, input, context)
  } catch (error) {
    throw rejectionOf(thrownOf(error), error)
  }
}

/** Throws what the query throws, or an error if it is not synchronous. */
export function callQuery(
  name: string,
  { run }: Handler,
  state: unknown,
  input: unknown,
  context: ReadContext,
): unknown {
  const result = run(state, input, context)
  if (!isThenable(result)) return result

  return refusePromise(
    result,
    `the query ${name} returned a promise: read synchronously, with \`all()\` or \`get()\` in an ORM`,
  )
}
