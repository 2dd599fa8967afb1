/**
 * Reads the data of a member that is not running, for disaster recovery.
 *
 * The state can be rebuilt from several _sources_: from the journal together with the snapshot that it names, or from
 * any snapshot alone. The source that reaches the highest log index is tried first, and the others serve as fallbacks.
 * For example, with snapshots at index 100 and 200, and a journal with the entries 201 to 250, the order is:
 *
 * 1. The snapshot at 200 with the journal's entries, which reaches 250.
 * 2. The snapshot at 200 alone.
 * 3. The snapshot at 100 alone.
 */
import {
  DiskError,
  Incompatible,
  isError,
  Malformed,
  type Checksum,
  type Codec,
  type Disk,
  type Index,
  type LogSummary,
  type Membership,
  type SalvagedLog,
  type SnapshotSink,
} from '../../core/index.ts'
import { Journal, UnknownFormat, type Scan } from '../../journal/index.ts'
import { Effects } from '../base/effects.ts'
import { DecidedLog } from '../forks/decided-log.ts'
import { loadFiles } from '../snapshots/load-snapshot.ts'
import type { MemberParts } from '../base/member-parts.ts'
import { SnapshotFiles, snapshotName, type Position } from '../snapshots/snapshot-files.ts'
import { Directory, type Identity } from './directory.ts'
import { lostRecords, restoreItem } from './opening.ts'
import { runTask, waitFor, waitOrThrow, type Task } from '../base/task.ts'
import { checkJournalOwner, expectedPosition } from './watermark-file.ts'

/** The files of a member that is not running, and what is needed to read them. */
export interface StoppedMember<Message, Durable> {
  /** The disk is only read, never written. */
  readonly disk: Disk
  readonly checksum: Checksum
  readonly codec: Codec<Message, Durable>
  /** Creates the consensus engine. It only interprets the journal's records, and is never started. */
  readonly engine: MemberParts<Message, Durable, never>['engine']
  /** Returns a sink that loads the snapshot at this index into the state machine, replacing its contents. */
  readonly install: (index: Index) => SnapshotSink
  /**
   * Set if the state machine keeps its state in its own files, such as a SQLite database, and has opened them. They
   * hold the result of all entries up to this index, and the state machine ignores those entries.
   */
  readonly stored?: { readonly index: Index } | undefined
}

/** The result of a salvage. The state machine holds a snapshot, and this has the log that follows that snapshot. */
export interface Salvaged extends SalvagedLog {
  /** The index of the snapshot that the state machine holds, or 0 if it is still empty. */
  readonly snapshotIndex: Index
  /** Describes each damaged part. If there is any, committed entries may be missing. */
  readonly damage: readonly string[]
  /** Describes the entries up to the log's `end`, so that a fork can be found. */
  readonly summary: LogSummary
}

/** No state can be rebuilt from the files. */
export class NothingToSalvage extends Malformed {
  readonly damage: readonly string[]

  constructor(damage: readonly string[]) {
    super(`nothing can be recovered: ${damage.join('; ')}`)
    this.damage = damage
  }
}

/** One way to rebuild the state: a snapshot, and the log after it. */
interface Source {
  /** The membership is known only if the snapshot was named by the journal. */
  readonly snapshot: Position & { readonly membership?: Membership }
  readonly log: SalvagedLog
}

/**
 * Reads the newest state that a stopped member's files hold, without its peers and without changing anything. If a file
 * is damaged, it falls back to the newest state that is intact.
 */
export function salvageMember<Message, Durable>(
  member: StoppedMember<Message, Durable>,
  done: (outcome: Salvaged | Error) => void,
): void {
  runTask(salvage(member), done)
}

function* salvage<Message, Durable>(member: StoppedMember<Message, Durable>): Task<Salvaged | Error> {
  const { disk, checksum } = member
  const names = yield* waitOrThrow<readonly string[]>((done) => disk.list(done))
  const scan = yield* waitFor<Scan<Durable> | Error>((done) => scanJournal(member, names, done))
  if (scan instanceof UnknownFormat || scan instanceof DiskError) return scan

  // Any other problem with the journal is damage, and leaves the snapshots to try.
  const damage: string[] = []
  let journalSource: Source | undefined
  if (isError(scan)) damage.push(scan.message)
  else journalSource = readJournalSource(member, scan, damage)

  const files = new SnapshotFiles()
  files.add(names)
  const storedIndex = member.stored?.index ?? 0
  const sources = snapshotOnlySources(files, storedIndex)
  if (journalSource !== undefined) sources.unshift(journalSource)

  const savedSummary = yield* readSavedSummary(member)

  // Return the first source whose snapshot can be loaded into the state machine.
  for (const source of sources.toSorted((a, b) => lastIndexOf(b) - lastIndexOf(a))) {
    const { snapshot, log } = source
    const salvaged = {
      ...log,
      snapshotIndex: snapshot.index,
      damage,
      summary: summarize(source, savedSummary, checksum),
    }
    // Nothing needs to be loaded if the state machine's own files are at least as new as the snapshot.
    if (snapshot.index <= storedIndex) return salvaged

    // A snapshot may be a chain of files. If no complete chain is there, try the name that the snapshot would have as a
    // single file, so that the disk reports what is wrong.
    const parts = { names: files.of(snapshot) ?? [snapshotName(snapshot)], membership: snapshot.membership }
    const outcome = yield* waitFor((done) => loadFiles(disk, checksum, parts, member.install(snapshot.index), done))
    if (!isError(outcome)) return salvaged

    // Only a damaged or missing file is a reason to try an older source.
    if (outcome instanceof Incompatible) return outcome
    if (outcome instanceof DiskError && outcome.code !== 'not-found' && outcome.code !== 'unreadable') return outcome

    // Report the damage only if the journal names this snapshot. The member did not rely on any other.
    const why = files.describeGap(snapshot) ?? outcome.message
    if (source === journalSource) damage.push(`the snapshot at index ${snapshot.index} is unusable (${why})`)
  }

  return new NothingToSalvage(damage)
}

