import {
  DiskError,
  Malformed,
  membersOf,
  type Codec,
  type Disk,
  type Halt,
  type LogEngine,
  type Ports,
  type RunSteps,
  type SnapshotId,
  type Steps,
} from '../../core/index.ts'
import { isSegmentFileName, JournalUnreadable, UnknownFormat, type Journal, type Scan } from '../../journal/index.ts'
import { DirectoryUnusable, noPeers, type Directory, type Identity, type Peers } from './directory.ts'
import type { MemberOptions } from '../options.ts'
import { removedHalt } from '../membership/removal.ts'
import { isSnapshot } from '../snapshots/snapshot-files.ts'
import { fetchingFile } from '../snapshots/snapshot-fetcher.ts'
import type { SnapshotStore } from '../snapshots/snapshot-store.ts'
import type { TrustPolicy } from '../trust-policy.ts'
import {
  checkJournalOwner,
  expectedPosition,
  historyBefore,
  lastEpoch,
  type StoredWatermarks,
} from './watermark-file.ts'

const firstSegment = 'journal-0000000001'
const rescueAdvice =
  'restore a backup, or save the data that is left (docs/operate/troubleshooting.md#a-member-has-halted)'

/** The parts of a member that startup needs. */
export interface Opening<Message, Durable> {
  readonly ports: Ports
  readonly options: MemberOptions
  readonly directory: Directory
  readonly journal: Journal<Durable>
  readonly snapshots: SnapshotStore
  readonly trust: TrustPolicy
  readonly engine: LogEngine<unknown, Message, Durable>
  readonly codec: Codec<Message, Durable>
  readonly run: RunSteps
}

export interface Opened {
  readonly identity: Identity
  readonly peers: Peers | undefined
  /** The snapshot that was loaded into the state machine. */
  readonly snapshot: SnapshotId | undefined
  /** The number of this startup. It is never reused, even if the previous run's records are unreadable. */
  readonly epoch: number
}

/** What startup has read before it loads the snapshot. */
interface Found {
  readonly identity: Identity
  readonly peers: Peers | undefined
  readonly watermarks: StoredWatermarks | undefined
  readonly scan: Scan<unknown>
}

/** An open directory, with the member's earlier runs. */
type Recovered = Opened & { readonly history: StoredWatermarks }

/**
 * Opens a member's data directory. It formats an empty directory, and rejects one that belongs to another cluster or
 * member. It then restores the engine from the journal and loads the snapshot into the state machine.
 */
export function openMember<Message, Durable>(
  opening: Opening<Message, Durable>,
  done: (outcome: Recovered | Halt) => void,
): void {
  const { ports, directory } = opening
  ports.disk.list((names) => {
    if (names instanceof DiskError) return done(broken(names))
    directory.readIdentity((identity) => {
      if (identity instanceof Error) return done(broken(identity))
      if (identity === undefined) return formatDirectory(opening, names, done)
      const wrongEngine = engineMismatch(identity, opening.codec)
      if (wrongEngine !== undefined) return done(wrongEngine)
      const mismatch = identityMismatch(identity, opening.options)
      if (mismatch !== undefined) return formatAgain(opening, names, mismatch, done)
      unlessRemoved(directory, done, () =>
        removeUnfinished(ports.disk, names, (error) =>
          error === undefined ? readDirectory(opening, identity, names, done) : done(broken(error)),
        ),
      )
    })
  })
}

/** A removed member halts again with the same reason, even if no peer is left to report the removal. */
function unlessRemoved(directory: Directory, done: (outcome: Halt) => void, go: () => void): void {
  directory.readRemoved((removed) => {
    if (removed instanceof Error) return done(broken(removed))
    if (removed !== undefined) return done(removedHalt(removed.reason))
    go()
  })
}

/**
 * Removes files that were being written when the process stopped. Nothing refers to them, and they may take as much
 * space as all other files together.
 */
function removeUnfinished(disk: Disk, names: readonly string[], done: (error: DiskError | undefined) => void): void {
  const [name, ...others] = names.filter((each) => each.endsWith('-aside') || each === fetchingFile)
  if (name === undefined) return done(undefined)
  disk.remove(name, (error) => (error === undefined ? removeUnfinished(disk, others, done) : done(error)))
}

