import crypto from 'node:crypto'
import { statSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { setImmediate as nextTick } from 'node:timers/promises'
import { join as joinPath } from 'node:path'
import { getHeapStatistics } from 'node:v8'
import { isError } from '../core/index.ts'
import { defaultEngine } from '../assembly/names/index.ts'
import type { DiskError, Halt, Logger } from '../core/index.ts'
import { MachineCode } from '../machine/index.ts'
import { defaultMemberOptions, type MemberOptions } from '../member/index.ts'
import { withResolvers } from '../platform/with-resolvers.ts'
import { dataDirectories, HaltedAtStart, launchMember, StartFailed } from '../runtime/index.ts'
import type { LaunchedMember, PeerTls, SigningKeys } from '../runtime/index.ts'
import { guardedLogger } from '../runtime/guarded-logger.ts'
import { certificatesIn, type Addresses } from '../runtime/member-addresses.ts'
import { OwnCredentials } from '../runtime/tls/own-credentials.ts'
import { peerTls } from '../runtime/tls/peer-tls.ts'
import { adminHandlers } from './admin/handlers.ts'
import { wrapPlatform } from './ambient/platform-wrappers.ts'
import { queuedBackups } from './backup/queued-backups.ts'
import { ClientListener } from './clients/listener.ts'
import { checkClients } from './clients/options.ts'
import { createService } from './clients/service.ts'
import { batchVerifier } from './clients/vouched/statements.ts'
import { Witness } from './clients/vouched/witness.ts'
import { keepState } from './agreement/kept-state.ts'
import { refuseFrozenTimers } from './fake-timers.ts'
import { identify } from './identity.ts'
import { checkKind, markKind } from './kind-marker.ts'
import { restoredMarker } from './lineage.ts'
import type { JoiningMember } from './names.ts'
import { checkOptions, silent, type ReplicateOptions } from './options.ts'
import { checkOwnCertificate, expiryOf } from './own-certificate.ts'
import { processHost } from './process-host.ts'
import { Replica } from './replica.ts'
import { Replicated, type HostCounters } from './replicated.ts'
import { joiningMemberWithKey, keysOfMember, readKeys } from './signing.ts'

/**
 * Implements `replicate`: checks the options, launches the member with its `Replica`, opens the port for clients, and
 * returns the user's handle.
 */
export async function startReplicated<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
): Promise<Replicated<State, Command, Result>> {
  // If a user's test has installed fake timers that stand still, the member would hang. This throws instead.
  await refuseFrozenTimers()
  const parsed = parseOptions(options)
  const { clients, log, keys, credentials, tls } = parsed
  if (credentials !== undefined) checkOwnCertificate(credentials, options.node, log)

  // A member _halts_ when it stops by itself, for example after a disk failure. This promise then gets the reason.
  const halted = withResolvers<Halt>()
  const running = await launch(options, parsed, halted.resolve).catch(throwWithCode)
  const { assembled: replica, identity } = running

  let listener: ClientListener | undefined
  // Closes the member without a graceful stop: after a halt, or if the port for clients cannot be opened.
  const closeAbruptly = async (): Promise<void> => {
    credentials?.close()
    try {
      await running.close()
    } finally {
      await listener?.close()
    }
  }

  const replicated = new Replicated<State, Command, Result>(replica, {
    writeBackup: queuedBackups(options.data),
    scheme: tls === undefined ? 'http' : 'https',
    withKey: keys && newMemberDescriber(replica, keys, parsed.urls),
    counters: () => countersOf(running),
    // The further figures for `prometheusMetrics`, which only a real process can measure.
    figures: {
      certificateExpiry: () => credentials && expiryOf(credentials),
      counters: running.disk,
      sizeOf: (file) => statSync(joinPath(options.data, file), { throwIfNoEntry: false })?.size,
    },
    stop: async (graceMs) => {
      // Tell the clients that this member is closing.
      listener?.announce()
      try {
        await running.saveAndClose(graceMs)
      } finally {
        await listener?.close()
      }
    },
  })

  if (clients !== undefined) {
    const { cluster } = identity
    const admin = adminHandlers(replicated, replica, options.data)
    // Only PBFT has signing keys. Its clients trust no single member, so the `Witness` signs this member's answers, and
    // the client compares those of several members.
    const witness = keys && new Witness(replica, keys)
    const service = createService({ cluster, replica, calls: replicated.calls, admin, witness })
    listener = new ClientListener(service, tls, log)
    await listener
      .listen(clients.listen)
      .catch(async (error: unknown) => closeAbruptly().then(() => throwWithCode(error)))
    log.info('serving clients', { url: clients.url, cluster })
  }

  // From now on, reload the certificate when its files change.
  credentials?.watch()
  void supervise(replica, halted.promise, options.data, closeAbruptly)
  await closeOnAbort(replicated, options.signal)
  return replicated
}

