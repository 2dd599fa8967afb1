import { DiskError, Incompatible, isError, present } from '../../core/index.ts'
import type { Index, Malformed, Milliseconds, Ports, SnapshotId } from '../../core/index.ts'
import { publishFile, runTask } from '../base/task.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { MemberOptions } from '../base/options.ts'
import type { Timers } from '../base/timers.ts'
import { loadFiles } from './load-snapshot.ts'
import { SavedStates } from './saved-state.ts'
import { ServedSnapshots } from './served-snapshots.ts'
import { SnapshotFiles, snapshotName } from './snapshot-files.ts'

/**
 * The parts of a member that are needed to store, take, serve and fetch snapshots. The consensus engine is not among
 * them.
 */
export interface SnapshotHost extends Pick<
  MemberCore,
  'machine' | 'faultModel' | 'digests' | 'transmit' | 'diskFailed' | 'halt'
> {
  readonly ports: Pick<Ports, 'disk' | 'checksum' | 'log'> & { readonly clock: Pick<Ports['clock'], 'now'> }
  readonly options: Pick<MemberOptions, 'snapshots'>
  /** Absent outside a running member. */
  readonly state?: Pick<MemberCore['state'], 'isHalted'>
  readonly timers: Pick<Timers, 'on' | 'set' | 'ensure'>
  /** Only used to name peers in the log. */
  readonly status?: Pick<MemberCore['status'], 'membership'>
}

/** How long to wait after a snapshot could not be written, before another is tried. */
export const pauseAfterFailure: Milliseconds = 10_000

/**
 * The snapshots on this member's disk: adds finished files, loads them, and deletes those that nobody needs.
 *
 * A _whole_ snapshot is one file with the entire state. An _incremental_ one has only the changes since an earlier
 * snapshot, its base, and needs the base's files too. `machine.increments` is set if the machine can write those.
 *
 * Some state machines, such as SQLite's, keep their state in files of their own, and then `machine.stored` is set. For
 * such a machine, taking a snapshot only means syncing its files. A snapshot file is written only if a peer needs a
 * copy.
 */
export class SnapshotStore {
  /** The names of the snapshot files on the disk. */
  readonly files: SnapshotFiles = new SnapshotFiles()
  /** The latest saved state, which an incremental snapshot can follow. */
  readonly saved: SavedStates
  /** The snapshots that peers are fetching. */
  readonly served: ServedSnapshots
  /** After the disk has lacked space or file descriptors, no snapshot is taken or fetched before this time. */
  pausedUntil: Milliseconds = 0
  private readonly core: SnapshotHost

  constructor(core: SnapshotHost) {
    const { faultModel, digests, machine } = core
    this.core = core
    // `digests` is set in a Byzantine cluster. Its members identify a snapshot by a hash of the whole state, so they
    // cannot use incremental snapshots.
    this.saved = new SavedStates(digests === undefined ? machine.increments : undefined)
    // A snapshot is kept while a peer fetches it. A Byzantine peer could do that forever, so it gets a time limit.
    this.served = new ServedSnapshots(faultModel.isByzantine)
  }

  /** Whether the state machine keeps its own files. */
  get isStored(): boolean {
    return this.core.machine.stored !== undefined
  }

  /** The index up to which the state machine's own files contain the log, or 0 if it has none. */
  get storedIndex(): Index {
    return this.core.machine.stored?.index ?? 0
  }

  has(snapshot: SnapshotId): boolean {
    return this.files.of(snapshot) !== undefined
  }

  /**
   * Forgets all files, without deleting them. It is called if the newest snapshot is unusable. The older files were
   * never verified, and must not be used in place of a snapshot that a peer offers.
   */
  forget(): void {
    this.files.clear()
    this.saved.forget()
  }

  /** Makes a finished temporary file durable under its final name. */
  publish(temporary: string, name: string, done: (error: DiskError | undefined) => void): void {
    runTask(publishFile(this.core.ports.disk, temporary, name), (error) => {
      if (error === undefined) this.files.add([name])
      done(error)
    })
  }

  /**
   * Replaces the contents of the state machine with the snapshot. If `done` gets `Malformed`, the machine is unchanged.
   * If the snapshot needs a later release, the member halts, and `done` is not called.
   */
  load(snapshot: SnapshotId, done: (outcome: SnapshotId | Malformed | DiskError) => void): void {
    const { ports, machine } = this.core
    // A machine whose own files have reached the snapshot has nothing to load.
    if (this.storedIndex >= snapshot.index) {
      this.adoptStored(snapshot, done)
      return
    }

    // If one of the snapshot's files is missing, try to open it as a whole snapshot anyway. The disk then reports what
    // is wrong.
    const names = this.files.of(snapshot) ?? [snapshotName(snapshot)]
    const parts = { names, membership: snapshot.membership }
    loadFiles(ports.disk, ports.checksum, parts, machine.install(snapshot.index), (outcome) => {
      if (outcome instanceof Incompatible) return this.core.halt({ code: 'incompatible', message: outcome.message })
      if (isError(outcome)) return done(outcome)

      // The loaded state becomes the base for the next incremental snapshot.
      const { snapshot: position, bytes, files } = outcome
      this.saved.save({ position, version: this.saved.increments?.version ?? 0, bytes, files })
      done(position)
    })
  }

  /**
   * For a state machine whose own files have reached the snapshot's index: syncs those files, which then serve as the
   * snapshot.
   */
  adoptStored(snapshot: SnapshotId, done: (outcome: SnapshotId | DiskError) => void): void {
    const { ports, machine } = this.core
    const stored = present(machine.stored, 'the state machine keeps its own files')
    stored.sync((machineError) =>
      ports.disk.syncDirectory((error) => {
        if (machineError !== undefined) return done(new DiskError('io', machineError.message, machineError))

        // No snapshot file was written, so there are no bytes or files to count.
        if (error === undefined) this.saved.save({ position: snapshot, version: 0, bytes: 0, files: 0 })
        done(error ?? snapshot)
      }),
    )
  }

  /**
   * Deletes the files that the snapshot `newest` replaces, except those that a peer is fetching. Call it only once the
   * journal has durably recorded `newest`, or else a restart could still need those files.
   */
  clear(newest: SnapshotId): void {
    const neededByPeers = this.served.supersede(newest.index, this.core.ports.clock.now())
    for (const name of this.files.superseded(newest, this.saved.position)) {
      if (!neededByPeers.has(name)) this.remove(name)
    }
  }

  remove(name: string): void {
    this.files.delete(name)
    this.core.ports.disk.remove(name, (error) => {
      if (error !== undefined && error.code !== 'not-found') this.core.diskFailed(error)
    })
  }
}
