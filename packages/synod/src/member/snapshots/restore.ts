/**
 * Disaster recovery: writes the directory of an initial member whose cluster begins with existing data, such as that of
 * a backup. The directory gets a snapshot of that data, a journal that begins after it, and an identity.
 *
 * @module
 */
import type { Checksum, Codec, Disk, DiskError, Membership, SnapshotId, SnapshotSource } from '../../core/index.ts'
import { Journal } from '../../journal/index.ts'
import { Directory, writeIdentityFiles, type Identity } from '../disk/directory.ts'
import { runTask } from '../base/task.ts'
import { SnapshotWriter } from './snapshot-file.ts'
import { snapshotName } from './snapshot-files.ts'

export interface RestoredMember<Durable> {
  /** An empty directory. */
  readonly disk: Disk
  readonly checksum: Checksum
  /** Returns a random number in [0, 1). */
  readonly random: () => number
  /** The size of each of the journal's files. */
  readonly segmentBytes: number
  /**
   * The IDs of the member and its cluster. The cluster ID must be new. The restored members cannot know what the old
   * cluster has decided since the backup, so they must never talk to its members.
   */
  readonly identity: Identity
  /** The result of `restoredSnapshot`. */
  readonly snapshot: SnapshotId
  /** The data with which the cluster begins. */
  readonly state: SnapshotSource
  /** Encodes the engine's journal records, whose type is `Durable`. */
  readonly codec: Pick<Codec<unknown, Durable>, 'record' | 'readRecord'>
  /**
   * The journal's first record. It tells the engine that the log begins after the snapshot, and that no vote is cast.
   */
  readonly checkpoint: Durable
}

/** Returns the ID of the state that all initial members start with, as if the first log entry had produced it. */
export function restoredSnapshot(membership: Membership): SnapshotId {
  return { index: 1, term: 1, membership }
}

/**
 * Writes the data directory, and calls `done` when it is durable. The identity is written last, so a member never
 * starts on a partial directory.
 *
 * The directory counts as a new disk. So, as after any first start, the member waits until the other initial members
 * have accepted this disk before it takes part in the cluster.
 */
export function writeRestored<Durable>(
  member: RestoredMember<Durable>,
  done: (error: DiskError | undefined) => void,
): void {
  writeSnapshotFile(member, (error) => {
    if (error === undefined) formatRestored(member, done)
    else done(error)
  })
}

/** The second half of `writeRestored`: writes the journal and the identity. The snapshot's file must be synced. */
export function formatRestored<Durable>(
  member: Omit<RestoredMember<Durable>, 'state'>,
  done: (error: DiskError | undefined) => void,
): void {
  const { disk, checksum, identity, codec, checkpoint, segmentBytes, random } = member
  const directory = new Directory(disk, checksum)
  const journal = new Journal(disk, codec, { segmentBytes, checksum, random }, ignoredEvents(checkpoint))
  journal.format(checkpoint, (error) => {
    if (error === undefined) runTask(writeIdentityFiles(directory, identity), done)
    else done(error)
  })
}

/** The callbacks that the constructor of `Journal` takes as its fourth argument. */
type JournalCallbacks<Durable> = ConstructorParameters<typeof Journal<Durable>>[3]

/** This journal is only formatted and never appended to, so its callbacks are placeholders. */
function ignoredEvents<Durable>(record: Durable): JournalCallbacks<Durable> {
  return { checkpoint: () => ({ record, index: 1 }), durable: () => {}, failed: () => {}, room: () => {} }
}

/** Writes and syncs the snapshot's file. */
function writeSnapshotFile(
  { disk, checksum, snapshot, state }: RestoredMember<unknown>,
  done: (error: DiskError | undefined) => void,
): void {
  const name = snapshotName(snapshot)
  const writer = new SnapshotWriter(disk, name, checksum)

  let error = writer.head(snapshot)
  for (let piece = state.next(); piece !== undefined && error === undefined; piece = state.next())
    error = writer.piece(piece)
  state.close()
  error ??= writer.end()

  if (error === undefined) disk.sync(name, done)
  else done(error)
}