/** Without a usable file `log-summary`, the entries in the snapshot are not compared. */
function* readSavedSummary({
  disk,
  checksum,
}: Pick<StoppedMember<unknown, unknown>, 'disk' | 'checksum'>): Task<LogSummary | undefined> {
  const directory = new Directory(disk, checksum)
  const identity = yield* waitFor<Identity | Error | undefined>((done) => directory.readIdentity(done))
  if (identity === undefined || isError(identity)) return undefined

  const saved = yield* waitFor<LogSummary | Error | undefined>((done) => directory.readLogSummary(identity, done))
  return isError(saved) ? undefined : saved
}

function summarize({ snapshot, log }: Source, saved: LogSummary | undefined, checksum: Checksum): LogSummary {
  const { commands, terms = [], end = snapshot } = log
  const entries = new DecidedLog(checksum)
  entries.startAfter(snapshot, saved)
  for (const [i, term] of terms.slice(0, end.index - snapshot.index).entries()) entries.add(term, commands[i])

  return { spans: entries.spans, decided: Math.min(log.decided, entries.decided), lastIndex: entries.decided }
}

/** Returns a source without a log for the state machine's own files, if it has any, and for each snapshot. */
function snapshotOnlySources(files: SnapshotFiles, storedIndex: Index): Source[] {
  // The state machine's files do not record their term.
  const storedState = storedIndex === 0 ? [] : [{ index: storedIndex, term: 0 }]
  return [...storedState, ...files.positions].map((snapshot) => ({
    snapshot,
    log: {
      commands: [],
      decided: snapshot.index,
      omitted: 0,
      end: { term: snapshot.term, index: snapshot.index, unordered: 0 },
    },
  }))
}

/** Reads a stopped member's journal as its next start would. `names` lists the files of its directory. */
export function scanJournal<Durable>(
  { disk, codec, checksum }: Pick<StoppedMember<unknown, Durable>, 'disk' | 'codec' | 'checksum'>,
  names: readonly string[],
  done: Parameters<Journal<Durable>['open']>[1],
): void {
  const directory = new Directory(disk, checksum)
  // The journal is only read, so the segment size and the random numbers for new segments do not matter.
  const journal = new Journal(disk, codec, { segmentBytes: 0, checksum, random: () => 0 }, readOnlyJournalEvents)

  // The `watermarks` file says how far the journal had been written. It reveals a journal that has lost its end, or
  // that contains another directory's files. If the `watermarks` or the `identity` file is missing or damaged, the
  // journal is read without these checks.
  directory.readIdentity((identity) => {
    if (identity instanceof DiskError) return done(identity)
    if (isError(identity) || identity === undefined) return journal.open(names, done)

    directory.readWatermarks(identity.diskId, (outcome) => {
      if (outcome instanceof DiskError) return done(outcome)

      const watermarks = isError(outcome) ? undefined : outcome
      const checkOwner: typeof done = (scan) => {
        if (isError(scan)) done(scan)
        else done(checkJournalOwner(watermarks, scan) ?? scan)
      }
      // A running member reads its journal in time slices. Here, it is read in one go.
      const runInSlices = undefined
      journal.open(names, checkOwner, runInSlices, expectedPosition(watermarks))
    })
  })
}

function lastIndexOf({ snapshot, log }: Source): Index {
  return snapshot.index + log.commands.length
}

/** Returns the snapshot and the log that the journal holds. Adds to `damage` if records are lost. */
function readJournalSource<Message, Durable>(
  member: StoppedMember<Message, Durable>,
  scan: Scan<Durable>,
  damage: string[],
): Source {
  const { items } = scan
  const fromAllItems = replay(member, items)
  if (!fromAllItems.isIncomplete) return fromAllItems

  damage.push(lostRecords(scan))
  // A Byzantine engine discards its whole log when it meets a hole. To save the log up to the hole, replay only the
  // items before the hole.
  const firstHole = items.findIndex(({ type }) => type === 'hole')
  return fromAllItems.discardsLogAfterLoss && firstHole >= 0 ? replay(member, items.slice(0, firstHole)) : fromAllItems
}

/** Restores a new engine from these items of the journal, and takes its log. */
function replay<Message, Durable>(
  member: StoppedMember<Message, Durable>,
  items: Scan<Durable>['items'],
): Source & { readonly isIncomplete: boolean; readonly discardsLogAfterLoss: boolean } {
  // An engine that is only restored talks to nobody, so it needs no member ID.
  const engine = member.engine(new Effects({ ...forbiddenEffects, self: '' }))
  if (engine.salvage === undefined) throw new TypeError('this engine cannot salvage its log')

  for (const item of items) restoreItem(engine, item)
  const log = engine.salvage()
  const { snapshot = { index: 0, term: 0 }, repairing } = engine.status
  return { snapshot, log, isIncomplete: repairing, discardsLogAfterLoss: engine.faultModel.isByzantine }
}

// The journal and the engine require callbacks for writing and sending. A salvage must never cause a call of those.

function unexpected(): never {
  throw new TypeError('a member that is being salvaged has no effects')
}

const readOnlyJournalEvents = { checkpoint: unexpected, durable: unexpected, failed: unexpected, room: unexpected }
const forbiddenEffects = {
  append: unexpected,
  transmit: unexpected,
  setTimer: unexpected,
  clearTimer: unexpected,
  random: unexpected,
}