/**
 * Under PBFT, `addMember` is given the new member's public key. This returns the function that checks that key against
 * those of the other members, and derives the new member's ID from it.
 */
function newMemberDescriber(replica: Replica, keys: SigningKeys, urls: Addresses['urls']) {
  const initialKeys = Object.keys(urls).flatMap((name) => keys.publicKeys[name] ?? [])

  return (name: string, url: string, publicKey: string | undefined): JoiningMember =>
    joiningMemberWithKey(name, url, publicKey, replica.member.status.membership.contacts, initialKeys)
}

/** The options, with their addresses, keys and certificates parsed. */
interface ParsedOptions extends Addresses {
  readonly clients: ReturnType<typeof checkClients> | undefined
  readonly log: Logger
  readonly keys: SigningKeys | undefined
  readonly credentials: OwnCredentials | undefined
  readonly tls: PeerTls | undefined
}

/** Validates and parses the options. Throws a `TypeError` that says what to change. */
function parseOptions<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
): ParsedOptions {
  const addresses = checkOptions(options)
  const log = guardedLogger(options.log ?? silent)
  const certificates = certificatesIn(options)
  const credentials = certificates === undefined ? undefined : new OwnCredentials(certificates, log, options.node)

  return {
    ...addresses,
    clients: options.clients === undefined ? undefined : checkClients(options.clients, options),
    log,
    keys: options.signing === undefined ? undefined : readKeys(options.signing, options.node),
    credentials,
    tls: credentials && peerTls(credentials, Object.keys(options.members)),
  }
}

/** Opens the data directory and the port for peers, and builds the replica. */
async function launch<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
  { urls, listen, clients, log, keys, tls }: ParsedOptions,
  onHalt: (reason: Halt) => void,
): Promise<LaunchedMember<Replica>> {
  const { node, data, engine = defaultEngine, electionTimeout = 1000, timeout = 30_000 } = options
  const machineCode = new MachineCode(options.machine)
  // The callback `assemble` below creates the replica. `onHalt` and `release` may be called before it exists.
  let replica: Replica | undefined

  return launchMember({
    directory: data,
    listen,
    // Each peer's configured URL. It is tried if the addresses that the cluster has recorded for that peer fail.
    given: Object.fromEntries(Object.entries(urls).map(([name, url]) => [name, [url]])),
    tls,
    log,
    onHalt: (reason) => {
      replica?.halted(reason)
      onHalt(reason)
    },
    electionTimeout,
    identify: async (ports) => {
      const { join = false, signing } = options
      return identify({ node, data, engine, join, urls, publicKeys: signing?.publicKeys, tls }, ports)
    },
    keys: ({ self }) => keys && keysOfMember(keys, node, self),
    release: () => replica?.machine.close(),
    assemble: async (parts, enter) => {
      const fileNames = await new Promise<readonly string[] | DiskError>((done) => parts.ports.disk.list(done))
      if (isError(fileNames)) throw fileNames
      // A directory records which kind of machine it holds, such as `sqlite`. `markKind` below writes that record.
      checkKind(data, fileNames, machineCode)

      // While a command runs, the clock and the random functions must return the same values on every member.
      wrapPlatform({ crypto, syncBuiltinESMExports })
      replica = new Replica({
        ...parts,
        engine,
        code: machineCode,
        loadsInSteps: true,
        verifyBatch: batchVerifier(parts.settings.cluster),
        directory: dataDirectories.nativePath(data),
        markKind: (kind) => markKind(parts.ports, kind),
        isRestored: fileNames.includes(restoredMarker),
        host: processHost(enter),
        ...unchangedOptions(options),
        log,
        timeout,
        settings: {
          ...parts.settings,
          leaderPriority: options.leaderPriority ?? 0,
          acceptRevertedMajority: options.acceptRevertedMajority ?? false,
          // For changes of the membership: `patience` is how long one may take, and `learners` is the maximum number of
          // non-voting members.
          changes: { patience: timeout, learners: 16 },
          snapshots: snapshotLimits(options.snapshotEntries ?? defaultMemberOptions.snapshots.entries),
        },
        description: {
          name: node,
          clientUrls: clients === undefined ? [] : [clients.url],
          peerUrls: [urls[node] ?? ''],
        },
      })

      // Load the saved timers and idempotency keys in steps, so that the event loop is not blocked.
      while (replica.machine.loadMore()) await nextTick()
      return replica
    },
  })
}

