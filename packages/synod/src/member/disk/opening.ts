/**
 * Opens a member's data directory at startup: checks who owns it, restores the consensus engine from the journal, and
 * loads the snapshot. The function `open` lists the steps.
 *
 * Each step is a `Task`, and handles a problem in one of three ways:
 *
 * - If the member cannot use the directory, for example because it is another member's, the step returns a `Halt`: the
 *   reason why the member must stop. The test `'code' in result` recognizes a `Halt`.
 * - If the disk fails, or an essential file such as `identity` is damaged, the step throws. `runOpening` turns that
 *   error into a `Halt`.
 * - If some journal records or the snapshot are lost, the step calls `engine.lost`, and startup goes on. The engine is
 *   then `repairing`: it will get the data from its peers.
 */
import { DiskError, isError, Malformed, membersOf } from '../../core/index.ts'
import type { Codec, Halt, LogSummary, RunSteps, SnapshotId, Steps } from '../../core/index.ts'
import { isSegmentFileName, JournalUnreadable, UnknownFormat, type Journal, type Scan } from '../../journal/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import { readVerdict } from '../forks/verdict.ts'
import { removedHalt } from '../membership/removal.ts'
import type { MemberOptions } from '../base/options.ts'
import { fetchingFile } from '../snapshots/snapshot-fetcher.ts'
import { isFullFile } from '../snapshots/snapshot-files.ts'
import type { SnapshotStore } from '../snapshots/snapshot-store.ts'
import { logSummaryName, runOpening, writeIdentityFiles } from './directory.ts'
import type { Directory, Identity, Openings, Peers, Removed } from './directory.ts'
import { extentOfJournal } from './journal-extent.ts'
import { manualOf } from '../base/manual.ts'
import { removeIfPresent, waitFor, waitOrThrow, type Task } from '../base/task.ts'
import { checkJournalOwner, expectedPosition, historyBefore, lastEpoch } from './watermark-file.ts'
import type { StoredWatermarks } from './watermark-file.ts'

const firstSegment = 'journal-0000000001'
/** The cluster ID of a directory that is being formatted again. */
const noCluster = '0000000000000000'
const replaceAdvice = 'remove the member and add it again with an empty directory'

/** The parts of a member that startup needs. */
interface StartupParts {
  readonly core: Pick<MemberCore, 'ports' | 'options' | 'state' | 'engine' | 'faultModel' | 'hooks'>
  readonly directory: Directory
  readonly journal: Journal<unknown>
  readonly snapshots: SnapshotStore
  readonly codec: Pick<Codec<never, never>, 'protocol'>
  /** Runs long work in time slices, so that it does not block the event loop. */
  readonly run: RunSteps
}

/** The result of a successful startup. */
export interface Opened {
  /** The file `identity`, which names the directory's cluster, member and engine, and has a random ID for the disk. */
  readonly identity: Identity
  /** The file `peers`, if there is one. It has the peers' disk IDs, and says whether they have accepted this disk. */
  readonly peers: Peers | undefined
  /** The snapshot that was loaded into the state machine. */
  readonly snapshot: SnapshotId | undefined
  /** The number of this startup. It is never reused, even if the previous incarnation's records are unreadable. */
  readonly epoch: number
}

/** The result of a startup, plus `history`, which says how far the member's earlier incarnations wrote the journal. */
export type OpenedWithHistory = Opened & {
  readonly history: StoredWatermarks
  /** The file `log-summary`, if it is usable. */
  readonly logSummary: LogSummary | undefined
}

/**
 * Opens a member's data directory. It formats an empty directory, and rejects one that belongs to another cluster or
 * member. It then restores the engine from the journal and loads the snapshot into the state machine.
 */
export function openMember(parts: StartupParts, done: (outcome: OpenedWithHistory | Halt) => void): void {
  const { hooks } = parts.core
  const start = (isSetAside: boolean): void => runOpening(open(parts, isSetAside), done)
  if (hooks.prepare === undefined) {
    const isSetAside = false
    start(isSetAside)
    return
  }

  // The host gets to look at the directory first. It may move the saved state away on purpose ("set it aside"), so that
  // the member gets a new copy from its peers.
  hooks.prepare((outcome) => {
    if ('code' in outcome) done(outcome)
    else start(outcome.isSetAside)
  })
}

