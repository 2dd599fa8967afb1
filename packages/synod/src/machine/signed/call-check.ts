import { Rejected } from '../../core/index.ts'
import type { Handler } from '../declared/handler-table.ts'
import { declaredHandler, type Handlers } from '../declared/handlers.ts'
import { beginValidation, isThenable } from '../declared/validation.ts'
import { asThrowable } from './outcomes.ts'

export interface CheckedCall {
  readonly name: string
  readonly handler: Handler
  /** The call's input, as the handler's schema has returned it after validation. */
  readonly input: unknown
}

/**
 * Checks one call from a PBFT client that signs its calls. A call has the form `[name, input]`. This finds the command
 * or query with that name, and validates the input.
 *
 * For an ordinary client, the one member that receives the call does this. A signing client trusts no single member, so
 * all members do it, at the same place in the log, with the `handlers` of the version that the cluster has there.
 *
 * Throws if the call is refused. The caller treats that error as if the command itself had thrown it.
 */
export function checkSignedCall(
  handlers: Handlers | undefined,
  kind: 'commands' | 'queries',
  call: unknown,
): CheckedCall {
  const [givenName, input] = call as readonly unknown[]
  // A name that is not a string is treated as an unknown name.
  const name = typeof givenName === 'string' ? givenName : ''

  try {
    const handler = declaredHandler(handlers, kind, name, 'client')
    const checked = beginValidation(name, handler.schema, input)
    if (!isThenable(checked)) return { name, handler, input: checked.value }

    // The schema is asynchronous, and members cannot wait for it. The call is refused whatever the schema finds later,
    // so its promise is only kept from becoming an unhandled rejection.
    checked.then(undefined, () => undefined)
    throw new Rejected(
      `the schema of ${name} is asynchronous, but every member must validate the call of a client with \`signing\` at ` +
        'the same place in the log: use a synchronous schema',
      { code: 'malformed' },
    )
  } catch (error) {
    // Convert Synod's refusal into a form that can be stored like an error of the command.
    throw error instanceof Rejected ? asThrowable(error) : error
  }
}
