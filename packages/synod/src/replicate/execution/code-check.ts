/**
 * With `execution: 'leader'`, a member validates a command and forwards it to the leader, which runs it. During a
 * deployment, the leader may have older code than that sender, and would silently ignore a new field of the input.
 *
 * To prevent that, the sender describes what its code does with the input's fields (`ownUseOf`). The leader does the
 * same for its own code, and refuses the command if it would ignore a field that the sender uses (`checkedCommand`).
 * For example, the input is `{ sku, note }`, and the sender's code keeps and reads both fields:
 *
 * | The leader's schema                         | The leader's function   | The command |
 * | ------------------------------------------- | ----------------------- | ----------- |
 * | removes `note`                              | (does not matter)       | is refused  |
 * | is missing, or lets unknown fields through  | does not mention `note` | is refused  |
 * | is missing, or lets unknown fields through  | mentions `note`         | runs        |
 * | declares `note`                             | (does not matter)       | runs        |
 *
 * @module
 */
import { isInstance, Rejected } from '../../core/index.ts'
import { decodeValue, encodeValue, isRichText } from '../../machine/index.ts'
import type { CommandOperation, Handlers, InputSchema } from '../../machine/index.ts'
import { NotPlain } from '../../machine/values/plain-value.ts'
import { validated } from '../calls/validation.ts'
import { fieldDroppedOnlyHere, fieldsNamedOnlyThere, fieldUseOf, type FieldUse } from './field-use.ts'
import { withBuffers, withInvalidField } from './input-copies.ts'
import type { Request } from './messages.ts'

/** A decoded command. */
type NamedCommand = readonly [name: string, input?: unknown]

/** A result that is a promise only if a schema is async. Other results are not awaited, so calls keep their order. */
type Eventually<Value> = Value | Promise<Value>

/** Passes a value to `step`: at once, or when its promise resolves. */
function andThen<Value, Next>(value: Eventually<Value>, step: (value: Value) => Eventually<Next>): Eventually<Next> {
  return isInstance(value, Promise) ? value.then(step) : step(value)
}

/**
 * On the sender: describes what its code does with a command's input. Returns undefined if the code does not declare
 * the command.
 *
 * The description lists the fields that the command's schema removes, and those that the source text of its function
 * mentions. `text` is the encoded command after validation, and `unvalidated` the one before validation, if known.
 */
export function ownUseOf(handlers: Handlers, text: string, unvalidated: string | undefined): FieldUse | undefined {
  const command = decodeValue(text)
  const handler = Array.isArray(command) ? handlers.commands.get(command[0] as string) : undefined
  if (handler === undefined) return undefined

  const [, validatedInput] = command as NamedCommand
  const isChangedBySchema = unvalidated !== undefined && unvalidated !== text
  const [, givenInput] = (isChangedBySchema ? decodeValue(unvalidated) : command) as NamedCommand
  return fieldUseOf(handler, givenInput, validatedInput)
}

/** What the leader needs to compare its own code with the sender's. */
export interface CheckContext {
  /** The commands of the leader's code, and the newest version of the machine that this code has. */
  readonly handlers: Handlers
  /** The name of the leader. */
  readonly leader: string
  /** The newest version of the machine that the sender's code has. */
  readonly senderVersion: number
}

/**
 * On the leader: returns the command to run, whose input is now the output of the leader's own schema. Throws
 * `Rejected` if that schema refuses the input, or if the leader's code is too old for the command.
 *
 * The request has the `command` as the sender has validated it, perhaps also its `unvalidated` text, and in `use` the
 * result of the sender's `ownUseOf`. There are three steps:
 *
 * 1. Return early if the two members' code cannot be compared.
 * 2. If the request has the unvalidated input, run the leader's schema on it. Otherwise keep the sender's input.
 * 3. Compare what both members do with the fields (`compareFields`).
 */
