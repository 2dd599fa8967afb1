import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { aBoolean, aFunction, anyValue, aPositiveNumber, aString, checkOptions } from '../../core/index.ts'
import { isPlainObject, messageOf, oneOf } from '../../core/index.ts'
import { WaitMeter } from '../../platform/wait-meter.ts'
import type { Advice, Logger, Rule, Rules } from '../../core/index.ts'
import { checkClients } from '../../replicate/clients/options.ts'
import { defaultTimeout } from '../../replicate/execution/abandonment.ts'
import type { ReplicateOptions } from '../../replicate/options.ts'
import { checkOptions as checkReplicateOptions } from '../../replicate/setup/check-options.ts'
import { checkDataPath } from '../../replicate/setup/data-path.ts'
import { readJoin } from '../../replicate/setup/join-option.ts'
import { loneMember } from '../../replicate/setup/lone-member.ts'
import type { TimeLimits } from '../transactions/scheduler.ts'
import { standardErrorLogger } from '../../runtime/index.ts'
import type { SqlState } from '../sql/contract.ts'
import { buildOf, officialBuild, type Build } from '../pages/engine/build.ts'
import type { StatementOptions } from '../pages/page-storage.ts'
import { PathCounts } from '../pages/sql/paths.ts'
import type { Client as SqlClient, IntMode } from '../client/client-interface.ts'
import { pathInFileUrl } from './file-url.ts'
import { checkHttp, type HttpOptions, type HttpSettings } from '../hrana/http-options.ts'
import { libsqlMachine } from '../storage/machine.ts'
import { usableMemory } from '../hrana/usable-memory.ts'

/** The options with which the member is started. */
export type MemberConfig = ReplicateOptions<SqlState, never, unknown, unknown>

/** The options that mean the same as in `replicate`. */
type SharedOptions = Pick<
  ReplicateOptions<unknown, unknown, unknown, unknown>,
  | 'listen'
  | 'secret'
  | 'tls'
  | 'tlsFiles'
  | 'insecure'
  | 'clients'
  | 'archive'
  | 'create'
  | 'signal'
  | 'timeout'
  | 'electionTimeout'
  | 'snapshotEntries'
  | 'leaderPriority'
  | 'acceptRevertedMajority'
>

