import { sharedWeakMap } from '../../core/index.ts'
import { declaredIn, type GivenDeclarations, type Handlers } from '../../machine/index.ts'
import type {
  AnswerIn,
  ApiOf,
  CommandIn,
  Declarations,
  Declares,
  EffectIn,
  ExecutionOption,
} from '../../machine/index.ts'
import type { HandlersFor, InputSchemas, MachineApi, None } from '../../machine/index.ts'
import type { CommandContext, StorageMachine, Synchronous } from '../../machine/index.ts'
import type { Database, ReadonlyDatabase } from '../database.ts'
import { libraryName } from '../statements/dialect.ts'
import { fingerprintOf } from './migrations.ts'
import { nodeSqlite } from '../node-sqlite.ts'
import type { Definition } from './definitions.ts'
import { SqliteStorage } from './sqlite-storage.ts'

/** The argument of `sqlite`. */
export interface SqliteOptions<Command, Result, Effect = never, OldResult = never, OldEffect = never> {
  /**
   * The SQL scripts that build the schema, oldest first. Their number is the machine's version. Never edit one that has
   * run: append another. If commands run on every member, a change to them also needs a new script, which may be
   * empty. When a new cluster runs the scripts, SQL's date functions see the start of 1970 as the current time, and a
   * script that evaluates `random()` or `randomblob()` is refused.
   */
  readonly migrations: readonly string[]
  /**
   * Applies a command, and returns the result for `propose`. It must be synchronous, and depend only on its arguments.
   * If it throws, its changes are rolled back, and `propose` throws `Rejected`.
   */
  readonly apply: (db: Database, command: Command, context: CommandContext<Effect>) => Synchronous<Result>
  /**
   * The machine that the cluster runs before this one, with fewer migrations. Its `apply` is used until all voters have
   * the new code, and for replaying the commands from before the switch.
   */
  readonly previous?: SqliteMachine<never, OldResult, OldEffect>
}

/** The result of `sqlite`. */
export interface SqliteMachine<Command, Result, Effect = never> extends StorageMachine<
  ReadonlyDatabase,
  Command,
  Result,
  Effect
> {
  /** The migrations of this version, for the next version to extend. */
  readonly migrations: readonly string[]
}

/**
 * The code for one version of a machine: its `version` and its `apply`. `source` is the text of that code, from which
 * members compute a checksum to compare.
 */
type DefinitionWithSource = Definition & { readonly source: string }

/**
 * Remembers the definitions of each machine that `sqlite` has returned, in case a later machine names it as `previous`.
 */
const definitionsOf = sharedWeakMap<object, readonly DefinitionWithSource[]>('sqliteDefinitions')

/**
 * Creates a machine for `replicate` whose state is a SQLite database, the file `state.sqlite` in each member's data
 * directory. It needs Node.js 24.12 or later, and does not work with PBFT.
 *
 * In `apply` and in migrations, `random()`, `randomblob()`, `'now'` and `CURRENT_TIMESTAMP` give the same result on
 * every member. SQL that cannot be made deterministic throws an error that says why.
 */
export function sqlite<Command, Result, Effect = never, OldResult = never, OldEffect = never>(
  options: SqliteOptions<Command, Result, Effect, OldResult, OldEffect>,
): SqliteMachine<Command, Result | OldResult, Effect | OldEffect>
// The next overload must stay the last one, because TypeScript explains a wrong call only in terms of the last
// overload. Its type parameters are all inferred from the options:
//
// - `Commands` and `Queries` are the user's functions, by name. `CommandIn`, `AnswerIn` and `EffectIn` extract the
//   types of the commands, of their results, and of their effects.
// - `Inputs` are the schemas that validate inputs, and `Internal` names the functions that clients cannot call.
// - The `Old…` types are those of `previous`.
//
// `Declares<ApiOf<…>>` attaches all this to the result, so that `replicate` and `connect` can offer typed methods.
/**
 * Creates a machine with declared commands and queries, instead of one `apply` function. By default, only the leader
 * runs a command, and all members repeat the statements that write. Its SQL must therefore be deterministic.
 */
export function sqlite<
  Commands extends HandlersFor<'command', Database, Inputs>,
  Queries extends HandlersFor<'query', ReadonlyDatabase, Inputs>,
  Inputs extends InputSchemas = None,
  Internal extends keyof Commands | keyof Queries = never,
  OldCommand = never,
  OldResult = never,
  OldEffect = never,
  OldApi extends MachineApi = never,
