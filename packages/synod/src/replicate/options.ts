import { defaultEngine, engineNames, faultModels, isEngineName, type EngineName } from '../assembly/names/index.ts'
import { checkSpelling, type Logger } from '../core/index.ts'
import type { EffectOf, Machine, StorageMachine } from '../machine/index.ts'
import { checkAddresses, type Addresses, type AddressOptions } from '../runtime/member-addresses.ts'
import type { ClientsOptions } from './clients/options.ts'
import { type Perform } from './leader/effects.ts'
import { checkName } from './names.ts'

/** The Ed25519 keys with which PBFT members sign their messages, in PEM format. */
export interface ReplicateSigning {
  /** This member's private key. It must not be shared with any other member. */
  readonly key: string
  /** The public keys of all members, by name. They must be the same on every member. */
  readonly publicKeys: Readonly<Record<string, string>>
}

/** Options for `replicate`. The type parameters are inferred from `machine`. */
export interface ReplicateOptions<State, Command, Result, Piece, Effect = never> extends AddressOptions {
  /** This member's data directory. No other process may use it, and it must not be copied to another member. */
  readonly data: string
  /**
   * The address of every member by name, as `host:port`. When the cluster first starts, all members need the same list.
   * After that the members know each other, and an address may change.
   */
  readonly members: Readonly<Record<string, string>>
  /** The state machine. Unless it has `execution: 'leader'`, it must be deterministic, and the same on every member. */
  readonly machine: Machine<State, Command, Result, Piece> | StorageMachine<State, Command, Result, Effect>
  /**
   * Performs the effects that commands request. It runs on the leader, and is retried with backoff if
   * it throws. If the leader fails before it records an effect as done, the next leader performs it again. Each effect
   * is therefore performed at least once; use `id` to detect duplicates. Not allowed with `pbft`.
   */
  readonly perform?: Perform<EffectOf<Result> | NoInfer<Effect>>
  /** Maximum number of calls of `perform` that run at the same time. Default: 16. */
  readonly concurrentEffects?: number
  /** How long a call of `perform` may take before it is aborted and retried, in milliseconds. Default: 5 minutes. */
  readonly effectTimeout?: number
  /**
   * How long idempotency keys are remembered, in milliseconds. The longest setting among the members applies to all
   * keys, including the stored ones. Default: 24 hours.
   */
  readonly keyRetention?: number
  /** Serves the clients of `connect`, and the `synod` command, on a second port. By default there is none. */
  readonly clients?: ClientsOptions
  /** The consensus engine. Default: `raft`. It cannot be changed for an existing data directory. */
  readonly engine?: EngineName
  /** The signing keys. Required with `pbft`, and not allowed with other engines. */
  readonly signing?: ReplicateSigning
  /** Set this for the first start of a member that was added with `addMember`. Default: false. */
  readonly join?: boolean
  /** Receives log messages, for example `console`. By default nothing is logged. */
  readonly log?: Logger
  /** Aborting this signal closes the member. */
  readonly signal?: AbortSignal
  /** How long a call waits for its outcome, in milliseconds. Default: 30,000. */
  readonly timeout?: number
  /** Number of log entries between snapshots. Default: 100,000. */
  readonly snapshotEntries?: number
  /**
   * Minimum time that members wait without hearing from the leader before they elect a new one, in milliseconds.
   * Default: 1,000, which covers round trips of up to 300 ms between members.
   */
  readonly electionTimeout?: number
  /**
   * This member's leader priority, an integer from 0 to 1,000. Leadership moves to the voter with the highest priority
   * that has caught up and stayed healthy. Any voter can still be elected. Not allowed with `pbft`. Default: 0.
   */
  readonly leaderPriority?: number
  /**
   * Set this on every voter after their volumes were restored from snapshots. If too many have lost records to repair
   * each other, the cluster then continues from the best log that is left, and loses any later commands, even
   * acknowledged ones. Not allowed with `pbft`. Default: false.
   */
  readonly acceptRevertedMajority?: boolean
  /**
   * Keeps an upgrade of Synod reversible until `finalizeUpgrade` is called. The cluster keeps its level until
   * then, and lacks what later levels add. Default: false, which finalizes the upgrade once all members run this
   * release.
   */
  readonly holdUpgrade?: boolean
}

const nothing = (): void => undefined
/** The default for `log`. */
export const silent: Logger = { debug: nothing, info: nothing, warn: nothing, error: nothing }

/** The part of `ReplicateOptions` that `checkOptions` reads, without the machine's type parameters. */
type OptionsToCheck = AddressOptions &
  Pick<ReplicateOptions<unknown, unknown, unknown, unknown, unknown>, 'engine' | 'machine' | 'signing' | 'join'> & {
    readonly perform?: unknown
    readonly acceptRevertedMajority?: boolean
    readonly holdUpgrade?: boolean
    readonly keyRetention?: number
    readonly leaderPriority?: number
  }

/** Checks the types at run time, because JavaScript callers can pass anything. */
function checkTypes(options: Readonly<Record<string, unknown>>): void {
  const isObject = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value)

  for (const name of ['node', 'data'])
    if (typeof options[name] !== 'string' || options[name] === '')
      throw new TypeError(`${name} must be a non-empty string`)
  for (const name of ['members', 'machine'])
    if (!isObject(options[name])) throw new TypeError(`${name} must be an object`)
  for (const name of ['holdUpgrade', 'acceptRevertedMajority'])
    if (typeof (options[name] ?? false) !== 'boolean') throw new TypeError(`${name} must be true or false`)

  const machine = options['machine'] as Readonly<Record<string, unknown>>
  checkMachine(machine)
  refuseMisplacedExecution(options, machine)

  const log = (options['log'] === undefined ? silent : options['log']) as Readonly<Record<string, unknown>> | null
  if (Object.keys(silent).some((level) => typeof log?.[level] !== 'function'))
    throw new TypeError('log must be an object with the methods debug, info, warn and error, such as `console`')

  const positiveNumbers = [
    'timeout',
    'electionTimeout',
    'snapshotEntries',
    'concurrentEffects',
    'effectTimeout',
    'keyRetention',
  ]
  for (const name of positiveNumbers) {
    const value = options[name]
    if (value !== undefined && !(typeof value === 'number' && value > 0))
      throw new TypeError(`${name} must be a positive number, not ${JSON.stringify(value)}`)
  }
}

