/**
 * Opens a member's data directory at startup: checks who owns it, restores the consensus engine from the journal, and
 * loads the snapshot. The function `open` lists the steps.
 *
 * Each step is a `Task`, which is a generator that works like an async function: `yield*` waits for the disk. Two
 * helpers wrap a call that takes a callback. `resultOf` throws if the callback receives an error, and `outcomeOf`
 * returns that error as a value. A step that finds the directory unusable returns a `Halt`, the only result that has a
 * `code`.
 */
import { DiskError, isError, Malformed, membersOf } from '../../core/index.ts'
import type { Codec, Halt, RunSteps, SnapshotId, Steps } from '../../core/index.ts'
import { isSegmentFileName, JournalUnreadable, UnknownFormat, type Journal, type Scan } from '../../journal/index.ts'
import type { MemberCore } from '../member-core.ts'
import { removedHalt } from '../membership/removal.ts'
import type { MemberOptions } from '../options.ts'
import { fetchingFile } from '../snapshots/snapshot-fetcher.ts'
import { isFullFile } from '../snapshots/snapshot-files.ts'
import type { SnapshotStore } from '../snapshots/snapshot-store.ts'
import { runOpening, writeIdentityFiles } from './directory.ts'
import type { Directory, Identity, Openings, Peers, Removed } from './directory.ts'
import { outcomeOf, removeIfPresent, resultOf, type Task } from './task.ts'
import { checkJournalOwner, expectedPosition, historyBefore, lastEpoch } from './watermark-file.ts'
import type { StoredWatermarks } from './watermark-file.ts'

const firstSegment = 'journal-0000000001'
const rescueAdvice =
  'restore a backup, or save the data that is left (docs/operate/troubleshooting.md#a-member-has-halted)'
const replaceAdvice = 'remove the member and add it again with an empty directory'

/** The parts of a member that startup needs. */
interface StartupParts {
  readonly core: Pick<MemberCore, 'ports' | 'options' | 'engine' | 'faultModel' | 'hooks'>
  readonly directory: Directory
  readonly journal: Journal<unknown>
  readonly snapshots: SnapshotStore
  readonly codec: Pick<Codec<never, never>, 'protocol'>
  /** Runs long work in time slices, so that it does not block the event loop. */
  readonly run: RunSteps
}

/** The result of a successful startup. */
export interface Opened {
  readonly identity: Identity
  readonly peers: Peers | undefined
  /** The snapshot that was loaded into the state machine. */
  readonly snapshot: SnapshotId | undefined
  /** The number of this startup. It is never reused, even if the previous run's records are unreadable. */
  readonly epoch: number
}

/** An open directory. `history` says how far the member's earlier runs wrote the journal. */
export type Recovered = Opened & { readonly history: StoredWatermarks }

/**
 * Opens a member's data directory. It formats an empty directory, and rejects one that belongs to another cluster or
 * member. It then restores the engine from the journal and loads the snapshot into the state machine.
 */
export function openMember(parts: StartupParts, done: (outcome: Recovered | Halt) => void): void {
  const { hooks } = parts.core
  const start = (isSetAside: boolean): void => runOpening(open(parts, isSetAside), done)
  if (hooks.prepare === undefined) {
    const isSetAside = false
    start(isSetAside)
    return
  }

  // The host program gets to look at the directory first.
  hooks.prepare((outcome) => {
    if ('code' in outcome) done(outcome)
    else start(outcome.isSetAside)
  })
}

