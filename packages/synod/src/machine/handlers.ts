/**
 * A machine may declare named `commands` and `queries` instead of one `apply` function. `sqlite`, `collections` and
 * `versioned` pass those declarations to `Handlers`, which validates them and finds the function for each call. A
 * declared command appears in the log as `[name, input]`.
 *
 * @module
 */
import { isPlainObject, Rejected } from '../core/index.ts'
import type { Declarations, InputSchema, MachineApi } from './handler-types.ts'
import { checkedRollout, runsEarly, type AnyRollout } from './rollout.ts'
import type { CommandContext } from './storage.ts'

/** A declared command or query. */
export interface Handler {
  readonly run: (state: unknown, input: unknown, context?: unknown) => unknown
  readonly source: string
  readonly schema: InputSchema | undefined
  readonly isInternal: boolean
}

/** The declarations before they are validated. JavaScript callers can pass anything. */
export type GivenDeclarations = Partial<Declarations<unknown, unknown, unknown, unknown>> & {
  readonly apply?: unknown
  readonly previous?: object
  readonly execution?: unknown
}

export const declarationFields: readonly (keyof GivenDeclarations)[] = [
  'commands',
  'queries',
  'inputs',
  'internal',
  'rollout',
  'execution',
]

/** `await` and `JSON.stringify` call methods with these names. */
const reservedNames = new Set(['then', 'toJSON'])

/** The commands and queries that one version of a machine declares. */
export class Handlers {
  /** Carries the machine's types for the compiler. It is never set. */
  declare readonly types?: MachineApi
  readonly version: number
  readonly commands: ReadonlyMap<string, Handler>
  readonly queries: ReadonlyMap<string, Handler>
  /**
   * The oldest version that these same functions run. That is `version`, unless the definition has a `rollout` and no
   * `previous`: they then also run on the version that the rollout starts from.
   */
  readonly oldest: number
  /** Whether the definition has `execution: 'leader'`. */
  readonly runsOnLeader: boolean
  private readonly previous: Handlers | undefined
  private readonly rollout: AnyRollout | undefined

  /** Throws a `TypeError` if the declarations are invalid. */
  constructor(given: GivenDeclarations, version: number) {
    const { commands, queries = {}, inputs = {}, internal = [], execution = 'all' } = given
    if (given.apply !== undefined) throw new TypeError('define either `commands` or `apply`, not both')
    if (!Array.isArray(internal)) throw new TypeError('internal: expected an array of names')
    if (execution !== 'all' && execution !== 'leader')
      throw new TypeError(`execution: expected 'leader' or 'all', not ${JSON.stringify(execution)}`)

    const schemas = new Map(entriesOf(inputs, 'inputs').map(([name, schema]) => [name, checkedSchema(name, schema)]))
    this.version = version
    this.runsOnLeader = execution === 'leader'
    this.commands = handlersIn(commands, 'commands', schemas, internal)
    this.queries = handlersIn(queries, 'queries', schemas, internal)

    this.previous = given.previous && handlersOf(given.previous)
    this.rollout = given.rollout === undefined ? undefined : checkedRollout(given.rollout, version, this.commands)
    this.oldest = given.previous === undefined ? (this.rollout?.from ?? version) : version

    for (const name of this.queries.keys())
      if (this.commands.has(name)) throw new TypeError(`${name} is both a command and a query: rename one of them`)
    this.checkDeclared('inputs', schemas.keys())
    this.checkDeclared('internal', internal)
  }

  /** A misspelled name would leave a command unvalidated, or open to clients. */
  private checkDeclared(field: string, names: Iterable<string>): void {
    for (const name of names)
      if (!this.commands.has(name) && !this.queries.has(name))
        throw new TypeError(`${field}: there is no command or query named ${name}`)
  }

  /** Applies `[name, input]`. */
  readonly apply = (state: unknown, command: unknown, context: CommandContext): unknown => {
    const handler = this.handlerOf(command)
    const input = (command as readonly unknown[])[1]
    return handler.run(state, input, context)
  }

  /**
   * Returns the handler of `[name, input]`. Its errors become outcomes of commands, which are stored. Do not reword
   * them.
   */
  handlerOf(command: unknown): Handler {
    if (!Array.isArray(command) || typeof command[0] !== 'string' || command.length > 2)
      throw new TypeError('this machine declares `commands`, so a command must be [name, input]')

    const handler = this.commands.get(command[0])
    if (handler === undefined) throw new TypeError(`the machine has no command named ${command[0].slice(0, 100)}`)
    return handler
  }