/** An engine cannot honor the promises that a different engine has made. */
function engineMismatch({ protocol }: Identity, codec: Opening<unknown, unknown>['codec']): Halt | undefined {
  if (protocol === codec.protocol) return undefined
  const message =
    `this directory was written by the engine ${protocol}, but the member is set to ${codec.protocol}: use ${protocol}, ` +
    'or start with an empty directory'
  return { code: 'incompatible', message }
}

function identityMismatch(identity: Identity, { cluster, self }: MemberOptions): Halt | undefined {
  const message =
    identity.cluster !== cluster
      ? `this directory belongs to cluster ${identity.cluster}, but the flags describe cluster ${cluster}`
      : identity.self !== self
        ? `this directory belongs to member ${identity.self}, but the flags describe member ${self}`
        : undefined
  if (message === undefined) return undefined
  return {
    code: 'incompatible',
    message: `${message}: check --data-dir, --name, --initial-cluster and --initial-cluster-token`,
  }
}

/**
 * Reformats the directory of an initial member whose settings were corrected before it voted or acknowledged anything.
 * A directory that was already in use is rejected.
 */
function formatAgain<Message, Durable>(
  opening: Opening<Message, Durable>,
  names: readonly string[],
  mismatch: Halt,
  done: (outcome: Recovered | Halt) => void,
): void {
  const { directory, ports } = opening
  directory.readPeers((peers) => {
    if (peers instanceof DiskError) return done(broken(peers))
    const isUnused = peers !== undefined && 'confirmed' in peers && !peers.confirmed
    if (!isUnused || names.some(isSnapshot)) return done(mismatch)
    ports.log.info('the settings were corrected before this member took part: reformatting its data directory')
    removeSpares(
      opening,
      names.filter((name) => isSegmentFileName(name) && name !== firstSegment),
      (error) => {
        if (error !== undefined) return done(broken(error))
        writeFormat(opening, names, done)
      },
    )
  })
}

/** Removes segments that were preallocated but never used. */
function removeSpares<Message, Durable>(
  opening: Opening<Message, Durable>,
  [next, ...rest]: readonly string[],
  done: (error: DiskError | undefined) => void,
): void {
  if (next === undefined) return done(undefined)
  opening.ports.disk.remove(next, (error) => {
    if (error !== undefined && error.code !== 'not-found') return done(error)
    removeSpares(opening, rest, done)
  })
}

function broken(error: DiskError | DirectoryUnusable): Halt {
  return { code: error instanceof DirectoryUnusable ? 'corrupt' : 'disk', message: error.message, cause: error }
}

/**
 * The identity is written last. A directory without one was therefore never in use, unless it contains more than an
 * interrupted format leaves behind.
 */
function formatDirectory<Message, Durable>(
  opening: Opening<Message, Durable>,
  names: readonly string[],
  done: (outcome: Recovered | Halt) => void,
): void {
  if (names.some(isSnapshot) || names.some((name) => isSegmentFileName(name) && name !== firstSegment)) {
    const message =
      'the directory has data but no "identity" file: restore that file from a copy, or remove the member and add it again with an empty directory'
    return done({ code: 'corrupt', message })
  }
  if (opening.snapshots.storedIndex > 0) {
    const message =
      'the directory has the state machine’s files but no "identity" file: restore the other files from a copy, or remove the member and add it again with an empty directory'
    return done({ code: 'corrupt', message })
  }
  if (!names.some(isSegmentFileName)) return writeFormat(opening, names, done)
  // An interrupted format leaves an empty journal behind. A journal with records was in use.
  opening.journal.open(names, (found) => {
    if (found instanceof DiskError) return done(broken(found))
    const used = !('items' in found)
      ? !(found instanceof JournalUnreadable) || found.cause !== undefined
      : found.items.some((item) => item.type !== 'checkpoint')
    if (!used) return writeFormat(opening, names, done)
    const message =
      'the directory has a journal with records but no "identity" file: restore that file from a copy, or remove the member and add it again with an empty directory'
    done({ code: 'corrupt', message })
  })
}