/** `isSetAside` says that the host has moved the saved state away on purpose, to get a new copy from the peers. */
function* open(parts: StartupParts, isSetAside: boolean): Task<Recovered | Halt> {
  const { core, directory, snapshots } = parts

  const claimed = yield* claimDirectory(parts)
  if ('code' in claimed) return claimed
  const { identity, names } = claimed
  snapshots.files.add(names)

  const peers = yield* resultOf<Peers | undefined>((done) => directory.readPeers(done))
  const watermarks = yield* readWatermarks(parts, identity)
  const scan = yield* readJournal(parts, names, watermarks)
  if ('code' in scan) return scan

  const loaded = yield* loadSnapshot(parts, isSetAside)
  if ('code' in loaded) return loaded
  const { snapshot, damage } = loaded

  // If the journal or the snapshot is damaged, the engine is now `repairing`: it will fetch the lost data from its
  // peers. That is not always possible. The description of the damage is used only for the message in that case.
  const unrepairable = whyUnrepairable(parts, peers, damage ?? lostRecords(scan))
  if (unrepairable !== undefined) return corrupt(unrepairable)

  if (core.engine.status.repairing) {
    // Ignore the snapshot files that were not loaded. A peer may offer the same snapshot, and the local file must then
    // not be used in its place, because it may be damaged.
    if (snapshot === undefined) snapshots.forget()
    logRepair(parts, isSetAside, watermarks)
  }

  const epoch = yield* countStartup(parts, lastEpoch(watermarks))
  const history = historyBefore(watermarks, { diskId: identity.diskId, epoch }, scan)
  return { identity, peers, snapshot, epoch, history }
}

function logRepair({ core }: StartupParts, isSetAside: boolean, watermarks: StoredWatermarks | undefined): void {
  const { faultModel, ports } = core
  const restriction = faultModel.isByzantine ? 'does not vote' : 'neither votes nor serves'
  const meanwhile = `this member ${restriction} until its peers have repaired it`
  if (isSetAside) ports.log.warn(`the state was set aside: ${meanwhile}`)
  else if (watermarks?.isReverted === true) ports.log.error(`the data directory is an older copy: ${meanwhile}`)
  else ports.log.error(`the disk has lost records that were synced: ${meanwhile}`)
}

function corrupt(message: string): Halt {
  return { code: 'corrupt', message }
}

// Checking who owns the directory

/** A directory that belongs to this member, and the names of its files. */
interface Claimed {
  readonly identity: Identity
  readonly names: readonly string[]
}

/** Checks that the directory is this member's, or formats it if it has never been used. */
function* claimDirectory(parts: StartupParts): Task<Claimed | Halt> {
  const { core, directory } = parts
  const { disk } = core.ports
  const names = yield* resultOf<readonly string[]>((done) => disk.list(done))
  const identity = yield* resultOf<Identity | undefined>((done) => directory.readIdentity(done))
  if (identity === undefined) {
    const inUse = yield* checkUnused(parts, names)
    if (inUse !== undefined) return inUse
    return yield* format(parts, names)
  }

  const wrongEngine = engineMismatch(identity, parts.codec)
  if (wrongEngine !== undefined) return wrongEngine

  const mismatch = identityMismatch(identity, core.options)
  if (mismatch !== undefined) {
    const reformatted = yield* reformatIfNeverUsed(parts, names)
    return reformatted ?? mismatch
  }

  // A removed member halts again with the same reason, even if no peer is left to report the removal.
  const removed = yield* resultOf<Removed | undefined>((done) => directory.readRemoved(done))
  if (removed !== undefined) return removedHalt(removed.reason)

  // Delete the temporary files of interrupted writes and downloads. They may take as much space as all others together.
  for (const name of names) if (name.endsWith('-aside') || name === fetchingFile) yield* removeIfPresent(disk, name)

  return { identity, names }
}

/** An engine cannot honor the promises that a different engine has made. */
function engineMismatch({ protocol }: Identity, codec: StartupParts['codec']): Halt | undefined {
  if (protocol === codec.protocol) return undefined
  const message =
    `this directory was written by the engine ${protocol}, but the member is set to ${codec.protocol}: use ${protocol}, ` +
    'or start with an empty directory'
  return { code: 'incompatible', message }
}

