import type { Handler, ReadContext } from '../../machine/index.ts'
import { isThenable } from '../../machine/index.ts'
import { rejectionOf, thrownOf } from '../../machine/index.ts'
import { refusePromise } from './selections.ts'

// A state machine can declare named queries, each with a `Handler` whose `run` reads the state. This file calls that
// function. The caller has already validated the input.

/** Like `callQuery`, but wraps any error in a `Rejected`, as for a command that throws. */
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
    // The original error becomes the cause.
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

  // This throws a `TypeError`. It also ignores the promise's own failure, which would otherwise end the process.
  return refusePromise(
    result,
    `the query ${name} returned a promise: read synchronously, with \`all()\` or \`get()\` in an ORM`,
  )
}