>(
  options: Declarations<Commands, Queries, Inputs, Internal> &
    ExecutionOption &
    Omit<SqliteOptions<never, never>, 'apply' | 'previous'> & {
      readonly previous?: SqliteMachine<OldCommand, OldResult, OldEffect> & Partial<Declares<OldApi>>
    },
): SqliteMachine<CommandIn<Commands> | OldCommand, AnswerIn<Commands> | OldResult, EffectIn<Commands> | OldEffect> &
  Declares<ApiOf<Commands, Queries, Inputs, Internal, OldApi>>
export function sqlite(
  options: GivenDeclarations & Omit<SqliteOptions<never, unknown, unknown, unknown, unknown>, 'apply'>,
): SqliteMachine<unknown, unknown, unknown> {
  // This throws if Node.js is too old.
  nodeSqlite()

  const { previous } = options
  const migrations = checkedMigrations(options.migrations)

  // `handlers` is undefined unless the options declare `commands`.
  const otherAllowedOptions = ['migrations', 'previous']
  const handlers = declaredIn(options, migrations.length, otherAllowedOptions)
  const apply = handlers?.apply ?? options.apply
  if (typeof apply !== 'function') throw new TypeError('apply: expected a function, unless you define `commands`')

  const newest = {
    version: migrations.length,
    apply: apply as Definition['apply'],
    source: handlers?.source ?? String(apply),
  }

  // During a deployment, the cluster still has an earlier version of the schema, and needs code for that version too.
  const earlier =
    previous === undefined ? rolloutDefinitions(newest, handlers) : earlierDefinitions(previous, migrations)
  const definitions = [...earlier, newest]

  const machine: SqliteMachine<unknown, unknown, unknown> & { readonly handlers: Handlers | undefined } = {
    handlers,
    migrations,
    versions: definitions.map(({ version }) => version),
    // Members publish checksums of the texts from `sourceOf` and `migrationOf`, to notice if their code or their
    // migrations differ. Version N is created by the migration at position N - 1.
    sourceOf(version) {
      const definition = definitions.find((candidate) => candidate.version === version)
      return `${definition?.source}${migrations[version - 1]}`
    },
    migrationOf: (version) => migrations.slice(0, version).map(fingerprintOf).join(),
    kindOf: () => 'sqlite',
    library: libraryName(),
    // `migrations` always goes back to the first version, so a database of any earlier version can be brought up to
    // date.
    keepsAllMigrations: true,
    open(storageOptions) {
      if (storageOptions.isByzantine)
        throw new TypeError(
          'sqlite() does not work with the pbft engine, which needs snapshots that are identical byte for byte on all ' +
            'members: use collections(), or another engine',
        )
      return new SqliteStorage(migrations, definitions, storageOptions)
    },
  }

  definitionsOf.set(machine, definitions)
  return machine
}

/** Returns a copy. It checks the types at run time, because JavaScript callers can pass anything. */
function checkedMigrations(given: readonly string[]): readonly string[] {
  if (!Array.isArray(given) || given.length === 0)
    throw new TypeError('migrations: expected an array with at least one SQL script')

  const migrations: readonly string[] = [...given]
  const invalid = migrations.findIndex((sql) => typeof sql !== 'string')
  if (invalid >= 0) throw new TypeError(`migrations: migration ${invalid + 1} is not a string`)
  return migrations
}

/**
 * Lets the newest code stand in for the earlier versions, back to the one that the option `rollout` starts from.
 * That version is `handlers.oldest`. Without the option, the list is empty.
 */
function rolloutDefinitions(newest: DefinitionWithSource, handlers: Handlers | undefined): DefinitionWithSource[] {
  const definitions: DefinitionWithSource[] = []
  for (let version = handlers?.oldest ?? newest.version; version < newest.version; version++)
    definitions.push({ ...newest, version, writtenFor: newest.version })
  return definitions
}

/** Returns the definitions of `previous`. Throws a `TypeError` unless `migrations` extends its migrations. */
function earlierDefinitions(
  previous: Pick<SqliteMachine<never, unknown>, 'migrations'>,
  migrations: readonly string[],
): readonly DefinitionWithSource[] {
  const definitions = definitionsOf.get(previous)
  if (definitions === undefined) throw new TypeError('previous: expected a machine that sqlite() has returned')
  if (previous.migrations.length >= migrations.length)
    throw new TypeError(
      "migrations: a new version needs more migrations than `previous`; append '' if the schema stays",
    )

  const edited = previous.migrations.findIndex((sql, at) => fingerprintOf(sql) !== fingerprintOf(migrations[at] ?? ''))
  if (edited >= 0) throw new TypeError(`migrations: migration ${edited + 1} differs from that of \`previous\``)
  return definitions
}