function identityMismatch(identity: Identity, { cluster, self }: MemberOptions): Halt | undefined {
  let message: string
  if (identity.cluster !== cluster) {
    message = `this directory belongs to cluster ${identity.cluster}, but the flags describe cluster ${cluster}`
  } else if (identity.self !== self) {
    message = `this directory belongs to member ${identity.self}, but the flags describe member ${self}`
  } else {
    return undefined
  }

  return {
    code: 'incompatible',
    message: `${message}: check --data-dir, --name, --initial-cluster and --initial-cluster-token`,
  }
}

/**
 * An operator may start a new member with wrong settings, and then correct them. If the member has not voted or
 * acknowledged anything yet, its directory is simply formatted again. Otherwise, this returns undefined.
 */
function* reformatIfNeverUsed(parts: StartupParts, names: readonly string[]): Task<Claimed | undefined> {
  const { disk, log } = parts.core.ports
  const peers = yield* outcomeOf<Peers | Error | undefined>((done) => parts.directory.readPeers(done))
  if (peers instanceof DiskError) throw peers

  // A member takes part only once the others have confirmed its disk. So an intact `peers` file without that
  // confirmation proves that it never did. A missing or damaged file proves nothing.
  const isUnused = peers !== undefined && 'confirmed' in peers && !peers.confirmed
  if (!isUnused || names.some(isFullFile)) return undefined

  log.info('the settings were corrected before this member took part: reformatting its data directory')
  // These segments were preallocated but never used.
  for (const name of names.filter(isLaterSegment)) yield* removeIfPresent(disk, name)
  return yield* format(parts, names)
}

/** The journal consists of numbered segment files. This is true for all but the first. */
function isLaterSegment(name: string): boolean {
  return isSegmentFileName(name) && name !== firstSegment
}

/**
 * Checks a directory that has no identity file. Formatting writes that file last, so the directory may hold the remains
 * of an interrupted format. If it holds anything more, it was in use and must not be formatted, and this returns a
 * `Halt`.
 */
function* checkUnused({ snapshots, journal }: StartupParts, names: readonly string[]): Task<Halt | undefined> {
  if (names.some(isFullFile) || names.some(isLaterSegment)) return lacksIdentity('data')
  // A state machine that keeps its own files, such as a SQLite database, has applied entries.
  if (snapshots.storedIndex > 0) return lacksIdentity('the state machine’s files', 'the other files')
  if (!names.some(isSegmentFileName)) return undefined

  // An interrupted format leaves an empty journal behind. A journal with records was in use.
  const found = yield* outcomeOf<Scan<unknown> | Error>((done) => journal.open(names, done))
  if (found instanceof DiskError) throw found
  return showsUse(found) ? lacksIdentity('a journal with records') : undefined
}

/** Whether a journal, or the error from reading it, shows more than an interrupted format. */
function showsUse(found: Scan<unknown> | Error): boolean {
  // Formatting writes only a checkpoint.
  if ('items' in found) return found.items.some((item) => item.type !== 'checkpoint')

  // If even the checkpoint is incomplete, the journal is unreadable without any further cause.
  const isIncompleteFormat = found instanceof JournalUnreadable && found.cause === undefined
  return !isIncompleteFormat
}

function lacksIdentity(contents: string, missing = 'that file'): Halt {
  return corrupt(
    `the directory has ${contents} but no "identity" file: restore ${missing} from a copy, or ${replaceAdvice}`,
  )
}

function* format({ core, directory, journal, codec }: StartupParts, names: readonly string[]): Task<Claimed> {
  const { cluster, self, diskId, membership, introducers } = core.options
  const identity = { cluster, self, diskId, protocol: codec.protocol }

  yield* resultOf((done) => journal.format(core.engine.bootstrap(membership), done))
  yield* writeIdentityFiles(directory, identity, introducers)

  core.ports.log.info('formatted an empty directory', identity)
  return { identity, names: [...names.filter((name) => !isSegmentFileName(name)), firstSegment] }
}

// Reading the directory's contents

/**
 * The watermarks say how far the journal had been written, so they reveal a journal that has lost its end. Returns
 * undefined if they are turned off, or if their file is missing or damaged.
 */
