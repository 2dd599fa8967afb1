/**
 * A machine may declare named `commands` and `queries` instead of one `apply` function. `Handlers` validates those
 * declarations, and finds the function for each call. A declared command appears in the log as `[name, input]`.
 *
 * A machine has a version. During a rolling deployment, new code runs while the cluster still has an older version. For
 * that time, a definition may include the `previous` definition, and a `rollout` that lists the calls that are safe.
 *
 * @module
 */
import { recognizeInAllCopies, Rejected } from '../../core/index.ts'
import type { MachineApi } from './api-types.ts'
import type { Declarations } from './handler-types.ts'
import { checkedRollout, runsEarly, type AnyRollout } from './rollout.ts'
import type { CommandContext } from '../contract/command-context.ts'
import { newestLevel } from '../log/levels.ts'
import type { WayOfExecution } from '../log/operations.ts'
import { buildHandlers, checkedSchema, plainEntriesOf, type Handler } from './handler-table.ts'

/** The declarations before they are validated. JavaScript callers can pass anything. */
export type GivenDeclarations = Partial<Declarations<unknown, unknown, unknown, unknown>> & {
  readonly apply?: unknown
  readonly previous?: object
  readonly execution?: unknown
}

/**
 * The option `execution`, or `default` without it. From the rule `leaderByDefault` on, that means the leader wherever
 * the engine and the storage allow it. Below the rule, it leaves commands where they run.
 */
export type ExecutionSetting = WayOfExecution | 'default'

/** The fields of a definition that belong to declared commands and queries. */
export const declarationFields: readonly (keyof GivenDeclarations)[] = [
  'commands',
  'queries',
  'inputs',
  'internal',
  'rollout',
  'execution',
]

/** An unknown name comes from a caller and may be huge, so an error quotes only this much of it. */
const shownNameLengthMax = 100

/** The commands and queries that one version of a machine declares. */
export class Handlers {
  static {
    // A machine from a release with other rules would not follow those of the member.
    recognizeInAllCopies(this, `Handlers of level ${newestLevel}`)
  }

  /** Carries the machine's types for the compiler. It is never set. */
  declare readonly types?: MachineApi
  readonly version: number
  readonly commands: ReadonlyMap<string, Handler>
  readonly queries: ReadonlyMap<string, Handler>
  /**
   * The oldest version of the state on which these handlers run. That is normally `version`. But suppose that version 3
   * has a `rollout` from version 2, and no `previous` definition. Its handlers then serve version 2 as well.
   */
  readonly oldest: number
  readonly execution: ExecutionSetting
  private readonly previous: Handlers | undefined
  private readonly rollout: AnyRollout | undefined

  /** Throws a `TypeError` if the declarations are invalid. `withoutOption` is the setting if they lack `execution`. */
  constructor(given: GivenDeclarations, version: number, withoutOption: ExecutionSetting = 'default') {
    const { commands, queries = {}, inputs = {}, internal = [], execution } = given
    if (given.apply !== undefined) throw new TypeError('define either `commands` or `apply`, not both')
    if (!Array.isArray(internal)) throw new TypeError('internal: expected an array of names')
    if (execution !== undefined && execution !== 'all' && execution !== 'leader')
      throw new TypeError(`execution: expected 'leader' or 'all', not ${JSON.stringify(execution)}`)

    const schemaEntries = plainEntriesOf(inputs, 'inputs')
    const schemas = new Map(schemaEntries.map(([name, schema]) => [name, checkedSchema(name, schema)]))
    this.version = version
    this.execution = execution ?? withoutOption
    this.commands = buildHandlers(commands, 'commands', schemas, internal)
    this.queries = buildHandlers(queries, 'queries', schemas, internal)

    this.previous = given.previous && handlersOf(given.previous)
    this.rollout = given.rollout === undefined ? undefined : checkedRollout(given.rollout, version, this.commands)
    // A `previous` definition has handlers of its own for the older versions.
    this.oldest = given.previous === undefined ? (this.rollout?.from ?? version) : version

    for (const name of this.queries.keys())
      if (this.commands.has(name)) throw new TypeError(`${name} is both a command and a query: rename one of them`)
    this.checkDeclared('inputs', schemas.keys())
    this.checkDeclared('internal', internal)
  }

  /**
   * Whether the definition insists on the leader, with `execution: 'leader'`. Other releases of Synod recognize this
   * class by this name, see `handlersOf`.
   */
  get runsOnLeader(): boolean {
    return this.execution === 'leader'
  }

