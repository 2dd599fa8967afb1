import { Rejected } from '../../core/index.ts'
import { declaredHandler, type Handler, type Handlers } from '../handlers.ts'
import { beginValidation, isThenable } from '../validation.ts'
import { asThrowable } from './outcomes.ts'

export interface AdmittedCall {
  readonly name: string
  readonly handler: Handler
  /** The output of its schema. */
  readonly input: unknown
}

/**
 * Finds the handler for a call, `[name, input]`, in a batch that a PBFT client has signed, and validates the input.
 *
 * For other clients, the member that accepts the call does this. A signing client trusts no single member, so all
 * members do it at the same place in the log, with the handlers of the cluster's version. If the call is refused, this
 * throws an error that the caller treats like one that the command itself has thrown.
 */
export function admit(handlers: Handlers | undefined, kind: 'commands' | 'queries', call: unknown): AdmittedCall {
  const [given, input] = call as readonly unknown[]
  const name = typeof given === 'string' ? given : ''

  try {
    const handler = declaredHandler(handlers, kind, name, 'client')
    const checked = beginValidation(name, handler.schema, input)
    if (!isThenable(checked)) return { name, handler, input: checked.value }

    // The call is refused whatever the schema finds, but its promise must not become an unhandled rejection.
    checked.then(undefined, () => undefined)
    throw new Rejected(
      `the schema of ${name} is asynchronous, but every member must validate the call of a client with \`signing\` at ` +
        'the same place in the log: use a synchronous schema',
      { code: 'malformed' },
    )
  } catch (error) {
    throw error instanceof Rejected ? asThrowable(error) : error
  }
}