/** The steps of a startup, in order. `isSetAside` says that the host has moved the saved state away. */
function* open(parts: StartupParts, isSetAside: boolean): Task<OpenedWithHistory | Halt> {
  const { core, directory, snapshots } = parts

  const claimed = yield* claimDirectory(parts)
  if ('code' in claimed) return claimed
  const { identity, names } = claimed
  // Tell the snapshot store which files exist, so that `loadSnapshot` can find its own among them.
  snapshots.files.add(names)

  const peers = yield* waitOrThrow<Peers | undefined>((done) => directory.readPeers(done))
  // If the scan ends before the watermarks do, records were lost.
  const watermarks = yield* readWatermarks(parts, identity)
  const scan = yield* readJournal(parts, names, watermarks)
  if ('code' in scan) return scan

  const loaded = yield* loadSnapshot(parts, isSetAside)
  if ('code' in loaded) return loaded
  const { snapshot, damage: snapshotDamage } = loaded

  // If the journal or the snapshot is damaged, the engine is now `repairing`. Halt if that repair cannot succeed.
  const unrepairable = whyUnrepairable(parts, peers, scan, snapshotDamage)
  if (unrepairable !== undefined) return corrupt(unrepairable)

  if (core.engine.status.repairing) {
    // No snapshot was loaded, so any snapshot files are unverified. Forget them. Otherwise, if a peer offered the same
    // snapshot, the member would use its own file, which may be damaged, instead of fetching the peer's.
    if (snapshot === undefined) snapshots.forget()
    logRepair(parts, isSetAside, watermarks)
  }

  const epoch = yield* countStartup(parts, lastEpoch(watermarks))
  const history = historyBefore(watermarks, { diskId: identity.diskId, epoch }, scan)
  const logSummary = yield* readLogSummary(parts, claimed)
  return { identity, peers, snapshot, epoch, history, logSummary }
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
  const names = yield* waitOrThrow<readonly string[]>((done) => disk.list(done))
  const identity = yield* waitOrThrow<Identity | undefined>((done) => directory.readIdentity(done))
  if (identity === undefined) {
    const refusal = yield* refuseIfHoldsData(parts, names)
    if (refusal !== undefined) return refusal
    return yield* format(parts, names)
  }

  const wrongEngine = engineMismatch(identity, parts.codec)
  if (wrongEngine !== undefined) return wrongEngine

  const mismatch = identityMismatch(identity, core.options)
  if (mismatch !== undefined) {
    const reformatted = yield* reformatIfNeverUsed(parts, identity, names)
    return reformatted ?? mismatch
  }

  // A removed member halts again with the same reason, even if no peer is left to report the removal.
  const removed = yield* waitOrThrow<Removed | undefined>((done) => directory.readRemoved(done))
  if (removed !== undefined) return removedHalt(removed.reason)

  // So does a member with another history than its cluster, before it changes any file.
  const forked = yield* readVerdict(disk, names, identity)
  if (forked !== undefined) return forked

  // Delete the temporary files of interrupted writes, whose names end in "-aside", and that of an interrupted download.
  // They may take as much space as all other files together.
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

function identityMismatch(identity: Identity, options: MemberOptions): Halt | undefined {
  const { cluster, self } = options
  let message: string
  if (identity.cluster !== cluster) {
    message = `this directory belongs to cluster ${identity.cluster}, but the settings describe cluster ${cluster}`
  } else if (identity.self !== self) {
    message = `this directory belongs to member ${identity.self}, but the settings describe member ${self}`
  } else {
    return undefined
  }

  return { code: 'incompatible', message: `${message}: check ${manualOf(options).identitySettings}` }
}

/**
 * An operator may start a new member with wrong settings, and then correct them. If the member has not voted or
 * acknowledged anything yet, its directory is simply formatted again. Otherwise, this returns undefined.
 */
function* reformatIfNeverUsed(
  parts: StartupParts,
  former: Identity,
  names: readonly string[],
): Task<Claimed | undefined> {
  const { disk, log } = parts.core.ports
  const peers = yield* waitFor<Peers | Error | undefined>((done) => parts.directory.readPeers(done))
  if (peers instanceof DiskError) throw peers

  // A new member neither votes nor acknowledges until the other members have confirmed that they never knew it with
  // another disk. The `peers` file records that confirmation. So an intact file without it proves that the member never
  // took part. A missing or damaged file proves nothing.
  const isUnused = peers !== undefined && 'confirmed' in peers && !peers.confirmed
  const hasSnapshot = names.some(isFullFile)
  if (!isUnused || hasSnapshot) return undefined

  log.info('the settings were corrected before this member took part: reformatting its data directory')

  // After a crash, the next start may have the former settings again. It must not take the half-formatted directory for
  // the former one, so first give it an identity that no settings describe.
  yield* waitOrThrow((done) => parts.directory.writeIdentity({ ...former, cluster: noCluster }, done))

  // These segments were preallocated but never used.
  for (const name of names.filter(isLaterSegment)) yield* removeIfPresent(disk, name)
  return yield* format(parts, names)
}

/** The journal consists of numbered segment files. This is true for all but the first. */
function isLaterSegment(name: string): boolean {
  return isSegmentFileName(name) && name !== firstSegment
}

/**
 * Checks whether a directory without an identity file may be formatted. Formatting writes that file last, so the
 * directory may hold the remains of an interrupted format. If it holds anything more, this returns a `Halt`.
 */
function* refuseIfHoldsData({ snapshots, journal }: StartupParts, names: readonly string[]): Task<Halt | undefined> {
  const hasSnapshot = names.some(isFullFile)
  if (hasSnapshot || names.some(isLaterSegment)) return lacksIdentity('data')
  // A state machine that keeps its own files, such as a SQLite database, has applied entries.
  if (snapshots.storedIndex > 0) return lacksIdentity('the state machine’s files', 'the other files')
  if (!names.some(isSegmentFileName)) return undefined

  // An interrupted format leaves an empty journal behind. A journal with records was in use.
  const found = yield* waitFor<Scan<unknown> | Error>((done) => journal.open(names, done))
  if (found instanceof DiskError) throw found
  return showsUse(found) ? lacksIdentity('a journal with records') : undefined
}

/** Whether a journal, or the error from reading it, shows more than an interrupted format. */
function showsUse(found: Scan<unknown> | Error): boolean {
  // The journal was readable. Formatting writes only a checkpoint, the record with which every segment begins.
  if ('items' in found) return found.items.some((item) => item.type !== 'checkpoint')

  // A format may have been interrupted before the checkpoint was complete. The journal reports that as
  // `JournalUnreadable` without a `cause`.
  const isIncompleteFormat = found instanceof JournalUnreadable && found.cause === undefined
  return !isIncompleteFormat
}

function lacksIdentity(contents: string, missing = 'that file'): Halt {
  return corrupt(
    `the directory has ${contents} but no "identity" file: restore ${missing} from a copy, or ${replaceAdvice}`,
  )
}

/**
 * Makes the directory this member's. It writes a journal whose only record has the initial membership, and then the
 * files that identify the member. `introducers` are the peers through which it joins a running cluster, if it does.
 */
function* format({ core, directory, journal, codec }: StartupParts, names: readonly string[]): Task<Claimed> {
  const { cluster, self, diskId, membership, introducers } = core.options
  const identity = { cluster, self, diskId, protocol: codec.protocol }

  yield* waitOrThrow((done) => journal.format(core.engine.bootstrap(membership), done))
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
  const found = yield* waitFor<StoredWatermarks | Error | undefined>((done) => directory.readWatermarks(diskId, done))

  if (found instanceof DiskError) throw found
  if (!isError(found)) return found

  core.ports.log.warn('the file "watermarks" is damaged, and will be written again: check the disk')
  return undefined
}

/** Without this file, the entries in the snapshot are not compared with those of the peers. */
function* readLogSummary(
  { core, directory }: StartupParts,
  { identity, names }: Claimed,
): Task<LogSummary | undefined> {
  if (!names.includes(logSummaryName)) return undefined
  const found = yield* waitFor<LogSummary | Error | undefined>((done) => directory.readLogSummary(identity, done))

  if (found instanceof DiskError) throw found
  if (!isError(found)) return found

  core.ports.log.warn(`the file "${logSummaryName}" is damaged, and will be written again: check the disk`)
  return undefined
}

/** Reads the journal, checks it against the watermarks, and restores the engine from it. */
function* readJournal(
  parts: StartupParts,
  names: readonly string[],
  watermarks?: StoredWatermarks,
): Task<Scan<unknown> | Halt> {
  const { journal, run } = parts
  const expectedEnd = expectedPosition(watermarks)
  const scan = yield* waitFor<Scan<unknown> | Error>((done) => journal.open(names, done, run, expectedEnd))
  // A journal that could be read may still contain a file from another directory, for which `checkJournalOwner` returns
  // an error. So `found` is the error of either step, or else the scan.
  const found = isError(scan) ? scan : (checkJournalOwner(watermarks, scan) ?? scan)

  if (found instanceof DiskError) throw found
  if (found instanceof UnknownFormat) return { code: 'incompatible', message: found.message, cause: found }
  if (isError(found)) {
    // An unreadable journal is as bad as a wiped disk: the member may have voted, and does not know for whom.
    const message = `${found.message}: the member has lost its record of votes. If the other members have a quorum, remove it and add it again with an empty directory. Otherwise ${rescueAdvice(parts.core)}`
    return { code: 'corrupt', message, cause: found }
  }

  yield* waitFor((done) => run(replayJournal(parts.core, found), done))
  return found
}

/** Gives the journal's records to the engine, and logs any damage. At each `yield`, other work may run. */
function* replayJournal({ engine, options, ports, state }: StartupParts['core'], found: Scan<unknown>): Steps<void> {
  for (const range of found.unreadable) ports.log.error('part of the journal is unreadable: replace the disk', range)
  if (found.lostEnd !== undefined) ports.log.error(`the end of the journal is lost: ${found.lostEnd}`)

  for (const item of found.items) {
    yield
    restoreItem(engine, item)
  }

  // The extent matters only in the decision about a recovery.
  const mayRecover = (options.acceptRevertedMajority ?? false) !== false
  if (mayRecover) state.journalExtent = extentOfJournal(engine, found)

  // Holes are logged in a second pass. A hole stays in the journal even after a repair, so only after the last record
  // does the engine know whether anything is still missing. The message names no cause, because damage and an older
  // copy of the directory leave the same kind of hole.
  for (const item of found.items) {
    if (item.type !== 'hole') continue
    const range = { from: item.from, to: item.to }
    if (engine.status.repairing) ports.log.error('the journal has a gap that needs a repair', range)
    else ports.log.info('the journal has a gap, but the log is complete without it', range)
  }

  // Torn bytes were never known to be synced, so nothing has relied on them.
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

  const outcome = yield* waitFor<SnapshotId | Malformed | DiskError>((done) => snapshots.load(snapshot, done))
  if (outcome instanceof Malformed) return reportLost(outcome.message)
  if (!(outcome instanceof DiskError)) return { snapshot: outcome }

  if (outcome.code === 'not-found' && snapshots.isStored) return filesMissing(snapshots.storedIndex, snapshot)
  if (outcome.code === 'not-found' || outcome.code === 'unreadable') {
    // A snapshot may consist of several files. If one of them is missing, say so.
    return reportLost(snapshots.files.describeGap(snapshot) ?? outcome.message)
  }
  throw outcome
}

/**
 * Returns the halt for a state machine whose own files are missing or too old. `storedIndex` is the last entry that
 * they contain, or 0. No repair is begun, because it would discard the log for good, although the files may only have
 * been moved, perhaps on every member.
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
function whyUnrepairable(
  { core }: StartupParts,
  peers: Peers | undefined,
  scan: Scan<unknown>,
  snapshotDamage: string | undefined,
): string | undefined {
  if (core.engine.status.repairing && isAlone(core, peers)) {
    const damage = snapshotDamage ?? lostRecords(scan)
    return `${damage}, and this is the only member, so no peer can repair it: ${rescueAdvice(core)}. To discard all data and create a new cluster instead, move the directory away and start with an empty one`
  }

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
  // The file lists the peers whose disk IDs it has recorded, and those through which this member has joined.
  const knownPeers = Object.keys({ ...peers?.disks, ...peers?.introducers })
  return members.length > 0 && [...members, ...knownPeers].every((id) => id === options.self)
}

/**
 * Returns the epoch, which is the number of this startup, and records it in the file `openings`. An epoch must never be
 * used twice, but any record of the last one may be lost. So the result is the highest of three:
 *
 * - `journal.epoch`, which is already one more than the last epoch in the journal;
 * - one more than the epoch in the file `openings`;
 * - one more than `usedEpoch`, the last epoch according to the watermarks.
 *
 * Writing the file also syncs the directory. After that, every file name that startup has found is durable, and peers
 * may rely on it.
 */
function* countStartup({ directory, journal }: StartupParts, usedEpoch: number): Task<number> {
  const openings = yield* waitOrThrow<Openings | undefined>((done) => directory.readOpenings(done))
  const epoch = Math.max(journal.epoch, (openings?.epoch ?? 0) + 1, usedEpoch + 1)
  yield* waitOrThrow((done) => directory.writeOpenings({ epoch }, done))
  return epoch
}

function rescueAdvice({ options }: StartupParts['core']): string {
  return `restore a backup, or save the data that is left (${manualOf(options).haltedMember})`
}
