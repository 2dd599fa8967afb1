/**
 * Finds out whether the leader's code can run a command that a member with other code has accepted, as happens during a
 * deployment. The sender describes what its code does with the input's fields (`ownUseOf`). The leader validates the
 * input again, and refuses the command if its own code would ignore one of those fields (`checkedCommand`).
 *
 * @module
 */
import { isInstance, Rejected } from '../../core/index.ts'
import { decodeValue, encodeValue, isRichText } from '../../machine/index.ts'
import type { CommandOperation, Handlers, InputSchema } from '../../machine/index.ts'
import { NotPlain } from '../../machine/plain-value.ts'
import { validated } from '../calls/validation.ts'
import { droppedField, fieldUseOf, unnamedFields, type FieldUse } from './field-use.ts'
import { withBuffers, withInvalidField } from './input-copies.ts'
import type { Request } from './messages.ts'

type NamedCommand = readonly [name: string, input?: unknown]

/** Called on the member that has accepted the command. Returns undefined if its code does not declare the command. */
export function ownUseOf(handlers: Handlers, text: string, unvalidated: string | undefined): FieldUse | undefined {
  // `text` is the encoded command after validation, and `unvalidated` is the same before it, if that is known.
  const command = decodeValue(text)
  const handler = Array.isArray(command) ? handlers.commands.get(command[0] as string) : undefined
  if (handler === undefined) return undefined

  const [, input] = command as NamedCommand
  const isChanged = unvalidated !== undefined && unvalidated !== text
  const [, given] = isChanged ? (decodeValue(unvalidated) as NamedCommand) : (command as NamedCommand)
  return fieldUseOf(handler, given, input)
}

/** The leader's code, and what it knows of the member that has sent a request. */
export interface Comparison {
  readonly handlers: Handlers
  /** The name of the leader. */
  readonly leader: string
  /** The newest version of the machine that the sender's code has. */
  readonly codeVersion: number
}

/**
 * Called on the leader. Returns the command to run, with the output of this code's schema as its input. The result is a
 * promise only if that schema is async. Throws `Rejected`.
 */
export function checkedCommand(request: Request, comparison: Comparison): Eventually<CommandOperation> {
  const { command, unvalidated, use } = request
  const { handlers, codeVersion } = comparison

  // The sender's newest code does not declare the command either. Running it gives the right outcome: a rejection, or
  // the result of an earlier version's command.
  if (use === undefined) return command

  // Fields are compared only within one version. Between versions, the machine's `rollout` and `previous` say which
  // calls the other code handles.
  const [name, decoded] = decodeValue(unvalidated ?? command.text) as NamedCommand
  const handler = handlers.commands.get(name)
  if (handler === undefined && codeVersion >= handlers.version)
    throw outdated(comparison, `has no command named ${name}`)
  if (handler === undefined || codeVersion !== handlers.version) return command

  // Only an input from before the sender's validation can be validated again.
  const schema = unvalidated === undefined ? undefined : handler.schema
  const given = schema !== undefined && isRichText(unvalidated ?? '') ? withBuffers(decoded) : decoded
  const ignoring = (field: string): Rejected =>
    outdated(comparison, `would ignore the field ${field.slice(0, 100)} of ${name}`)

  const compare = ({ value }: { readonly value: unknown }): Eventually<CommandOperation> => {
    const own = fieldUseOf(handler, given, value)
    const dropped = droppedField(own, use)
    if (dropped !== undefined) throw ignoring(dropped)

    const text = value === given ? (unvalidated ?? command.text) : textOf(name, value)
    const checked = { ...command, text }

    // The leader's function does not name some fields that the sender's does. That is harmless if the leader's schema
    // declares them, because they are not new then.
    return andThen(firstUndeclared(unnamedFields(own, use), schema, given), (field) => {
      if (field !== undefined) throw ignoring(field)
      return checked
    })
  }

  return andThen(validated(name, schema, given), compare)
}

/** A value is awaited only if a schema is async, so that other calls keep their order. */
type Eventually<Value> = Value | Promise<Value>

function andThen<Value, Next>(value: Eventually<Value>, step: (value: Value) => Eventually<Next>): Eventually<Next> {
  return isInstance(value, Promise) ? value.then(step) : step(value)
}

/**
 * Returns the first of these fields that the schema does not declare. A Standard Schema does not list its fields, and may
 * keep unknown ones, so each field is given an invalid value. The schema declares it if it then rejects the input.
 */
function firstUndeclared(
  fields: readonly string[],
  schema: InputSchema | undefined,
  input: unknown,
): Eventually<string | undefined> {
  const [field] = fields
  if (field === undefined) return undefined

  return andThen(accepts(schema, withInvalidField(input, field)), (isAccepted) =>
    isAccepted ? field : firstUndeclared(fields.slice(1), schema, input),
  )
}

function accepts(schema: InputSchema | undefined, input: unknown): Eventually<boolean> {
  const refused = (error: unknown): boolean => {
    if (error instanceof Rejected) return false
    throw error
  }

  try {
    const validation = validated('', schema, input)
    return isInstance(validation, Promise) ? validation.then(() => true, refused) : true
  } catch (error) {
    return refused(error)
  }
}

function textOf(name: string, input: unknown): string {
  try {
    return encodeValue(input === undefined ? [name] : [name, input], 'command')
  } catch (error) {
    const message = error instanceof NotPlain ? error.message : String(error)
    throw new Rejected(`the leader's schema of ${name} gives a value that cannot be stored: ${message}`, {
      code: 'malformed',
    })
  }
}

function outdated({ leader }: Comparison, difference: string): Rejected {
  return new Rejected(
    `the code of the leader, member ${leader}, ${difference}: finish the deployment, or make an updated member the leader`,
    { code: 'version-pending' },
  )
}
