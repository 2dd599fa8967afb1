import { defaultEngine, engineNames, faultModels, isEngineName, type EngineName } from '../../assembly/names/index.ts'
import {
  anyValue,
  checkOptions as checkOptionNames,
  checkValue,
  isRestoreName,
  readSwitch,
  restoreNameRule,
  type Rules,
} from '../../core/index.ts'
import { aConsentDate } from '../../runtime/creation-consent.ts'
import { checkAddresses, type Addresses, type AddressOptions } from '../../runtime/member-addresses.ts'
import { checkArchive, type ArchiveOptions } from '../archive/options.ts'
import { checkName } from '../base/names.ts'
import { silent, type ReplicateOptions } from '../options.ts'
import { readJoin } from './join-option.ts'
import { isLone, loneAddresses } from './lone-member.ts'
import { memberSecretsIn } from './member-secret.ts'

/** The part of `ReplicateOptions` that `checkOptions` reads, without the machine's type parameters. */
type OptionsToCheck = AddressOptions &
  Pick<ReplicateOptions<unknown, unknown, unknown, unknown, unknown>, 'engine' | 'machine' | 'signing' | 'join'> & {
    readonly secret?: unknown
    readonly perform?: unknown
    readonly archive?: ArchiveOptions
    readonly acceptRevertedMajority?: boolean | string
    readonly holdUpgrade?: boolean
    readonly keyRetention?: number
    readonly leaderPriority?: number
  }

/** Lists the names of the options. Their values are checked by the functions below, which give more specific advice. */
const knownOptions: Rules<ReplicateOptions<unknown, unknown, unknown, unknown, unknown>> = {
  node: anyValue,
  members: anyValue,
  data: anyValue,
  machine: anyValue,
  listen: anyValue,
  secret: anyValue,
  tls: anyValue,
  tlsFiles: anyValue,
  insecure: anyValue,
  perform: anyValue,
  concurrentEffects: anyValue,
  effectTimeout: anyValue,
  commandTimeLimit: anyValue,
  keyRetention: anyValue,
  clients: anyValue,
  archive: anyValue,
  engine: anyValue,
  signing: anyValue,
  join: anyValue,
  create: anyValue,
  log: anyValue,
  signal: anyValue,
  timeout: anyValue,
  snapshotEntries: anyValue,
  electionTimeout: anyValue,
  leaderPriority: anyValue,
  acceptRevertedMajority: anyValue,
  holdUpgrade: anyValue,
}

/**
 * Checks the options of `replicate`, and returns the parsed addresses. Throws a `TypeError` that says what to change.
 */
export function checkOptions({ engine = defaultEngine, machine, ...options }: OptionsToCheck): Addresses {
  checkTypes({ ...options, machine })
  checkOptionNames('replicate', options, knownOptions)

  if (!isEngineName(engine)) throw new TypeError(`engine: ${String(engine)} is not one of ${engineNames.join(', ')}`)
  for (const name of Object.keys(options.members)) checkName(name)

  if (options.archive !== undefined) checkArchive(options.archive, machine, faultModels[engine].isByzantine)
  checkPriority(engine, options.leaderPriority)
  if (faultModels[engine].isByzantine) checkByzantine(engine, options)
  else if (options.signing !== undefined) throw new TypeError('signing: only the pbft engine uses signing keys')

  const hasSecret = memberSecretsIn(options) !== undefined
  if (isLone(options)) return loneAddresses
  if (faultModels[engine].isByzantine) return checkAddresses(options)
  return checkAddresses(options, hasSecret ? 'given' : 'absent')
}

/** Throws if the options have no machine. `synod/libsql` has functions of the same names whose options need none. */
export function requireMachine(machine: unknown): void {
  if (machine === undefined)
    throw new TypeError(
      "machine must be an object. If these are the options of `createClient`, use the functions of 'synod/libsql'",
    )
}