function* readWatermarks({ core, directory }: StartupParts, { diskId }: Identity): Task<StoredWatermarks | undefined> {
  if (core.options.watermarks !== true) return undefined
  const found = yield* outcomeOf<StoredWatermarks | Error | undefined>((done) => directory.readWatermarks(diskId, done))

  if (found instanceof DiskError) throw found
  if (!isError(found)) return found

  core.ports.log.warn('the file "watermarks" is damaged, and will be written again: check the disk')
  return undefined
}

/** Reads the journal, checks it against the watermarks, and restores the engine from it. */
function* readJournal(
  parts: StartupParts,
  names: readonly string[],
  watermarks?: StoredWatermarks,
): Task<Scan<unknown> | Halt> {
  const { journal, run } = parts
  const expected = expectedPosition(watermarks)
  const scan = yield* outcomeOf<Scan<unknown> | Error>((done) => journal.open(names, done, run, expected))
  // A journal that could be read may still contain a file from another directory, which is an error too.
  const found = isError(scan) ? scan : (checkJournalOwner(watermarks, scan) ?? scan)

  if (found instanceof DiskError) throw found
  if (found instanceof UnknownFormat) return { code: 'incompatible', message: found.message, cause: found }
  if (isError(found)) {
    // An unreadable journal is as bad as a wiped disk: the member may have voted, and does not know for whom.
    const message = `${found.message}: the member has lost its record of votes. If the other members have a quorum, remove it and add it again with an empty directory. Otherwise ${rescueAdvice}`
    return { code: 'corrupt', message, cause: found }
  }

  yield* outcomeOf((done) => run(replayJournal(parts.core, found), done))
  return found
}

/** Gives the journal's records to the engine, and logs any damage. At each `yield`, other work may run. */
function* replayJournal({ engine, ports }: StartupParts['core'], found: Scan<unknown>): Steps<void> {
  for (const range of found.unreadable) ports.log.error('part of the journal is unreadable: replace the disk', range)
  if (found.lostEnd !== undefined) ports.log.error(`the end of the journal is lost: ${found.lostEnd}`)

  for (const item of found.items) {
    yield
    restoreItem(engine, item)
  }

  // A hole is a stretch of missing records. It stays in the journal even after a repair has replaced them, until its
  // segment is deleted. It does not show whether damage or an older copy of the directory was the cause.
  for (const item of found.items) {
    if (item.type !== 'hole') continue
    const range = { from: item.from, to: item.to }
    if (engine.status.repairing) ports.log.error('the journal has a gap that needs a repair', range)
    else ports.log.info('the journal has a gap, but the log is complete without it', range)
  }

  if (found.torn > 0) ports.log.info('discarded a torn write at the end of the journal', { bytes: found.torn })
}

/** Passes one item of the journal to the engine: a checkpoint, some records, or a hole where records were lost. */
export function restoreItem(engine: MemberCore['engine'], item: Scan<unknown>['items'][number]): void {
  if (item.type === 'checkpoint') {
    engine.restore(item.record)
  } else if (item.type === 'records') {
    for (const record of item.records) engine.restore(record)
  } else {
    engine.lost('records')
  }
}

/** The result of `loadSnapshot`. Both fields are missing if the journal needs no snapshot. */
interface Loaded {
  /** The snapshot that the state machine now holds. */
  readonly snapshot?: SnapshotId
  /** Why the snapshot that the journal needs cannot be used. */
  readonly damage?: string
}