/** Options for `createClient`. Those that are not described here mean the same as in `replicate`. */
export interface Config extends Undefinable<SharedOptions> {
  /**
   * This member's data directory. It must not be copied to another member. Clients in one process that name the same
   * directory share one member, and need the same options, except for `create`, `intMode`, `log`, `setup` and `signal`.
   */
  readonly data: string
  /** This member's name in `members`. Without both options, the cluster has one member, which opens no port. */
  readonly node?: string | undefined
  /** The address of every member by name, as `host:port`. At the first start, all members need the same list. */
  readonly members?: Readonly<Record<string, string>> | undefined
  /** How a member with an empty directory starts, as in `replicate`. Default: `'auto'`, which asks the other members. */
  readonly join?: boolean | 'auto' | undefined
  /** The consensus engine. Default: `raft`. It cannot be changed for an existing data directory. */
  readonly engine?: 'raft' | 'multi-paxos' | undefined
  /**
   * An existing SQLite file, such as `file:app.db`, from which a new cluster starts. It may also be a SQL dump, a backup,
   * or a stopped member's directory. Every initial member needs a copy. It is never modified, but `app.db.imported`
   * is written beside it, and a second import needs `create`. Later starts ignore it, and so does a member that joins a
   * cluster. It is an error if `data` has a database that began empty.
   */
  readonly url?: string | undefined
  /**
   * The file of a build of SQLite with FTS3, FTS4, geopoly and any extensions, which `synod replicate build-sqlite` has
   * made. Give all members the same one. Default: the build of SQLite's authors, which has none of those.
   */
  readonly sqliteBuild?: string | undefined
  /**
   * Lets the member start although its tables need a module, a function or a collation that its build of SQLite lacks.
   * It keeps and replicates those tables, but the statements that need the feature fail. Default: false.
   */
  readonly acceptMissingFeatures?: boolean | undefined
  /** Lets other programs use the database at a URL, with the clients that libSQL has. The port keeps the process alive. */
  readonly http?: HttpOptions | undefined
  /** Receives the log messages. By default, warnings and errors are written to standard error. */
  readonly log?: Logger | undefined
  /** The type in which integers are returned. Default: `number`. */
  readonly intMode?: IntMode | undefined
  /**
   * Runs at every start, while other calls wait. Run your migrator here. None of its writes is applied after another
   * member's write that it has not seen. If such a write comes before its first commit, it is called again. If it comes
   * later, or `setup` throws, the member stops, and every call fails with the code `SYNOD_SETUP_FAILED`.
   */
  readonly setup?: ((client: SqlClient) => unknown) | undefined
  /**
   * With `local`, a read needs no quorum, and may miss other members' recent writes. It still sees this client's own.
   * Default: `linearizable`.
   */
  readonly reads?: 'linearizable' | 'local' | undefined
  /**
   * How long a transaction may stay open, in milliseconds. Other writers wait for it. By default, the limit is 5,000
   * while one waits on any member, and 600,000 otherwise. A value that you set applies in both cases. A transaction of
   * the mode `read` delays nobody, and may stay open for 600,000, or for your value if that is higher.
   */
  readonly transactionTimeLimit?: number | undefined
  /**
   * How long a statement, or a whole batch, may run, in milliseconds. It is then stopped, and has changed nothing. The
   * limit does not apply to the writes of `setup`. Default: 600,000.
   */
  readonly statementTimeLimit?: number | undefined
  /** A statement that takes longer than this many milliseconds is logged, without its literals. Default: 1,000. */
  readonly slowStatementTime?: number | undefined
  /** How long `setup` may take, in milliseconds. Replicating its statements does not count. Default: 600,000. */
  readonly setupTimeLimit?: number | undefined
  /** Ignored. It is accepted because `@libsql/client` has it. */
  readonly concurrency?: number | undefined
  /** Must be undefined or empty, because there is no remote database. */
  readonly authToken?: string | undefined
  /** Must be undefined or empty, because there is no remote database. */
  readonly syncUrl?: string | undefined
  /** Must be undefined or empty, because Synod does not encrypt its files. */
  readonly encryptionKey?: string | undefined
}

/** Lets a program pass on values that may be undefined, such as environment variables. */
type Undefinable<Options> = { readonly [Name in keyof Options]: Options[Name] | undefined }

/** The checked options, with their defaults. */
export interface Settings extends ClientSettings, Pick<Config, 'signal'> {
  readonly optionTexts: OptionTexts
  /** The member's storage counts its statements here. */
  readonly paths: PathCounts
  /** The member's storage notes here how many queries wait for a thread. */
  readonly threadQueue: WaitMeter
  readonly build: Build
  readonly http: HttpSettings | undefined
  readonly member: MemberConfig & { readonly log: Logger }
  /** The absolute path of the file in `url`. Undefined if there is none, or if the member joins a cluster. */
  readonly importedFile: string | undefined
  readonly reads: NonNullable<Config['reads']>
  readonly transactionTimeLimits: TimeLimits
  readonly statementOptions: StatementOptions
}

/** The settings in which the clients of one member may differ. */
export interface ClientSettings extends Pick<Config, 'setup'> {
  readonly intMode: IntMode
  readonly setupTimeLimit: number
}

/** The options in which the clients of one member must agree, by name. Equal values have equal texts. */
export type OptionTexts = Readonly<Record<string, string>>

const aTimeLimit: Rule = {
  expected: 'a finite number greater than 0',
  accepts: (value) => aPositiveNumber.accepts(value) && Number.isFinite(value),
}

