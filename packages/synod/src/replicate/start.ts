import crypto from 'node:crypto'
import { syncBuiltinESMExports } from 'node:module'
import { getHeapStatistics } from 'node:v8'
import { defaultEngine, faultModels } from '../assembly/names/index.ts'
import type { DiskError, Halt, Logger, Ports } from '../core/index.ts'
import { ReplicatedMachine } from '../machine/index.ts'
import { defaultMemberOptions, type MemberOptions } from '../member/index.ts'
import { HaltedAtStart, launchMember, nativeChecksum, StartFailed, startInterval } from '../runtime/index.ts'
import type { LaunchedMember } from '../runtime/index.ts'
import { fixedTls } from '../runtime/fixed-tls.ts'
import { guardedLogger } from '../runtime/guarded-logger.ts'
import { wrapPlatform } from './ambient/platform-wrappers.ts'
import { assembleReplica, openingOf, type Assembly } from './assembly.ts'
import { writeBackup } from './backup/backup-file.ts'
import { keepState } from './divergence/kept-state.ts'
import { identify } from './identity.ts'
import { checkKind, markKind } from './kind-marker.ts'
import type { MemberHost } from './member-calls.ts'
import { checkOptions, silent, type ReplicateOptions } from './options.ts'
import { Replicated } from './replicated.ts'
import { keysOfMember, newcomerWithKey, readKeys } from './signing.ts'

const nothing = (): void => undefined

/** Interval at which pending effects are started and state digests are computed and compared. */
const advanceEveryMs = 50
/** How long `close` waits for a successor and for requests in flight. */
const graceMs = 3000

/** Runs a member in this process. See `replicate`. */
export async function startReplicated<State, Command, Result, Piece, Effect>(
  options: ReplicateOptions<State, Command, Result, Piece, Effect>,
): Promise<Replicated<State, Command, Result>> {
  const { urls, listen } = checkOptions(options)
  const { node, data, engine = defaultEngine, electionTimeout = 1000, timeout = 30_000 } = options
  const log = guardedLogger(options.log ?? silent)
  const keys = options.signing === undefined ? undefined : readKeys(options.signing, node)
  const firstKeys = Object.keys(urls).flatMap((name) => keys?.publicKeys[name] ?? [])
  let opened: ReplicatedMachine<State, Command, Result> | undefined
  const tls = options.tls === undefined ? undefined : fixedTls(options.tls, Object.keys(urls))
  let stopped: (reason: Halt) => void = nothing
  const running = await launchMember({
    directory: data,
    listen,
    given: Object.fromEntries(Object.entries(urls).map(([name, url]) => [name, [url]])),
    tls,
    log,
    onHalt: (reason) => stopped(reason),
    electionTimeout,
    identify: async (ports) => {
      const { join = false, signing } = options
      return identify({ node, data, engine, join, urls, publicKeys: signing?.publicKeys, tls }, ports)
    },
    keys: ({ self }) => keys && keysOfMember(keys, node, self),
    release: () => opened?.close(),
    assemble: async (parts) => {
      const machine = await openMachine(options, parts.ports)
      opened = machine
      const assembled = assembleReplica({
        ...parts,
        engine,
        machine,
        settings: {
          ...parts.settings,
          changes: { patience: timeout, learners: 16 },
          snapshots: snapshotLimits(options.snapshotEntries ?? defaultMemberOptions.snapshots.entries),
        },
        description: { name: node, clientUrls: [], peerUrls: [urls[node] ?? ''] },
      })
      return { ...assembled, machine }
    },
  }).catch(throwWithCode)
  const { member, ...parts } = running.assembled
  // A storage may also call back at once, while the member is still inside another call.
  parts.machine.enter = (call) => queueMicrotask(() => running.enter(call))
  const replicated = new Replicated({
    host: hostOf(running),
    ...parts,
    writeBackup,
    perform: options.perform,
    concurrentEffects: options.concurrentEffects,
    log,
    timeout,
    scheme: tls === undefined ? 'http' : 'https',
    signingNewcomer:
      keys === undefined
        ? undefined
        : (name, url, publicKey) => newcomerWithKey(name, url, publicKey, member.status.membership.contacts, firstKeys),
  })
  const ticks = startInterval(() => replicated.advance(), advanceEveryMs)
  stopped = (reason) => {
    clearInterval(ticks)
    replicated.halted(reason)
    void keepDiverged(running.assembled, data, log)
      .then(async () => running.close())
      .then(() => replicated.stopped(reason))
  }
  void replicated.closed.then(() => clearInterval(ticks))
  await closeOnAbort(replicated, options.signal)
  return replicated
}

