/**
 * Reads the data of a member that is not running, for disaster recovery. The state can be rebuilt from the journal and
 * the snapshot that it names, or from any snapshot alone. The source that reaches the highest index is tried first.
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
  type Membership,
  type SalvagedLog,
  type SnapshotSink,
} from '../../core/index.ts'
import { Journal, UnknownFormat, type Scan } from '../../journal/index.ts'
import { Effects } from '../effects.ts'
import { loadFiles } from '../snapshots/load-snapshot.ts'
import type { MemberParts } from '../member-parts.ts'
import { SnapshotFiles, snapshotName, type Position } from '../snapshots/snapshot-files.ts'
import { Directory } from './directory.ts'
import { lostRecords, restoreItem } from './opening.ts'
import { outcomeOf, resultOf, runTask, type Task } from './task.ts'
import { checkJournalOwner, expectedPosition } from './watermark-file.ts'

/** The files of a member that is not running, and what is needed to read them. */
export interface StoppedMember<Message, Durable> {
  /** The disk is only read, never written. */
  readonly disk: Disk
  readonly checksum: Checksum
  readonly codec: Codec<Message, Durable>
  /** The engine is never started. */
  readonly engine: MemberParts<Message, Durable, never>['engine']
  /** Returns a sink that replaces the contents of the state machine. */
  readonly install: (index: Index) => SnapshotSink
  /** Set if the state machine has opened its own files. It then ignores the entries up to this index. */
  readonly stored?: { readonly index: Index } | undefined
}

/** A state machine with a snapshot, and the log that follows it. */
export interface Salvaged extends SalvagedLog {
  /** The index of the snapshot that the state machine holds, or 0 if it is still empty. */
  readonly snapshotIndex: Index
  /** Describes each damaged part. If there is any, committed entries may be missing. */
  readonly damage: readonly string[]
}

/** No state can be rebuilt from the files. */
export class NothingToSalvage extends Malformed {
  readonly damage: readonly string[]

  constructor(damage: readonly string[]) {
    super(`nothing can be recovered: ${damage.join('; ')}`)
    this.damage = damage
  }
}

/** One way to rebuild the state. */
interface Source {
  /** Only the journal has the membership. */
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
  const names = yield* resultOf<readonly string[]>((done) => disk.list(done))
  const scan = yield* outcomeOf<Scan<Durable> | Error>((done) => scanJournal(member, names, done))
  if (scan instanceof UnknownFormat || scan instanceof DiskError) return scan

  const damage: string[] = isError(scan) ? [scan.message] : []
  const fromJournal = isError(scan) ? [] : [readLog(member, scan, damage)]

  const files = new SnapshotFiles()
  files.add(names)
  // The index that the state machine's own files have reached, or 0 if it has none.
  const stored = member.stored?.index ?? 0
  const storedState = stored === 0 ? [] : [{ index: stored, term: 0 }]
  const snapshotsAlone = [...storedState, ...files.positions].map((snapshot): Source => ({
    snapshot,
    log: { commands: [], decided: snapshot.index, omitted: 0 },
  }))

  const newestFirst = [...fromJournal, ...snapshotsAlone].toSorted((a, b) => lastIndexOf(b) - lastIndexOf(a))
  for (const source of newestFirst) {
    const { snapshot, log } = source
    const salvaged = { ...log, snapshotIndex: snapshot.index, damage }
    // The state machine's own files already include this snapshot.
    if (snapshot.index <= stored) return salvaged

    const parts = { names: files.of(snapshot) ?? [snapshotName(snapshot)], membership: snapshot.membership }
    const outcome = yield* outcomeOf((done) => loadFiles(disk, checksum, parts, member.install(snapshot.index), done))
    if (!isError(outcome)) return salvaged

    // Only a damaged or missing file is a reason to try an older source.
    if (outcome instanceof Incompatible) return outcome
    if (outcome instanceof DiskError && outcome.code !== 'not-found' && outcome.code !== 'unreadable') return outcome

    const why = files.describeGap(snapshot) ?? outcome.message
    // The member never relied on a snapshot that its journal does not name.
    if (fromJournal.includes(source)) damage.push(`the snapshot at index ${snapshot.index} is unusable (${why})`)
  }

  return new NothingToSalvage(damage)
}

/** Reads a stopped member's journal as its next start would. `names` lists the files of its directory. */
export function scanJournal<Durable>(
  { disk, codec, checksum }: Pick<StoppedMember<unknown, Durable>, 'disk' | 'codec' | 'checksum'>,
  names: readonly string[],
  done: Parameters<Journal<Durable>['open']>[1],
): void {
  const directory = new Directory(disk, checksum)
  // The journal is only read, so the segment size and the random numbers for new segments do not matter.
  const journal = new Journal(disk, codec, { segmentBytes: 0, checksum, random: () => 0 }, neverWritten)

  directory.readIdentity((identity) => {
    if (identity instanceof DiskError) return done(identity)
    // Without an identity or watermarks, the journal is read without the checks that depend on them.
    if (isError(identity) || identity === undefined) return journal.open(names, done)

    directory.readWatermarks(identity.diskId, (watermarks) => {
      if (watermarks instanceof DiskError) return done(watermarks)

      const stored = isError(watermarks) ? undefined : watermarks
      const checkOwner: typeof done = (scan) => {
        if (isError(scan)) done(scan)
        else done(checkJournalOwner(stored, scan) ?? scan)
      }
      journal.open(names, checkOwner, undefined, expectedPosition(stored))
    })
  })
}

function lastIndexOf({ snapshot, log }: Source): Index {
  return snapshot.index + log.commands.length
}

/** Returns the snapshot and the log that the journal holds. Adds to `damage` if records are lost. */
function readLog<Message, Durable>(
  member: StoppedMember<Message, Durable>,
  scan: Scan<Durable>,
  damage: string[],
): Source {
  const { items } = scan
  const whole = replay(member, items)
  if (!whole.isIncomplete) return whole

  damage.push(lostRecords(scan))
  // A Byzantine engine discards its whole log when it is told of a loss, so it gets only the part before the hole.
  const hole = items.findIndex(({ type }) => type === 'hole')
  return whole.rebuildsAfterLoss && hole >= 0 ? replay(member, items.slice(0, hole)) : whole
}

/** Restores a new engine from these items of the journal, and takes its log. */
function replay<Message, Durable>(
  member: StoppedMember<Message, Durable>,
  items: Scan<Durable>['items'],
): Source & { readonly isIncomplete: boolean; readonly rebuildsAfterLoss: boolean } {
  const engine = member.engine(new Effects({ ...noEffects, self: '' }))
  if (engine.salvage === undefined) throw new TypeError('this engine cannot salvage its log')

  for (const item of items) restoreItem(engine, item)
  const log = engine.salvage()
  const { snapshot = { index: 0, term: 0 }, repairing } = engine.status
  return { snapshot, log, isIncomplete: repairing, rebuildsAfterLoss: engine.faultModel.isByzantine }
}

function unexpected(): never {
  throw new TypeError('a member that is being salvaged has no effects')
}

const neverWritten = { checkpoint: unexpected, durable: unexpected, failed: unexpected, room: unexpected }
const noEffects = {
  append: unexpected,
  transmit: unexpected,
  setTimer: unexpected,
  clearTimer: unexpected,
  random: unexpected,
}
