import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { setImmediate as nextTick } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { isError } from '../../core/index.ts'
import type { MemberIdentity } from '../../assembly/index.ts'
import { defaultEngine } from '../../assembly/names/index.ts'
import type { DiskError, Halt, Logger } from '../../core/index.ts'
import { MachineCode } from '../../machine/index.ts'
import { defaultMemberOptions, type MemberOptions } from '../../member/index.ts'
import { standardErrorLogger, dataDirectories, guardedLogger, launchMember } from '../../runtime/index.ts'
import { limitOn, volumeOf, type Volume } from '../../runtime/index.ts'
import type { LaunchedMember } from '../../runtime/index.ts'
import type { StartWaits } from '../../runtime/start-waits.ts'
import type { TunnelUser } from '../../runtime/transport/context.ts'
import type { TransportOptions } from '../../runtime/transport/transport.ts'
import { wrapPlatform } from '../ambient/platform-wrappers.ts'
import { openArchive } from './archive-in-process.ts'
import { batchVerifier } from '../clients/vouched/statements.ts'
import type { Decision } from '../joining/decision.ts'
import type { FoundingMark } from '../joining/founding-mark.ts'
import { answering } from '../joining/inquiries.ts'
import { checkNamedOwner, identify } from '../setup/identity.ts'
import { checkKind, markKind } from '../setup/kind-marker.ts'
import { isLone } from '../setup/lone-member.ts'
import { restoredMarker } from '../base/lineage.ts'
import { withLoneName } from '../base/lone-name-logger.ts'
import { withManualPage } from '../base/manual.ts'
import { loneId, nameOf } from '../base/names.ts'
import type { ReplicateOptions } from '../options.ts'
import { processHost } from './process-host.ts'
import { defaultTimeout } from '../execution/abandonment.ts'
import { Replica } from '../replica.ts'
import { keysOfMember } from '../setup/signing.ts'
import type { ParsedOptions } from '../setup/parsed-options.ts'

// Connects a `Replica` to a real process. `launchMember` opens the directory and the port for any kind of member. This
// file gives it the callbacks that identify the member and build the replica from the options of `replicate`.

/** What Synod's own callers may set besides the user's options. */
export interface LaunchSettings
  extends Pick<MemberOptions, 'clusterMismatchAdvice'>, Pick<StartWaits, 'signal' | 'onWait'> {
  /**
   * Called when an empty directory is about to become an initial member of a new cluster. It may lock the directory and
   * fill it, as a restore does. Meanwhile, a member with `join: 'auto'` goes on telling its peers that it is empty.
   * The cluster's ID must begin with `foundingMark`.
   */
  readonly beforeFounding?: ((foundingMark: FoundingMark) => Promise<void>) | undefined
  /** Called before the machine opens its files. The directory is locked by then. */
  readonly beforeOpening?: (() => Promise<void>) | undefined
  /** Whether the member serves a URL with a token or a certificate, and so needs the option `create`. */
  readonly hasProtectedUrl?: boolean | undefined
  /** Keeps the journal small on a small volume, with more snapshots. That suits a storage whose snapshots copy no data. */
  readonly fitsLogToVolume?: boolean
  readonly tunnelUser?: TunnelUser | undefined
}

interface Launch extends LaunchSettings {
  /** What an empty directory has learned from its peers under `join: 'auto'`. */
  readonly decision: Decision | undefined
}

/** Returns how the start waits. Unlike the option `signal`, that of the settings does not close a running member. */
export function startWaits(
  options: { readonly log?: Logger | undefined; readonly signal?: AbortSignal | undefined },
  { signal = options.signal, onWait }: LaunchSettings,
): StartWaits {
  // Even without `log`, a start must not hang in silence.
  return { log: guardedLogger(options.log ?? standardErrorLogger), signal, onWait }
}

