/**
 * `collections()`, with which a user defines a state machine whose state is a set of ordered in-memory tables. This
 * file validates the definition and links it to its earlier versions. table-storage.ts holds the data.
 *
 * @module
 */
import type { AnswerIn, ApiOf, CommandIn, Declares, EffectIn, MachineApi } from '../declared/api-types.ts'
import type { Declarations, ExecutionOption, HandlersFor, InputSchemas, None } from '../declared/handler-types.ts'
import { declarationFields, Handlers, type GivenDeclarations } from '../declared/handlers.ts'
import type { Machine } from '../contract/machine.ts'
import type { AnswerOf, EffectOf } from '../values/reply.ts'
import { migrationText, PlainMachine, sourceText, storageMachineOf } from '../plain/plain-machine.ts'
import type { CommandContext } from '../contract/command-context.ts'
import type { StorageMachine } from '../contract/storage.ts'
import type { Synchronous } from '../values/state-checks.ts'
import type { ReadonlyTables, Tables, TableSchema } from './table.ts'
import type { TablesDefinition } from './table-storage.ts'
import { TablesMachine, type TablesVersion } from './tables-machine.ts'

/** The third argument of `collections`, for a rolling upgrade. */
export interface CollectionsOptions<Schema extends TableSchema, OldState, OldResult, OldEffect> {
  /** A positive integer, one higher than that of `previous`. Default: 1. */
  readonly version?: number
  /**
   * The unchanged definition of the previous version: a result of `collections` or `versioned`, or a `Machine`, which
   * has version 0. It runs until all voters support this one, and whenever a member replays commands from before the
   * switch.
   */
  readonly previous?: Machine<OldState, never, OldResult> | StorageMachine<OldState, never, OldResult, OldEffect>
  /**
   * Converts the data, at the same log index on all members. Tables keep their entries by name, new ones start empty,
   * and those missing from the schema are dropped. `previous` is the read-only state from before the switch. If it
   * throws, the cluster stays on the previous version. It must be deterministic, because it runs on every member.
   *
   * It runs in one step, so rewriting a million entries pauses the cluster for seconds. To avoid that, let `apply`
   * accept both shapes of a value.
   */
  migrate?(state: Tables<Schema>, previous: OldState, context: CommandContext): undefined
}

type AnyOptions = CollectionsOptions<TableSchema, unknown, unknown, unknown>

/**
 * Defines a state machine whose state is a set of ordered in-memory tables. `apply` changes them in place, so the cost
 * of a command does not depend on the size of the state. Snapshots are written while commands continue.
 *
 *     const machine = collections({ hits: table<string, number>() }, ({ hits }, page: string) => {
 *       hits.set(page, (hits.get(page) ?? 0) + 1)
 *       return hits.get(page)
 *     })
 *
 * `apply` must be deterministic and synchronous, and gets the time and random numbers from its context. `propose`
 * resolves with its result, which must be undefined or a value that a table could store. If it throws, its changes are
 * rolled back and the command is rejected. To request effects, declare the context as `CommandContext<YourEffect>`.
 *
 * Throws a `TypeError` if the definition is invalid.
 */
export function collections<
  Schema extends TableSchema,
  Command,
  Result,
  Effect = never,
  OldState = never,
  OldResult = never,
  OldEffect = never,
>(
  schema: Schema,
  apply: (state: Tables<Schema>, command: Command, context: CommandContext<Effect>) => Synchronous<Result>,
  options?: CollectionsOptions<Schema, OldState, OldResult, OldEffect>,
): StorageMachine<
  ReadonlyTables<Schema> | OldState,
  Command,
  Result | AnswerOf<OldResult>,
  Effect | OldEffect | EffectOf<OldResult>
>
// This overload is last, because TypeScript explains a mistake only in terms of the last one.
/**
 * Defines a state machine whose state is a set of ordered in-memory tables, with declared commands and queries.
 * Commands change the tables in place.
 *
 *     const machine = collections({ hits: table<string, number>() }, {
 *       commands: { visit({ hits }, page: string) { hits.set(page, (hits.get(page) ?? 0) + 1) } },
 *       queries: { hits: ({ hits }, page: string) => hits.get(page) ?? 0 },
 *     })
 *
 * Only the leader runs a command. With `execution: 'all'` or `pbft`, every member runs each command, which must then be deterministic.
 *
 * Throws a `TypeError` if the definition is invalid.
 */
export function collections<
  // The types of this version: its tables, its commands, its queries, the schemas that validate their inputs, and the
  // names that the definition lists as `internal`.
  Schema extends TableSchema,
  Commands extends HandlersFor<'command', Tables<Schema>, Inputs>,
  Queries extends HandlersFor<'query', ReadonlyTables<Schema>, Inputs>,
  Inputs extends InputSchemas = None,
  Internal extends keyof Commands | keyof Queries = never,
  // The types of `previous`, or `never` without it. The result includes them, because the cluster runs the previous
  // version until all voters support this one.
  OldCommand = never,
  OldResult = never,
  OldEffect = never,
  OldApi extends MachineApi = never,
  OldState = never,