/** Checks the types at run time, because JavaScript callers can pass anything. */
function checkTypes(options: Readonly<Record<string, unknown>>): void {
  const isObject = (value: unknown): boolean => typeof value === 'object' && value !== null && !Array.isArray(value)

  for (const name of ['node', 'data'])
    if (typeof options[name] !== 'string' || options[name] === '')
      throw new TypeError(`${name} must be a non-empty string`)
  requireMachine(options['machine'])
  for (const name of ['members', 'machine'])
    if (!isObject(options[name])) throw new TypeError(`${name} must be an object`)
  if (typeof (options['holdUpgrade'] ?? false) !== 'boolean')
    throw new TypeError(`holdUpgrade must be true or false, not ${shown(options['holdUpgrade'])}`)
  checkConsent(options['acceptRevertedMajority'] ?? false)
  // This throws for text that means neither true nor false.
  readJoin(options['join'])
  checkValue('create', options['create'] ?? '', aConsentDate)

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
    'commandTimeLimit',
    'keyRetention',
  ]
  for (const name of positiveNumbers) {
    const value = options[name]
    if (value !== undefined && !(typeof value === 'number' && value > 0))
      throw new TypeError(`${name} must be a positive number, not ${shown(value)}`)
  }

  if (options['commandTimeLimit'] === Infinity)
    throw new TypeError('commandTimeLimit must be finite, or a command that never ends would stall the cluster forever')
}

/** Text such as 'false' is refused, because it is neither a boolean nor a name. */
function checkConsent(consent: unknown): void {
  if (typeof consent === 'boolean' || (typeof consent === 'string' && isRestoreName(consent))) return

  const given = typeof consent === 'object' ? 'an object' : shown(consent)
  throw new TypeError(`acceptRevertedMajority must be true or false, or a string with ${restoreNameRule}, not ${given}`)
}

/** Writes a value for an error message. JSON would turn NaN, as from an unset environment variable, into null. */
function shown(value: unknown): string {
  return typeof value === 'number' ? String(value) : JSON.stringify(value)
}

/**
 * Throws if any of these objects has `execution: 'leader'`, which belongs in the machine's definition. A machine may
 * have other fields, but ignoring this one would run nondeterministic commands on every member, and they would diverge.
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
  // The first version has no predecessor, and is compared with -1.
  const exceedsPrevious = (version: number, i: number, all: number[]): boolean =>
    Number.isSafeInteger(version) && version > (all[i - 1] ?? -1)

  const isValid = Array.isArray(versions) && versions.at(-1) > 0 && versions.every(exceedsPrevious)
  if (!isValid) throw new TypeError('machine.versions must be a list of positive integers in ascending order')
}

function checkPriority(engine: EngineName, priority = 0): void {
  if (!Number.isInteger(priority) || priority < 0 || priority > 1000)
    throw new TypeError(`leaderPriority must be an integer from 0 to 1000, not ${shown(priority)}`)
  if (priority > 0 && faultModels[engine].isByzantine)
    throw new TypeError(
      `leaderPriority: ${engine} rotates leadership, so that a faulty member cannot claim it: remove the option`,
    )
}

/** Checks the options of a cluster that tolerates Byzantine faults. */
function checkByzantine(engine: EngineName, options: Omit<OptionsToCheck, 'machine'>): void {
  const { members, signing, perform } = options
  const join = readJoin(options.join)
  const insecure = readSwitch('insecure', options.insecure)
  const { min, max } = faultModels[engine].initialMembers
  const names = Object.keys(members)

  if ('secret' in options)
    throw new TypeError(
      `secret: with ${engine}, a faulty member could use a shared secret to pose as the others: remove the option, and use \`tls\``,
    )

  if (join === 'auto')
    throw new TypeError(
      `join: ${engine} admits a member only with the consent of a quorum, so 'auto' is not allowed: use \`addMember\` and \`join: true\``,
    )

  if ((options.acceptRevertedMajority ?? false) !== false)
    throw new TypeError(
      `acceptRevertedMajority: ${engine} cannot trust a member’s claim to the best log: remove the option, and restore a backup instead`,
    )

  // A joining member learns about the cluster from the other members in its list, and needs `min` of them to outvote a
  // faulty one. The list also includes the joining member itself, so it must be one longer.
  const fewest = join ? min + 1 : min
  if (names.length < fewest || names.length > max)
    throw new TypeError(
      `members: ${engine} needs ${fewest} to ${max} members${join ? ', including the joining one' : ''}, but the list has ${names.length} (four tolerate one Byzantine fault)`,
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