/** What the transport needs to know about the addresses. Every member of `replicate()` names its own. */
function addressOptions(
  urls: ParsedOptions['urls'],
  advertisedUrls: readonly string[],
): Pick<TransportOptions, 'given' | 'advertisedUrls' | 'requiresPeerUrls'> {
  // Each peer's configured URL. It is tried if the addresses that the cluster has recorded for that peer fail.
  const given = Object.fromEntries(Object.entries(urls).map(([name, url]) => [name, [url]]))
  return { given, advertisedUrls, requiresPeerUrls: true }
}

/** Opens the data directory and the port for peers, and builds the replica. */
export async function launchReplica<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  { join, hasConsent, urls, listen, clients, log: userLog, keys, tls }: ParsedOptions,
  settings: Launch,
  onHalt: (reason: Halt) => void,
): Promise<LaunchedMember<Replica>> {
  const { node, data, engine = defaultEngine } = options
  const { electionTimeout = 1000, timeout = defaultTimeout(options.commandTimeLimit) } = options
  const machineCode = new MachineCode(options.machine)
  // The callback `assemble` below creates the replica. `onHalt` and `release` may be called before it exists.
  let replica: Replica | undefined
  let launched: LaunchedMember<Replica> | undefined
  let identity: MemberIdentity | undefined

  const log = withLoneName(userLog, () => loneNameFor(node, identity, replica))
  const archive = options.archive && (await openArchive(options.archive, data, log))

  const publicKeys = options.signing?.publicKeys
  const identityOptions = { node, data, engine, join, hasConsent, decision: settings.decision, urls, publicKeys, tls }
  const peerUrls = [urls[node] ?? '']

  launched = await launchMember({
    directory: data,
    listen,
    isLone: isLone(options),
    ...addressOptions(urls, peerUrls),
    tls,
    log,
    waits: startWaits(options, settings),
    onHalt: (halt) => {
      const reason: Halt = { ...halt, message: withManualPage(halt.message) }
      replica?.halted(reason)
      onHalt(reason)
    },
    electionTimeout,
    // Finds out which member of which cluster this is.
    identify: async (ports) => (identity = await identify(identityOptions, ports)),
    check: ({ self }, membership) => checkNamedOwner(self, membership, identityOptions),
    answerInquiry: answering((question) => replica?.admission.answer(question)),
    tunnelUser: settings.tunnelUser,
    keys: ({ self }) => keys && keysOfMember(keys, node, self),
    release: () => replica?.machine.close(),
    assemble: async (parts, enter) => {
      const fileNames = await new Promise<readonly string[] | DiskError>((done) => parts.ports.disk.list(done))
      if (isError(fileNames)) throw fileNames
      // A directory records which kind of machine it holds, such as `sqlite`. `markKind` below writes that record.
      checkKind(data, fileNames, machineCode)
      await settings.beforeOpening?.()

      // While a command runs, the clock and the random functions must return the same values on every member.
      if (machineCode.hasCommands) wrapPlatform({ crypto, syncBuiltinESMExports })
      const ownSettings = memberSettings(options, settings, timeout, join)
      const volumeSettings = settings.fitsLogToVolume === true ? fittedTo(volumeOf(data), ownSettings) : ownSettings
      replica = new Replica({
        ...parts,
        engine,
        code: machineCode,
        loadsInSteps: true,
        verifyBatch: batchVerifier(parts.settings.cluster),
        directory: dataDirectories.nativePath(data),
        markKind: (kind, version) => markKind(parts.ports, kind, version),
        isRestored: fileNames.includes(restoredMarker),
        host: processHost(enter),
        archive,
        connections: () => launched?.peers ?? new Map(),
        ...unchangedOptions(options),
        log,
        timeout,
        joinsAutomatically: join === 'auto',
        settings: { ...parts.settings, ...volumeSettings },
        description: { name: node, clientUrls: clients === undefined ? [] : [clients.url], peerUrls },
      })

      // Load the saved timers and idempotency keys in steps, so that the event loop is not blocked.
      while (replica.machine.loadMore()) await nextTick()
      return replica
    },
  })
  return launched
}