/** The options that a replica takes as they are. */
type UnchangedOptions = Pick<
  Replica['parts'],
  'perform' | 'concurrentEffects' | 'effectTimeout' | 'keyRetention' | 'holdUpgrade'
>

function unchangedOptions(options: UnchangedOptions): UnchangedOptions {
  const { perform, concurrentEffects, effectTimeout, keyRetention, holdUpgrade } = options
  return { perform, concurrentEffects, effectTimeout, keyRetention, holdUpgrade }
}

/** Waits until the member stops. If it has halted by itself, releases its resources and reports the reason. */
async function supervise(
  replica: Replica,
  halted: Promise<Halt>,
  data: string,
  close: () => Promise<void>,
): Promise<void> {
  const reason = await Promise.race([halted, replica.closed])
  const wasClosedByUser = reason === undefined
  if (wasClosedByUser) return

  await keepDivergedState(replica, data, replica.parts.log)
  await close()
  replica.stopped(reason)
}

/**
 * If the member has halted because its state differs from the majority's, saves that state for inspection. Replaying
 * the log might not reproduce it.
 */
async function keepDivergedState({ member, machine, quarantine }: Replica, data: string, log: Logger): Promise<void> {
  // `hasVerdict` says that the state was found to be wrong. Any other halt needs no inspection.
  if (!quarantine.hasVerdict) return
  const isBetweenEntries = !machine.hasHalted && member.state.allows.saving
  if (!isBetweenEntries)
    return log.warn('the diverged state is not kept, because the member stopped in the middle of a log entry')

  await keepState(data, member.applied, machine).catch((error: unknown) =>
    log.error('cannot keep the diverged state for inspection', { error }),
  )
}

/** Rethrows an error of the startup. Callers look at `error.code`, so an error code that is nested is copied there. */
function throwWithCode(error: unknown): never {
  if (error instanceof HaltedAtStart) throw Object.assign(error, { code: error.halt.code })
  throw error instanceof StartFailed ? Object.assign(error, { code: error.detail.code }) : error
}

async function closeOnAbort(member: { close(): Promise<void> }, signal: AbortSignal | undefined): Promise<void> {
  if (signal?.aborted === true) await member.close()
  signal?.addEventListener('abort', () => void member.close(), { once: true })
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

function countersOf({ assembled, disk }: LaunchedMember<Replica>): HostCounters {
  return {
    leaderChanges: assembled.member.counters.leaderChanges,
    journalBytes: disk.journalBytes,
    // `journalSync` is a histogram of durations, with one count for each bucket.
    journalSyncs: disk.journalSync.counts.reduce((sum, count) => sum + count, 0),
    journalSyncSeconds: disk.journalSync.sum,
  }
}