/** Saves the state in memory of a member that has just halted as diverged. */
async function keepDiverged<State, Command, Result>(
  { member, machine, quarantine }: Assembly & { readonly machine: ReplicatedMachine<State, Command, Result> },
  data: string,
  log: Logger,
): Promise<void> {
  if (!quarantine.hasVerdict || machine.stored !== undefined) return
  if (machine.hasHalted || !member.applyLoop.isBetweenEntries)
    return log.warn('the diverged state is not kept, because the member stopped in the middle of a log entry')
  await keepState(data, member.applied, () => machine.snapshot()).catch((error: unknown) =>
    log.error('cannot keep the diverged state for inspection', { error }),
  )
}

/** Lets callers check `code` on every error at startup, as on a `StorageFailure` or a system error. */
function throwWithCode(error: unknown): never {
  if (error instanceof HaltedAtStart) throw Object.assign(error, { code: error.halt.code })
  throw error instanceof StartFailed ? Object.assign(error, { code: error.detail.code }) : error
}

/** Opens the machine's storage, unless the directory belongs to another kind of machine. */
async function openMachine<State, Command, Result, Piece, Effect>(
  { machine: given, data, engine = defaultEngine }: ReplicateOptions<State, Command, Result, Piece, Effect>,
  ports: Ports,
): Promise<ReplicatedMachine<State, Command, Result>> {
  const names = await new Promise<readonly string[] | DiskError>((done) => ports.disk.list(done))
  if (names instanceof Error) throw names
  checkKind(data, names, given)
  wrapPlatform({ crypto, syncBuiltinESMExports })
  const { isByzantine } = faultModels[engine]
  const machine = new ReplicatedMachine(given, { directory: data, isByzantine, checksum: nativeChecksum })
  machine.onKind = (kind) => markKind(ports, kind)
  if (machine.kind !== undefined) machine.onKind(machine.kind)
  return machine
}

async function closeOnAbort(member: { close(): Promise<void> }, signal: AbortSignal | undefined): Promise<void> {
  if (signal?.aborted === true) await member.close()
  signal?.addEventListener('abort', () => void member.close(), { once: true })
}

function snapshotLimits(entries: number): Partial<MemberOptions['snapshots']> {
  return {
    entries,
    keepEntries: Math.min(defaultMemberOptions.snapshots.keepEntries, entries),
    replayTime: 5000,
    // `restore` receives all chunks at once, so they must fit in the heap. As JSON they may be several times larger.
    fetchBytesMax: 4 * getHeapStatistics().heap_size_limit + 2 ** 30,
  }
}

function hostOf(running: LaunchedMember<Assembly>): MemberHost {
  const { member } = running.assembled
  const { journalSync } = running.disk
  return {
    self: running.identity.self,
    opening: () => openingOf(member),
    member,
    enter: (call) => running.enter(call),
    now: () => performance.now(),
    wallClock: () => Date.now(),
    random: () => Math.random(),
    seed: () => crypto.randomUUID(),
    counters: () => ({
      leaderChanges: member.counters.leaderChanges,
      journalBytes: running.disk.journalBytes,
      journalSyncs: journalSync.counts.reduce((sum, count) => sum + count, 0),
      journalSyncSeconds: journalSync.sum,
    }),
    stop: async () => {
      await running.handOver(graceMs)
      await running.close()
    },
  }
}