/** The name of the member that began without `members`, as far as this member knows it yet. */
function loneNameFor(node: string, identity: MemberIdentity | undefined, replica: Replica | undefined): string {
  if (identity?.self === loneId) return node
  return nameOf(loneId, { contacts: { ...identity?.introducers, ...replica?.member.status.membership.contacts } })
}

const copyAdvice: NonNullable<MemberOptions['copyAdvice']> = {
  ifMoved:
    'If the member has moved, restart the others with its new address in `members` (docs/replicate/deploy.md#change-addresses)',
  forStaging:
    'For staging or a rehearsal, restore a backup or the archive into a new cluster instead ' +
    '(docs/replicate/backup.md#make-a-copy-for-staging)',
}

/** The member's settings that follow from the options. */
function memberSettings(
  options: Pick<
    ReplicateOptions<unknown, unknown, unknown, unknown>,
    'engine' | 'leaderPriority' | 'acceptRevertedMajority' | 'snapshotEntries'
  >,
  { clusterMismatchAdvice }: LaunchSettings,
  timeout: number,
  join: ParsedOptions['join'],
) {
  const couldJoinAutomatically = join !== 'auto' && options.engine !== 'pbft'

  return {
    ...(couldJoinAutomatically && { lostDiskAdvice: "start all members with `join: 'auto'`" }),
    ...(clusterMismatchAdvice !== undefined && { clusterMismatchAdvice }),
    copyAdvice,
    leaderPriority: options.leaderPriority ?? 0,
    acceptRevertedMajority: options.acceptRevertedMajority ?? false,
    // For changes of the membership: `patience` is how long one may take, and `learners` is the maximum number of
    // non-voting members.
    changes: { patience: timeout, learners: 16 },
    snapshots: snapshotLimits(options.snapshotEntries ?? defaultMemberOptions.snapshots.entries),
  }
}

function fittedTo(
  volume: Volume,
  settings: ReturnType<typeof memberSettings>,
): ReturnType<typeof memberSettings> & Pick<MemberOptions, 'segmentBytes'> {
  const { segmentBytes, snapshots } = defaultMemberOptions
  const logLimits = { bytes: limitOn(volume, snapshots.bytes), keepBytes: limitOn(volume, snapshots.keepBytes) }

  return {
    ...settings,
    segmentBytes: limitOn(volume, segmentBytes),
    snapshots: { ...settings.snapshots, ...logLimits },
  }
}

/** The options that a replica takes as they are. */
type UnchangedOptions = Pick<
  Replica['parts'],
  'perform' | 'concurrentEffects' | 'effectTimeout' | 'commandTimeLimit' | 'keyRetention' | 'holdUpgrade'
>

function unchangedOptions(options: UnchangedOptions): UnchangedOptions {
  const { perform, concurrentEffects, effectTimeout, commandTimeLimit, keyRetention, holdUpgrade } = options
  return { perform, concurrentEffects, effectTimeout, commandTimeLimit, keyRetention, holdUpgrade }
}

/**
 * Returns the settings for snapshots. `entries` is the option `snapshotEntries`: the log entries between two of them.
 */
function snapshotLimits(entries: number): Partial<MemberOptions['snapshots']> {
  return {
    entries,
    // How many entries stay in the log after a snapshot.
    keepEntries: Math.min(defaultMemberOptions.snapshots.keepEntries, entries),
    // Also take a snapshot once a restart would need this many milliseconds to replay the log.
    replayTime: 5000,
    // The size of the largest snapshot that a PBFT member fetches. The machine's `restore` receives the whole state at
    // once, so the state must fit in the heap. A snapshot is JSON, which may be several times larger than the state
    // that it describes. So allow four times the heap, and 1 GiB more.
    fetchBytesMax: 4 * getHeapStatistics().heap_size_limit + 2 ** 30,
  }
}