function writeFormat<Message, Durable>(
  opening: Opening<Message, Durable>,
  names: readonly string[],
  done: (outcome: Recovered | Halt) => void,
): void {
  const { options, directory, journal, engine, ports } = opening
  journal.format(engine.bootstrap(options.membership), (error) => {
    if (error !== undefined) return done(broken(error))
    const { cluster, self, diskId } = options
    const identity = { cluster, self, diskId, protocol: opening.codec.protocol }
    directory.writePeers({ ...noPeers, introducers: options.introducers }, (unknown) => {
      if (unknown !== undefined) return done(broken(unknown))
      directory.writeIdentity(identity, (unwritten) => {
        if (unwritten !== undefined) return done(broken(unwritten))
        ports.log.info('formatted an empty directory', identity)
        readDirectory(opening, identity, [...names.filter((name) => !isSegmentFileName(name)), firstSegment], done)
      })
    })
  })
}

function readDirectory<Message, Durable>(
  opening: Opening<Message, Durable>,
  identity: Identity,
  names: readonly string[],
  done: (outcome: Recovered | Halt) => void,
): void {
  const { directory, snapshots, options, ports } = opening
  snapshots.files.add(names)
  directory.readPeers((peers) => {
    if (peers instanceof Error) return done(broken(peers))
    const proceed = (watermarks?: StoredWatermarks): void =>
      readJournal(opening, { identity, peers, watermarks }, names, done)
    if (options.watermarks !== true) return proceed()
    directory.readWatermarks(identity.diskId, (watermarks) => {
      if (watermarks instanceof DiskError) return done(broken(watermarks))
      if (!(watermarks instanceof Error)) return proceed(watermarks)
      ports.log.warn('the file "watermarks" is damaged, and will be written again: check the disk')
      proceed()
    })
  })
}

function readJournal<Message, Durable>(
  opening: Opening<Message, Durable>,
  files: Omit<Found, 'scan'>,
  names: readonly string[],
  done: (outcome: Recovered | Halt) => void,
): void {
  const { journal, run } = opening
  const scanned = (scan: Scan<Durable> | JournalUnreadable | UnknownFormat | DiskError): void => {
    const found = scan instanceof Error ? scan : (checkJournalOwner(files.watermarks, scan) ?? scan)
    if (found instanceof DiskError) return done(broken(found))
    if (found instanceof UnknownFormat) return done({ code: 'incompatible', message: found.message, cause: found })
    if (found instanceof JournalUnreadable) {
      // Unreadable hard state is as bad as a wiped disk: the member may have voted, and does not know for whom.
      const message = `${found.message}: the member has lost its record of votes. If the other members have a quorum, remove it and add it again with an empty directory. Otherwise ${rescueAdvice}`
      return done({ code: 'corrupt', message, cause: found })
    }
    run(replayJournal(opening, found), () => finishOpening(opening, { ...files, scan: found }, done))
  }
  journal.open(names, scanned, run, expectedPosition(files.watermarks))
}

function finishOpening<Message, Durable>(
  opening: Opening<Message, Durable>,
  { identity, peers, watermarks, scan }: Found,
  done: (outcome: Recovered | Halt) => void,
): void {
  const { snapshots, ports, engine, trust } = opening
  loadSnapshot(opening, (snapshot, damage) => {
    if (snapshot instanceof DiskError) return done(broken(snapshot))
    if (snapshot !== undefined && 'code' in snapshot) return done(snapshot)
    if (engine.status.repairing && isAlone(opening, peers)) {
      const lostRecords = `the journal has lost records that were synced${scan.lostEnd === undefined ? '' : ` (${scan.lostEnd})`}`
      const message = `${damage ?? lostRecords}, and this is the only member, so no peer can repair it: ${rescueAdvice}. To discard all data and create a new cluster instead, move the directory away and start with an empty one`
      return done({ code: 'corrupt', message })
    }
    if (engine.status.unrepairable) {
      const message =
        'the journal has lost records that were synced, including the latest vote, and the rest does not name the other members: remove this member and add it again with an empty directory'
      return done({ code: 'corrupt', message })
    }
    if (engine.status.repairing) {
      // An engine that rebuilds its log may be offered a snapshot whose file is here but was never verified.
      if (trust.rebuildsAfterLoss && snapshot === undefined) snapshots.forget()
      const does = trust.rebuildsAfterLoss ? 'does not vote' : 'neither votes nor serves'
      const meanwhile = `this member ${does} until its peers have repaired it`
      if (snapshots.isSetAside) ports.log.warn(`the state was set aside: ${meanwhile}`)
      else ports.log.error(`the disk has lost records that were synced: ${meanwhile}`)
    }
    countOpening(opening, lastEpoch(watermarks), (epoch) => {
      if (typeof epoch !== 'number') return done(epoch)
      const history = historyBefore(watermarks, { diskId: identity.diskId, epoch }, scan)
      done({ identity, peers, snapshot, epoch, history })
    })
  })
}