/** Loads the snapshot that the journal names. If that is impossible, the engine is told, so that it begins a repair. */
function* loadSnapshot({ core, snapshots }: StartupParts, isSetAside: boolean): Task<Loaded | Halt> {
  const { snapshot, compacted } = core.engine.status
  const reportLost = (why: string): Loaded => {
    if (!isSetAside) core.ports.log.error('the snapshot cannot be used', { why, snapshot })
    snapshots.forget()
    core.engine.lost('snapshot')
    return { damage: `the snapshot cannot be used (${why})` }
  }

  if (isSetAside) return reportLost('the state was set aside for a repair')
  // The entries up to `compacted` were deleted from the log, so the snapshot must cover at least those.
  if (compacted > (snapshot?.index ?? 0)) return reportLost(`the log begins after ${compacted}`)
  if (snapshot === undefined || snapshot.index === 0) return {}

  const outcome = yield* outcomeOf<SnapshotId | Malformed | DiskError>((done) => snapshots.load(snapshot, done))
  if (outcome instanceof Malformed) return reportLost(outcome.message)
  if (!(outcome instanceof DiskError)) return { snapshot: outcome }

  // `isStored` means that the state machine keeps its state in its own files, instead of in snapshot files.
  if (outcome.code === 'not-found' && snapshots.isStored) return filesMissing(snapshots.storedIndex, snapshot)
  if (outcome.code === 'not-found' || outcome.code === 'unreadable') {
    // A snapshot may consist of several files. If one of them is missing, say so.
    return reportLost(snapshots.files.describeGap(snapshot) ?? outcome.message)
  }
  throw outcome
}

/**
 * Returns the halt for a state machine whose own files are missing or too old. No repair is begun, because it would
 * discard the log for good, although the files may only have been moved, perhaps on every member.
 */
function filesMissing(storedIndex: number, { index }: SnapshotId): Halt {
  const problem = storedIndex === 0 ? 'are missing or empty' : `end at index ${storedIndex}`
  const message =
    `the state machine’s files, such as state.sqlite, ${problem}, but the journal needs them up to index ${index}: ` +
    'put them back. If they are lost, remove the member and add it again with an empty directory, or restore a backup'
  return { code: 'corrupt', message }
}

/** Describes the loss of journal records for an operator. */
export function lostRecords({ lostEnd }: Scan<unknown>): string {
  const detail = lostEnd === undefined ? '' : ` (${lostEnd})`
  return `the journal has lost records that were synced${detail}`
}

/** Returns a message for the operator if the member has lost data that no peer can restore. */
function whyUnrepairable({ core }: StartupParts, peers: Peers | undefined, damage: string): string | undefined {
  if (core.engine.status.repairing && isAlone(core, peers))
    return `${damage}, and this is the only member, so no peer can repair it: ${rescueAdvice}. To discard all data and create a new cluster instead, move the directory away and start with an empty one`

  if (core.engine.status.unrepairable)
    return 'the journal has lost records that were synced, including the latest vote, and the rest does not name the other members: remove this member and add it again with an empty directory'
  return undefined
}

/**
 * Whether this is the cluster's only member: the journal names no other member, and no peer was ever seen.
 *
 * The lost part of the journal cannot have named another member either. This member would have had to talk to that one,
 * and it records each peer in the `peers` file before it acts on the peer's messages.
 */
function isAlone({ engine, options }: StartupParts['core'], peers: Peers | undefined): boolean {
  const members = membersOf(engine.status.membership)
  const knownPeers = Object.keys({ ...peers?.disks, ...peers?.introducers })
  return members.length > 0 && [...members, ...knownPeers].every((id) => id === options.self)
}

/**
 * Returns the epoch, which is the number of this start, and records it. The journal counts starts too, but that count
 * is lost with its last records, so the highest of three sources is used. `usedEpoch` comes from the watermarks.
 *
 * Writing the file also syncs the directory. After that, every file name that startup has found is durable, and peers
 * may rely on it.
 */
function* countStartup({ directory, journal }: StartupParts, usedEpoch: number): Task<number> {
  const openings = yield* resultOf<Openings | undefined>((done) => directory.readOpenings(done))
  const epoch = Math.max(journal.epoch, (openings?.epoch ?? 0) + 1, usedEpoch + 1)
  yield* resultOf((done) => directory.writeOpenings({ epoch }, done))
  return epoch
}