  /** The text of the commands, whatever their order. Queries and schemas do not affect a replay of the log. */
  get source(): string {
    return Array.from(this.commands, ([name, { source }]) => `${name}: ${source}`)
      .toSorted()
      .join('\n')
  }

  /** Returns the handlers that run at a version, or undefined if that version has an `apply`. */
  at(version: number): Handlers | undefined {
    return version >= this.oldest ? this : this.previous?.at(version)
  }

  /**
   * Whether this call may be proposed while the cluster runs `version`. An earlier version could ignore a part of the
   * input, so it gets only the calls that `rollout` lists.
   */
  allows(version: number, name: string, input: unknown): boolean {
    if (version >= this.version) return true

    const { rollout } = this
    if (rollout === undefined) return false

    const isDeclared = this.at(version)?.commands.has(name) === true
    return isDeclared && runsEarly(rollout, version, name, input)
  }
}

/**
 * Returns the handlers of a definition, or undefined if it has an `apply`. `otherFields` are the options that the caller,
 * such as `sqlite`, accepts beside `declarationFields`.
 */
export function declaredIn(
  given: GivenDeclarations,
  version: number,
  otherFields: readonly string[],
): Handlers | undefined {
  if (given.commands !== undefined) {
    // With a misspelled `inputs` or `internal`, the machine would run without that protection.
    const fields = [...declarationFields, ...otherFields]
    const unknown = Object.keys(given).find((name) => name !== 'apply' && !fields.includes(name))
    if (unknown !== undefined) throw new TypeError(`unknown option ${unknown}: use one of ${fields.join(', ')}`)
    return new Handlers(given, version)
  }

  const stray = declarationFields.find((field) => given[field] !== undefined)
  if (stray !== undefined) throw new TypeError(`\`${stray}\` requires \`commands\` instead of \`apply\``)
  return undefined
}

export const nouns = { commands: 'command', queries: 'query' } as const

/** Throws `Rejected` unless the caller may use a command or a query with this name. */
export function declaredHandler(
  handlers: Handlers | undefined,
  kind: keyof typeof nouns,
  name: string,
  caller: 'member' | 'client',
): Handler {
  const handler = handlers?.[kind].get(name)
  if (handler === undefined)
    throw new Rejected(`the machine has no ${nouns[kind]} named ${name.slice(0, 100)}`, { code: 'undeclared' })
  if (handler.isInternal && caller === 'client')
    throw new Rejected(`the ${nouns[kind]} ${name} is internal, so clients cannot call it`, { code: 'undeclared' })

  return handler
}

/** Returns the handlers of a machine's newest version, if it declares any. */
export function handlersOf(machine: object): Handlers | undefined {
  return 'handlers' in machine && machine.handlers instanceof Handlers ? machine.handlers : undefined
}

function handlersIn(
  functions: unknown,
  field: string,
  schemas: ReadonlyMap<string, InputSchema>,
  internal: readonly unknown[],
): Map<string, Handler> {
  const handlers = new Map<string, Handler>()
  for (const [name, run] of entriesOf(functions, field)) {
    if (typeof run !== 'function') throw new TypeError(`${field}.${name} must be a function`)
    if (Reflect.get(run, Symbol.toStringTag) === 'AsyncFunction')
      throw new TypeError(`${field}.${name} must not be async: do asynchronous work in its caller, or in an effect`)
    if (reservedNames.has(name))
      throw new TypeError(`${field}.${name}: JavaScript calls a method with this name implicitly, so choose another`)

    const isInternal = internal.includes(name)
    handlers.set(name, { run: run.bind(functions), source: String(run), schema: schemas.get(name), isInternal })
  }
  return handlers
}

/** Refuses inherited fields, such as the methods of a class, which would otherwise be silently missing. */
function entriesOf(value: unknown, field: string): [string, unknown][] {
  if (!isPlainObject(value)) throw new TypeError(`${field} must be a plain object with one field for each name`)
  return Object.entries(value)
}

function checkedSchema(name: string, schema: unknown): InputSchema {
  if (typeof (schema as Partial<InputSchema> | undefined)?.['~standard']?.validate !== 'function')
    throw new TypeError(`inputs.${name} must be a Standard Schema, such as a schema of Zod or Valibot`)
  return schema as InputSchema
}