/**
 * Whether this is the cluster's only member: no surviving record names another member, and no peer was ever seen. A
 * member records each peer before it acts on that peer's messages, so a membership that was lost with part of the log
 * cannot have named another member either.
 */
function isAlone<Message, Durable>({ engine, options }: Opening<Message, Durable>, peers: Peers | undefined): boolean {
  const members = membersOf(engine.status.membership)
  const met = { ...peers?.disks, ...peers?.introducers }
  return members.length > 0 && [...members, ...Object.keys(met)].every((id) => id === options.self)
}

function* replayJournal<Message, Durable>(
  { engine, ports }: Opening<Message, Durable>,
  found: Scan<Durable>,
): Steps<void> {
  for (const range of found.unreadable) ports.log.error('part of the journal is unreadable: replace the disk', range)
  if (found.lostEnd !== undefined) ports.log.error(`the end of the journal is lost: ${found.lostEnd}`)
  for (const item of found.items) {
    yield
    if (item.type === 'checkpoint') engine.restore(item.record)
    else if (item.type === 'records') for (const record of item.records) engine.restore(record)
    else {
      ports.log.error('corrupt journal', { from: item.from, to: item.to })
      engine.lost('records')
    }
  }
  if (found.items.some(({ type }) => type !== 'checkpoint' && type !== 'records') && !engine.status.repairing)
    ports.log.info('the corrupt part of the journal is not needed')
  if (found.torn > 0) ports.log.info('discarded a torn write at the end of the journal', { bytes: found.torn })
}

function loadSnapshot<Message, Durable>(
  opening: Opening<Message, Durable>,
  done: (outcome: SnapshotId | undefined | DiskError | Halt, damage?: string) => void,
): void {
  const { engine, snapshots, ports } = opening
  const { snapshot, compacted } = engine.status
  const lost = (why: string): void => {
    if (!snapshots.isSetAside) ports.log.error('the snapshot cannot be used', { why, snapshot })
    snapshots.forget()
    engine.lost('snapshot')
    done(undefined, `the snapshot cannot be used (${why})`)
  }
  if (snapshots.isSetAside) return lost('the state was set aside for a repair')
  if (snapshot === undefined || snapshot.index === 0)
    return compacted === 0 ? done(undefined) : lost(`the log begins after ${compacted}`)
  if (compacted > snapshot.index) return lost(`the log begins after ${compacted}`)
  snapshots.load(snapshot, (outcome) => {
    if (outcome instanceof Malformed) return lost(outcome.message)
    if (!(outcome instanceof DiskError)) return done(outcome)
    if (outcome.code === 'not-found' && snapshots.isStored) return done(filesMissing(snapshots.storedIndex, snapshot))
    if (outcome.code === 'not-found' || outcome.code === 'unreadable')
      return lost(snapshots.files.describeGap(snapshot) ?? outcome.message)
    done(outcome)
  })
}

/** A repair would discard the log for good, although the files may only have been moved, perhaps on every member. */
function filesMissing(storedIndex: number, { index }: SnapshotId): Halt {
  const problem = storedIndex === 0 ? 'are missing or empty' : `end at index ${storedIndex}`
  const message =
    `the state machine’s files, such as state.sqlite, ${problem}, but the journal needs them up to index ${index}: ` +
    'put them back. If they are lost, remove the member and add it again with an empty directory, or restore a backup'
  return { code: 'corrupt', message }
}

/**
 * Counts this startup in a separate file, because the journal's count is lost with its last records. Writing the file
 * also syncs the directory. After that, every file name that startup has found is durable, and peers may rely on it.
 */
function countOpening<Message, Durable>(
  { directory, journal }: Opening<Message, Durable>,
  usedEpoch: number,
  done: (outcome: number | Halt) => void,
): void {
  directory.readOpenings((openings) => {
    if (openings instanceof Error) return done(broken(openings))
    const epoch = Math.max(journal.epoch, (openings?.epoch ?? 0) + 1, usedEpoch + 1)
    directory.writeOpenings({ epoch }, (error) => done(error === undefined ? epoch : broken(error)))
  })
}