/**
 * Throws if any of these objects has `execution: 'leader'`, which belongs in the machine's definition. Other unknown
 * fields are ignored. Ignoring this one would run nondeterministic commands on every member, and they would diverge.
 */
function refuseMisplacedExecution(...places: readonly Readonly<Record<string, unknown>>[]): void {
  if (places.some((place) => place['execution'] === 'leader'))
    throw new TypeError("`execution: 'leader'` belongs beside `commands`, in the argument of `collections` or `sqlite`")
}

/** A machine is either a `StorageMachine`, with `open` and `versions`, or a `Machine`, with `initial` and `apply`. */
function checkMachine(machine: Readonly<Record<string, unknown>>): void {
  const { versions, snapshot, restore } = machine

  const isStorageMachine = !('initial' in machine) && typeof machine['open'] === 'function'
  if (isStorageMachine) return checkVersions(versions)

  const absent = ['initial', 'apply'].find((name) => typeof machine[name] !== 'function')
  if (absent !== undefined) throw new TypeError(`machine.${absent} must be a function`)
  if ((snapshot === undefined) !== (restore === undefined))
    throw new TypeError('machine: define both `snapshot` and `restore`, or neither')

  // These two fields have no effect on a bare machine. `versioned()` turns such a machine into a `StorageMachine`.
  if ('version' in machine && 'previous' in machine)
    throw new TypeError('machine: pass a machine with `version` and `previous` to `versioned()` first')
}

/**
 * The versions must be ascending integers. They are positive, with one exception that the message leaves out: the first
 * may be 0, provided that a higher one follows.
 */
function checkVersions(versions: unknown): void {
  const exceedsPrevious = (version: number, i: number, all: number[]): boolean =>
    Number.isSafeInteger(version) && version > (all[i - 1] ?? -1)

  const isValid = Array.isArray(versions) && versions.at(-1) > 0 && versions.every(exceedsPrevious)
  if (!isValid) throw new TypeError('machine.versions must be a list of positive integers in ascending order')
}

/**
 * Checks the options of `replicate`, and returns the parsed addresses. Throws a `TypeError` that says what to change.
 */
export function checkOptions({ engine = defaultEngine, machine, ...options }: OptionsToCheck): Addresses {
  checkTypes({ ...options, machine })
  // Unknown options are ignored, except that a likely misspelling of one of these names is an error.
  checkSpelling('replicate', options, ['holdUpgrade', 'keyRetention', 'acceptRevertedMajority'])

  if (!isEngineName(engine)) throw new TypeError(`engine: ${String(engine)} is not one of ${engineNames.join(', ')}`)
  for (const name of Object.keys(options.members)) checkName(name)

  checkPriority(engine, options.leaderPriority)
  if (options.acceptRevertedMajority === true && faultModels[engine].isByzantine)
    throw new TypeError(
      `acceptRevertedMajority: ${engine} cannot trust a member’s claim to the best log: remove the option, and restore a backup instead`,
    )
  if (faultModels[engine].isByzantine) checkByzantine(engine, options)
  else if (options.signing !== undefined) throw new TypeError('signing: only the pbft engine uses signing keys')

  return checkAddresses(options)
}

function checkPriority(engine: EngineName, priority = 0): void {
  if (!Number.isInteger(priority) || priority < 0 || priority > 1000)
    throw new TypeError(`leaderPriority must be an integer from 0 to 1000, not ${JSON.stringify(priority)}`)
  if (priority > 0 && faultModels[engine].isByzantine)
    throw new TypeError(
      `leaderPriority: ${engine} rotates leadership, so that a faulty member cannot claim it: remove the option`,
    )
}

/** Checks the options of a cluster that tolerates Byzantine faults. */
function checkByzantine(engine: EngineName, options: Omit<OptionsToCheck, 'machine'>): void {
  const { members, signing, perform, join = false, insecure = false } = options
  const { min, max } = faultModels[engine].initialMembers
  const names = Object.keys(members)

  // A joining member learns about the cluster from the other members in its list, and needs `min` of them to outvote a
  // faulty one. The list also includes the joining member itself, so it must be one longer.
  const fewest = join ? min + 1 : min
  if (names.length < fewest || names.length > max)
    throw new TypeError(
      `members: ${engine} needs ${fewest} to ${max} members${join ? ', including the joining one' : ''}, but ${names.length} are listed (four tolerate one Byzantine fault)`,
    )

  const missing = names.find((name) => signing?.publicKeys[name] === undefined)
  if (missing !== undefined)
    throw new TypeError(`signing: ${engine} needs every member's public key, but the key for ${missing} is missing`)

  if (perform !== undefined)
    throw new TypeError(
      'perform: with pbft there are no effects, because the member that performs them may be faulty: let each member ' +
        'act on `changes()`, and let the receiver wait for more requests than there can be faulty members',
    )
  if (insecure) throw new TypeError('insecure: Byzantine fault tolerance requires authenticated members: use `tls`')
}