>(
  schema: Schema,
  definition: Declarations<Commands, Queries, Inputs, Internal> &
    ExecutionOption &
    Omit<CollectionsOptions<Schema, OldState, never, never>, 'previous'> & {
      readonly previous?:
        | Machine<OldState, OldCommand, OldResult>
        | (StorageMachine<OldState, OldCommand, OldResult, OldEffect> & Partial<Declares<OldApi>>)
    },
): StorageMachine<
  // The machine's state, commands, results and effects. `Declares` adds the types of the named commands and queries.
  ReadonlyTables<Schema> | OldState,
  CommandIn<Commands> | OldCommand,
  AnswerIn<Commands> | AnswerOf<OldResult>,
  EffectIn<Commands> | EffectOf<OldResult> | OldEffect
> &
  Declares<ApiOf<Commands, Queries, Inputs, Internal, OldApi>>
// The implementation of both overloads.
export function collections(
  schema: TableSchema,
  applyOrDefinition: TablesDefinition['apply'] | (GivenDeclarations & AnyOptions),
  options?: AnyOptions,
): StorageMachine<unknown, unknown, unknown, unknown> {
  if (typeof applyOrDefinition === 'function') return tablesMachine(schema, applyOrDefinition, options ?? {})

  // The cast allows for a JavaScript caller who has omitted the argument.
  if ((applyOrDefinition as GivenDeclarations | undefined)?.commands === undefined)
    throw new TypeError('the second argument of `collections` must be a function, or an object with `commands`')
  if (options !== undefined) throw new TypeError('pass the options beside `commands`, not as a third argument')

  // `Handlers` turns the declared commands into one `apply` function, so that both overloads continue in the same way.
  const handlers = new Handlers(applyOrDefinition, applyOrDefinition.version ?? 1)
  return tablesMachine(schema, handlers.apply, applyOrDefinition, handlers)
}

/**
 * Validates one version, and returns a machine with that version after all those of `options.previous`. `handlers` is
 * given if the user has declared commands. `apply` is then Synod's own function that dispatches to them.
 */
function tablesMachine(
  schema: TableSchema,
  apply: TablesDefinition['apply'],
  options: AnyOptions,
  handlers?: Handlers,
): TablesMachine {
  const { version = 1, previous } = options
  const extraOptions = handlers === undefined ? [] : declarationFields
  checkDefinition(schema, options, extraOptions)

  // `earlier` has all earlier versions. Without `previous`, it is a plain machine that has none.
  const earlier = previous === undefined ? new PlainMachine([]) : storageMachineOf(previous)
  // Versions must be consecutive. Without `previous`, any version is allowed.
  const last = earlier.versions.at(-1)
  if (last !== undefined && last !== version - 1)
    throw new TypeError(`version must be ${last + 1}, because \`previous\` has version ${last}`)

  const newest = describeVersion(schema, apply, options, handlers)
  if (earlier instanceof TablesMachine)
    return new TablesMachine(earlier.plain, [...earlier.tablesVersions, newest], handlers)

  // This is the first version with tables.
  if (!(earlier instanceof PlainMachine))
    throw new TypeError('previous must be a `Machine`, or a result of `collections` or `versioned`')
  if (previous !== undefined && newest.migrate === undefined)
    throw new TypeError('migrate is required, to copy the state of `previous` into the tables')

  return new TablesMachine(earlier, [newest], handlers)
}

/** Describes one version, with the source texts from which a member notices that the user's code has changed. */
function describeVersion(
  schema: TableSchema,
  apply: TablesDefinition['apply'],
  options: AnyOptions,
  handlers: Handlers | undefined,
): TablesVersion {
  const { version = 1 } = options
  const migrate = options.migrate?.bind(options)

  // With declared commands, the text of `apply` says nothing about the user's code. `handlers.source`, the text of the
  // commands, takes its place.
  const userCode = handlers ? { ...options, apply: handlers.source } : { apply, migrate }
  return {
    version,
    names: Object.keys(schema),
    apply,
    migrate,
    // The text of `apply` and `migrate` together, and then that of `migrate` alone.
    source: sourceText(userCode),
    migration: migrationText(options),
  }
}

/**
 * Checks the types at run time, because JavaScript callers can pass anything. `extraOptions` names the options that are
 * allowed beside `version`, `previous` and `migrate`. Only a definition with `commands` has any, such as `execution`.
 */
function checkDefinition(schema: TableSchema, options: AnyOptions, extraOptions: readonly string[]): void {
  const entries = Object.entries<{ readonly kind?: unknown } | undefined>(schema)
  if (entries.length === 0) throw new TypeError('the schema must declare at least one table')
  for (const [name, declaration] of entries)
    if (declaration?.kind !== 'table') throw new TypeError(`${name} in the schema must be a result of \`table()\``)

  const allowed = [...extraOptions, 'version', 'previous', 'migrate']
  if ('execution' in options && !allowed.includes('execution'))
    throw new TypeError('`execution` requires `commands` instead of `apply`')

  const unknown = Object.keys(options).find((name) => !allowed.includes(name))
  if (unknown !== undefined)
    throw new TypeError(`unknown option ${unknown}: use ${allowed.slice(0, -1).join(', ')} or migrate`)

  const { version = 1 } = options
  if (!Number.isSafeInteger(version) || version < 1)
    throw new TypeError(`version must be a positive integer, not ${String(version)}`)
}