  /** Throws unless every name is declared. A misspelled name would leave a command unvalidated, or open to clients. */
  private checkDeclared(field: string, names: Iterable<string>): void {
    for (const name of names)
      if (!this.commands.has(name) && !this.queries.has(name))
        throw new TypeError(`${field}: there is no command or query named ${name}`)
  }

  /**
   * Runs a command of the form `[name, input]`. This is an arrow function, because it is passed on as a machine's
   * `apply`.
   */
  readonly apply = (state: unknown, command: unknown, context: CommandContext): unknown => {
    const handler = this.handlerOf(command)
    const input = (command as readonly unknown[])[1]
    return handler.run(state, input, context)
  }

  /**
   * Returns the handler of a command of the form `[name, input]`. Do not reword the errors: they become the outcomes of
   * commands, which are stored, and must be the same on members of different releases.
   */
  handlerOf(command: unknown): Handler {
    if (!Array.isArray(command) || typeof command[0] !== 'string' || command.length > 2)
      throw new TypeError('this machine declares `commands`, so a command must be [name, input]')

    const name = command[0]
    const handler = this.commands.get(name)
    if (handler === undefined)
      throw new TypeError(`the machine has no command named ${name.slice(0, shownNameLengthMax)}`)
    return handler
  }

  /**
   * The source text of all commands, sorted so that the order of their declarations does not matter. Queries and
   * schemas are left out, because they do not affect a replay of the log.
   */
  get source(): string {
    return Array.from(this.commands, ([name, { source }]) => `${name}: ${source}`)
      .toSorted()
      .join('\n')
  }

  /** Returns the handlers that run at a version, or undefined if there are none because it has an `apply` function. */
  at(version: number): Handlers | undefined {
    return version >= this.oldest ? this : this.previous?.at(version)
  }

  /**
   * Whether this call may be proposed while the cluster runs `version`. An earlier version than ours could ignore a
   * part of the input, so it gets only the calls that it declares and that our `rollout` lists.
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
 * Validates a definition and builds its handlers. Returns undefined if it has an `apply` function instead of
 * `commands`. `otherFields` are the fields that this kind of machine accepts beside `declarationFields`.
 */
export function declaredIn(
  given: GivenDeclarations,
  version: number,
  otherFields: readonly string[],
  withoutOption?: ExecutionSetting,
): Handlers | undefined {
  if (given.commands !== undefined) {
    // Refuse unknown fields: with a misspelled `inputs` or `internal`, the machine would run without that protection.
    // `apply` is let through, because the constructor has a better message for it.
    const fields = [...declarationFields, ...otherFields]
    const unknownField = Object.keys(given).find((name) => name !== 'apply' && !fields.includes(name))
    if (unknownField !== undefined)
      throw new TypeError(`unknown option ${unknownField}: use one of ${fields.join(', ')}`)
    return new Handlers(given, version, withoutOption)
  }

  const misplacedField = declarationFields.find((field) => given[field] !== undefined)
  if (misplacedField !== undefined)
    throw new TypeError(`\`${misplacedField}\` requires \`commands\` instead of \`apply\``)
  return undefined
}

/** The singular of each kind of handler, for error messages. */
export const nouns = { commands: 'command', queries: 'query' } as const

/**
 * Looks up a command or a query. Throws `Rejected` if there is none with this name, or if the caller may not use it.
 */
export function declaredHandler(
  handlers: Handlers | undefined,
  kind: keyof typeof nouns,
  name: string,
  caller: 'member' | 'client',
): Handler {
  const handler = handlers?.[kind].get(name)
  if (handler === undefined)
    throw new Rejected(`the machine has no ${nouns[kind]} named ${name.slice(0, shownNameLengthMax)}`, {
      code: 'undeclared',
    })
  if (handler.isInternal && caller === 'client')
    throw new Rejected(`the ${nouns[kind]} ${name} is internal, so clients cannot call it`, { code: 'undeclared' })

  return handler
}

/** Returns the handlers that a finished machine was built with, if any. They are those of its newest version. */
export function handlersOf(machine: object): Handlers | undefined {
  if (!('handlers' in machine)) return undefined

  const { handlers } = machine
  if (handlers instanceof Handlers) return handlers

  // A user's own machine may have a field with this name too.
  const isOfOtherRelease = typeof handlers === 'object' && handlers !== null && 'runsOnLeader' in handlers
  if (isOfOtherRelease)
    throw new TypeError('machine: it was built by another release of synod: install one release, and use it for both')
  return undefined
}