/** The values of these options are checked by `replicate`'s own rules. */
const sharedRules: Rules<Omit<SharedOptions, 'signal'> & Pick<Config, 'node' | 'members' | 'join' | 'engine' | 'log'>> =
  {
    node: anyValue,
    members: anyValue,
    engine: oneOf('raft', 'multi-paxos'),
    listen: anyValue,
    secret: anyValue,
    tls: anyValue,
    tlsFiles: anyValue,
    insecure: anyValue,
    join: anyValue,
    create: anyValue,
    clients: anyValue,
    archive: anyValue,
    log: anyValue,
    timeout: anyValue,
    electionTimeout: anyValue,
    snapshotEntries: anyValue,
    leaderPriority: anyValue,
    acceptRevertedMajority: anyValue,
  }

const rules = {
  data: aString,
  url: aString,
  intMode: oneOf('number', 'bigint', 'string'),
  sqliteBuild: aString,
  acceptMissingFeatures: aBoolean,
  http: anyValue,
  setup: aFunction,
  reads: oneOf('linearizable', 'local'),
  transactionTimeLimit: aTimeLimit,
  statementTimeLimit: aTimeLimit,
  slowStatementTime: aTimeLimit,
  setupTimeLimit: aTimeLimit,
  signal: { expected: 'an AbortSignal', accepts: (value: unknown) => 'addEventListener' in Object(value) },
  ...sharedRules,
}

/** Options of `@libsql/client` that only tune its connections, or its synchronization with a remote database. */
const ignoredOptions = new Set(['concurrency', 'fetch', 'readYourWrites', 'syncInterval', 'offline'])

const noRemote = 'the members hold the database themselves, and contact no remote one: remove the option'
const noEncryption = 'Synod does not encrypt its files: remove the option, and put `data` on an encrypted volume'

/** Options of `@libsql/client` that are often set from an environment variable, which may be empty. */
const refusedUnlessEmpty: Advice = {
  authToken: noRemote,
  syncUrl: noRemote,
  encryptionKey: noEncryption,
  remoteEncryptionKey: noEncryption,
}

const advice: Advice = {
  ...refusedUnlessEmpty,
  machine: 'its state is always a SQLite database. To run a machine of your own, use `replicate`',
  extensions:
    'SQLite runs as WebAssembly, and cannot load native code. Compile the extensions into a build with ' +
    '`synod replicate build-sqlite`, and pass its file as `sqliteBuild`',
  migrations: 'run your migrator in `setup`',
  holdUpgrade: 'transactions need cluster level 3, and no later one, so there is no upgrade to hold: remove the option',
  switchToPages: 'remove the option. If the data still needs a conversion, the start then says how to do that',
  commandTimeLimit: 'use `transactionTimeLimit`',
}

/** Checks the options of `createClient`. Throws a `TypeError` that says what to change. */
export function readConfig(config: Config): Settings {
  if (typeof config !== 'object' || config === null)
    throw new TypeError("createClient takes an object with its options, such as { data: './data' }")

  const given = Object.fromEntries(Object.entries(config).filter(([name, value]) => hasEffect(name, value)))
  refuseLookalikes(given)
  checkOptions('createClient', given, rules, advice)

  const { url, setup, signal, intMode = 'number', reads = 'linearizable' } = config
  const {
    transactionTimeLimit,
    statementTimeLimit = 600_000,
    setupTimeLimit = 600_000,
    slowStatementTime = 1000,
  } = config
  const transactionTimeLimits = {
    contended: transactionTimeLimit ?? 5000,
    uncontended: transactionTimeLimit ?? 600_000,
    statement: statementTimeLimit,
  }
  const readTimeLimit = Math.max(transactionTimeLimits.uncontended, 600_000)
  const file = url === undefined ? undefined : pathInFileUrl(url)
  const build = config.sqliteBuild === undefined ? officialBuild() : buildIn(config.sqliteBuild)
  const requiresFeatures = config.acceptMissingFeatures !== true
  const counters = { paths: new PathCounts(), threadQueue: new WaitMeter(() => performance.now()) }

  const memoryBytes = usableMemory()
  const times = { timeout: config.timeout ?? defaultTimeout(), statementTimeLimit, slowStatementTime, readTimeLimit }
  const statementOptions = { ...times, memoryBytes, build, requiresFeatures, ...counters }
  const member = memberConfigOf(given, statementOptions)
  const http = config.http === undefined ? undefined : checkHttp(config.http, member)
  const importedFile = readJoin(config.join) === true ? undefined : file

  const ofBuild = { sqliteBuild: build.name, acceptMissingFeatures: !requiresFeatures }
  const optionTexts = optionTextsOf({ ...given, url: file, ...ofBuild, reads, statementTimeLimit, slowStatementTime })
  const own = { setup, signal, intMode, setupTimeLimit }
  const shared = { member, http, optionTexts, importedFile, build, reads, transactionTimeLimits, statementOptions }
  return { ...own, ...shared, ...counters }
}