export function checkedCommand(request: Request, context: CheckContext): Eventually<CommandOperation> {
  const { command, unvalidated, use: senderUse } = request
  const { handlers, senderVersion } = context

  // If the sender's newest code does not declare the command, there is nothing to compare. Running the command gives
  // the right outcome: a rejection, or the result of the command in an earlier version of the machine.
  if (senderUse === undefined) return command

  const givenText = unvalidated ?? command.text
  const [name, decodedInput] = decodeValue(givenText) as NamedCommand
  const handler = handlers.commands.get(name)

  if (handler === undefined) {
    // Only the sender has this command. It is a new one, unless the sender's code is the older of the two.
    if (senderVersion >= handlers.version) throw leaderIsOutdated(context, `has no command named ${name}`)
    return command
  }

  // Fields are compared only within one version. If the developer has declared a new version, the machine's options
  // `rollout` and `previous` say which calls the other code handles.
  if (senderVersion !== handlers.version) return command

  // A schema may transform its input, so it must not run twice on the same value. Without `unvalidated`, the only input
  // at hand has already passed the sender's schema, so the leader's schema is skipped.
  const schema = unvalidated === undefined ? undefined : handler.schema
  // Forwarding turns each `Buffer` into a `Uint8Array`, which a schema may refuse. Only "rich" text can contain bytes.
  const mayNeedBuffers = schema !== undefined && isRichText(givenText)
  const givenInput = mayNeedBuffers ? withBuffers(decodedInput) : decodedInput

  const wouldIgnore = (field: string): Rejected =>
    leaderIsOutdated(context, `would ignore the field ${field.slice(0, fieldLengthShown)} of ${name}`)

  /** Runs once the leader's schema has accepted the input, and decides as the table at the top of this file says. */
  const compareFields = ({ value: validatedInput }: { readonly value: unknown }): Eventually<CommandOperation> => {
    // "Here" is the leader, and "there" is the sender. The leader would ignore a field that its own schema removes, but
    // that the sender's schema keeps.
    const leaderUse = fieldUseOf(handler, givenInput, validatedInput)
    const dropped = fieldDroppedOnlyHere(leaderUse, senderUse)
    if (dropped !== undefined) throw wouldIgnore(dropped)

    const text = validatedInput === givenInput ? givenText : encodeCommand(name, validatedInput)
    const checked = { ...command, text }

    // A field that only the sender's function mentions is suspect: it may be new. But if the leader's schema declares
    // the field, the leader's code knows it too, and merely does not read it.
    const suspects = fieldsNamedOnlyThere(leaderUse, senderUse)
    return andThen(firstUndeclared(suspects, schema, givenInput), (field) => {
      if (field !== undefined) throw wouldIgnore(field)
      return checked
    })
  }

  return andThen(validated(name, schema, givenInput), compareFields)
}

/** An error message shows at most this many characters of a field's path. */
const fieldLengthShown = 100

/**
 * Returns the first of these fields that the schema does not declare.
 *
 * A schema cannot be asked for its fields, and it may let unknown ones through. So each field in turn is given an
 * invalid value. If the schema still accepts the input, it does not know that field.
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
  const falseIfRejected = (error: unknown): boolean => {
    if (error instanceof Rejected) return false
    throw error
  }

  try {
    // The command's name appears only in the error, which is discarded, so it can be empty.
    const validation = validated('', schema, input)
    return isInstance(validation, Promise) ? validation.then(() => true, falseIfRejected) : true
  } catch (error) {
    return falseIfRejected(error)
  }
}

function encodeCommand(name: string, input: unknown): string {
  try {
    return encodeValue(input === undefined ? [name] : [name, input], 'command')
  } catch (error) {
    const message = error instanceof NotPlain ? error.message : String(error)
    throw new Rejected(`the leader's schema of ${name} gives a value that cannot be stored: ${message}`, {
      code: 'malformed',
    })
  }
}

function leaderIsOutdated({ leader }: CheckContext, difference: string): Rejected {
  return new Rejected(
    `the code of the leader, member ${leader}, ${difference}: finish the deployment, or make an updated member the leader`,
    { code: 'version-pending' },
  )
}
