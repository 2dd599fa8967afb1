/**
 * During a deployment, the leader may have older code than the member that has validated and forwarded a command. The
 * leader would then silently ignore a new field of the input.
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
 * A schema that removes a field is a reliable sign. A function that does not mention a field is only a guess: a bug fix
 * that starts or ceases to mention the name looks like a new field.
 *
 * @module
 */
import { isInstance, isPlainObject, Rejected } from '../../core/index.ts'
import { decodeValue, encodeValue, isRichText } from '../../machine/index.ts'
import type { CommandOperation, Handler, Handlers, InputSchema } from '../../machine/index.ts'
import { NotPlain } from '../../machine/values/plain-value.ts'
import { validated } from '../base/validation.ts'
import type { FieldUse, Request } from './messages.ts'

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
 * `text` is the encoded command after validation, and `unvalidated` the one before validation, if known.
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

// Finding out which fields a member's code uses

/** Describes what this member's code does with an input. The schema has turned `given` into `output`. */
function fieldUseOf(handler: Handler, given: unknown, output: unknown): FieldUse {
  const dropped = new Set<string>()
  if (given !== output) findDropped(given, output, '', dropped)

  const named = new Set<string>()
  findNamed(given, '', { dropped, identifiers: identifiersOf(handler) }, named)
  return { dropped: [...dropped], named: [...named] }
}

/** Returns the path of a field that this member's schema removes, but the other member's keeps. */
function fieldDroppedOnlyHere(own: FieldUse, other: FieldUse): string | undefined {
  const droppedByOther = new Set(other.dropped)
  return own.dropped.find((path) => !isWithin(path, droppedByOther))
}

/** Returns the names of the fields that the other member's function mentions, but this member's does not. */
function fieldsNamedOnlyThere(own: FieldUse, other: FieldUse): string[] {
  return other.named.filter((name) => !own.named.includes(name))
}

/** Whether `paths` contains this path or one of its parents. For `a.b.c`, it tries `a.b.c`, `a.b` and `a`. */
function isWithin(path: string, paths: ReadonlySet<string>): boolean {
  for (let end = path.length; end > 0; end = path.lastIndexOf('.', end - 1)) {
    if (paths.has(path.slice(0, end))) return true
  }
  return false
}

/**
 * Adds to `dropped` the path of each field that `given` has and `output` lacks. `prefix` is the path so far, such as
 * `items.`. A schema may turn a value into anything, so two values are compared only if both are objects, or both
 * lists.
 */
function findDropped(given: unknown, output: unknown, prefix: string, dropped: Set<string>): void {
  const items = itemsOf(given)
  if (items !== undefined) {
    const keptItems = itemsOf(output) ?? []
    for (const [at, item] of items.entries()) findDropped(item, keptItems[at], prefix, dropped)
    return
  }
  if (!isPlainObject(given) || !isPlainObject(output)) return

  for (const [name, field] of Object.entries(given)) {
    const kept: unknown = Object.hasOwn(output, name) ? Reflect.get(output, name) : undefined
    if (kept === undefined) dropped.add(prefix + name)
    else if (typeof field === 'object') findDropped(field, kept, `${prefix}${name}.`, dropped)
  }
}

interface Search {
  /** The paths to skip, because the schema removes them. */
  readonly dropped: ReadonlySet<string>
  /** The identifiers in the source of the command's function. */
  readonly identifiers: ReadonlySet<string>
}

/** Adds to `named` the name of each field of `value`, at any depth, that the command's function mentions. */
function findNamed(value: unknown, prefix: string, search: Search, named: Set<string>): void {
  const items = itemsOf(value)
  if (items !== undefined) {
    for (const item of items) findNamed(item, prefix, search, named)
    return
  }
  if (!isPlainObject(value)) return

  for (const [name, field] of Object.entries(value)) {
    const isDropped = search.dropped.size > 0 && search.dropped.has(prefix + name)
    if (isDropped) continue

    if (search.identifiers.has(name)) named.add(name)
    if (typeof field === 'object') findNamed(field, `${prefix}${name}.`, search, named)
  }
}

/** Returns the values in an array, a set or a map, and undefined for anything else. */
function itemsOf(value: unknown): readonly unknown[] | undefined {
  if (Array.isArray(value)) return value as unknown[]
  if (isPlainObject(value)) return undefined
  return isInstance(value, Set) || isInstance(value, Map) ? [...value.values()] : undefined
}

const identifierPattern = /[\p{ID_Start}$_][\p{ID_Continue}$]*/gu
const identifiersByHandler = new WeakMap<Handler, ReadonlySet<string>>()

/**
 * Returns the identifiers in the source of a command's function. The names of fields are among them even in compiled or
 * minified code, since those tools do not rename fields.
 */
function identifiersOf(handler: Handler): ReadonlySet<string> {
  const known = identifiersByHandler.get(handler)
  if (known !== undefined) return known

  const identifiers = new Set(handler.source.match(identifierPattern))
  identifiersByHandler.set(handler, identifiers)
  return identifiers
}

// Altered copies of an input, for the leader's schema

/**
 * Returns a copy in which each field with this name, at any depth, has a symbol as its value. No schema expects a
 * symbol, so a schema that accepts the copy does not check the field.
 */
function withInvalidField(input: unknown, field: string): unknown {
  return copyOf(input, (value, name) => (name === field ? Symbol(field) : value))
}

/**
 * Returns a copy in which each `Uint8Array` is a `Buffer`. The caller may have passed a `Buffer`, which arrives at the
 * leader as a plain `Uint8Array`, and a schema that demands a `Buffer` would refuse that. The conversion is safe for
 * other schemas, because a `Buffer` is also a `Uint8Array`.
 */
function withBuffers(input: unknown): unknown {
  // Browsers, in which the simulator can run this code, have no `Buffer`.
  if (typeof Buffer === 'undefined') return input

  return copyOf(input, (value) => (isInstance(value, Uint8Array) ? Buffer.from(value) : value))
}

/**
 * Returns the value to use in place of `value`, or `value` itself. `fieldName` is set if it is a field of an object.
 */
type Replace = (value: unknown, fieldName?: string) => unknown

/** Makes a deep copy of `original`, and passes each value in it through `replace` first. */
function copyOf(original: unknown, replace: Replace, fieldName?: string): unknown {
  const value = replace(original, fieldName)

  if (Array.isArray(value)) return value.map((item) => copyOf(item, replace))
  if (isInstance(value, Set)) return new Set(Array.from(value, (item) => copyOf(item, replace)))
  if (isInstance(value, Map)) return new Map(Array.from(value, ([key, item]) => [key, copyOf(item, replace)]))
  if (!isPlainObject(value)) return value

  return Object.fromEntries(Object.entries(value).map(([key, field]) => [key, copyOf(field, replace, key)]))
}