function buildIn(file: string): Build {
  try {
    return buildOf(readFileSync(file))
  } catch (cause) {
    const remedy = 'name a file that `synod replicate build-sqlite` has made'
    throw new TypeError(`sqliteBuild: cannot load ${file} (${messageOf(cause)}): ${remedy}`, { cause })
  }
}

/** `data` is already known to be the same, and the first client's `create` and `log` serve the member. */
const uncomparedOptions = new Set(['data', 'create', 'intMode', 'log', 'setup', 'setupTimeLimit', 'signal'])

function optionTextsOf(options: Readonly<Record<string, unknown>>): OptionTexts {
  // The order of an object's fields does not matter. Neither does a function, which hot reloading creates anew.
  const withSortedFields = (_: string, value: unknown): unknown =>
    isPlainObject(value) ? Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1)) : value

  const compared = Object.entries(options).filter(([name]) => !uncomparedOptions.has(name))
  return Object.fromEntries(compared.map(([name, value]) => [name, JSON.stringify(value, withSortedFields)]))
}

function hasEffect(name: string, value: unknown): boolean {
  // An undefined secret is kept, so that it is refused. Dropping it would start the member without security.
  if (name === 'secret') return true
  if (value === undefined || ignoredOptions.has(name)) return false
  if (name === 'extensions' && Array.isArray(value)) return value.length > 0

  const isEmpty = value === '' || value === null
  return !(isEmpty && Object.hasOwn(refusedUnlessEmpty, name))
}

/** Explains the values that `replicate` or `@libsql/client` accept. */
function refuseLookalikes({ engine, tls, data }: Readonly<Record<string, unknown>>): void {
  if (engine === 'pbft')
    throw new TypeError(
      "engine: pbft cannot replicate SQLite, because a faulty member could write anything: use 'raft'",
    )
  if (typeof tls === 'boolean')
    throw new TypeError("tls takes this member's certificates as { cert, key, ca }, not a boolean: remove the option")
  if (typeof data === 'string' && data.startsWith('file:'))
    throw new TypeError("data is the path of a directory, such as './data': pass a file to import as `url`")
}

function memberConfigOf(
  given: Readonly<Record<string, unknown>>,
  statementOptions: StatementOptions,
): Settings['member'] {
  const { data } = given
  if (typeof data !== 'string' || data === '') {
    const forUrl = 'url' in given ? '. The file in `url` is imported into it once, and is not modified' : ''
    throw new TypeError(
      `createClient needs \`data\`, the directory in which to keep the database, such as './data'${forUrl}`,
    )
  }
  checkDataPath(data)

  // Without this check, a missing environment variable would give each process a separate database.
  const clusterOption = ['node', 'listen', 'join'].find((name) => name in given && given[name] !== false)
  if (!('members' in given) && clusterOption !== undefined)
    throw new TypeError(`${clusterOption} needs \`members\`: list them, or remove the option to run a single member`)

  if ('members' in given && !('node' in given))
    throw new TypeError("members needs `node`: set it to this member's name in that list")

  const shared = Object.fromEntries(Object.entries(given).filter(([name]) => Object.hasOwn(sharedRules, name)))
  // The member may start again after the process has changed its working directory.
  const member: Settings['member'] = {
    ...loneMember,
    join: 'auto',
    log: standardErrorLogger,
    ...shared,
    data: resolve(data),
    machine: libsqlMachine(statementOptions),
  }

  checkReplicateOptions(member)
  if (member.clients !== undefined) checkClients(member.clients, member)
  return member
}
