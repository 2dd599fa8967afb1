import { Rejected } from '../../../core/index.ts'
import type { Rule } from '../../../core/index.ts'
import { checkCall, type CommandOptions, type ReadOptions } from '../../calls/call-options.ts'
import type { Intent } from './call.ts'
import { namingErrorPage } from '../../base/manual.ts'
import { writeValue } from '../../base/message-values.ts'
import { valueLengthMax } from '../messages.ts'
import type { Transport } from './transport.ts'

// The objects behind a client's `commands` and `queries`. They turn a call such as `commands.add(5, { key: 'k' })` into
// two parts for the transport, which sends them to a member: the encoded input 5, and an _intent_ that says what to do
// with it, here `{ type: 'command', name: 'add', key: 'k' }`.

/** Describes a call of a command, apart from its input. Throws `Rejected` if its idempotency key is invalid. */
export function commandIntent(name: string, options: CommandOptions | undefined): Intent {
  const key = options?.key
  if (key !== undefined && (typeof key !== 'string' || key === '' || key.length > 256))
    throw new Rejected('`key` must be a string of 1 to 256 characters', { code: 'malformed' })
  return { type: 'command', name, key }
}

/** Describes a call of a query, apart from its input. */
export function queryIntent(name: string, options: ReadOptions | undefined): Intent {
  return { type: 'query', name, local: options?.consistency === 'local' }
}

/** A name is sent in the head of a message, whose size is limited. */
const nameLengthMax = 1024

type CommandOrReadOptions = CommandOptions & ReadOptions

/**
 * Returns the object behind `commands` or `queries`. A client has only the machine's type, and does not know its names
 * at run time. So the object has a method for every name, and the member rejects a name that is not declared.
 *
 * `optionRules` says which options a call may have, and which values are valid for each.
 */
export function methodProxy(
  transport: Transport,
  optionRules: Readonly<Record<string, Rule>>,
  intentOf: (name: string, options: CommandOrReadOptions | undefined) => Intent,
): object {
  // The checks run inside the promise, so an invalid call rejects instead of throwing.
  const call = (name: string, input: unknown, options: CommandOrReadOptions | undefined): Promise<unknown> =>
    new Promise((resolve, reject) => {
      checkCall(name, options, optionRules)
      const text = writeValue(input, 'input')
      if (text.length > valueLengthMax)
        throw new Rejected(`the input of ${name} exceeds ${valueLengthMax / 2 ** 20} MiB`, { code: 'too-large' })

      transport.start(intentOf(name, options), text, resolve, reject, options?.signal)
    })

  const methodNamed = (name: string) => (input: unknown, options?: CommandOrReadOptions) =>
    namingErrorPage(call(name, input, options))

  // `await` looks for `then` on any object, and `JSON.stringify` for `toJSON`. Those must not become remote calls, so
  // no machine may declare them.
  const isMethodName = (name: string): boolean => name !== 'then' && name !== 'toJSON' && name.length <= nameLengthMax
  return new Proxy(
    {},
    { get: (_, name) => (typeof name === 'string' && isMethodName(name) ? methodNamed(name) : undefined) },
  )
}
