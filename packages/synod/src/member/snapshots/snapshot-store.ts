import { DiskError, Incompatible, isError, present } from '../../core/index.ts'
import type { Index, Malformed, Milliseconds, Ports, SnapshotId } from '../../core/index.ts'
import { publishFile, runTask } from '../disk/task.ts'
import type { MemberCore } from '../member-core.ts'
import type { MemberOptions } from '../options.ts'
import type { Timers } from '../timers.ts'
import { loadFiles } from './load-snapshot.ts'
import { SavedStates } from './saved-state.ts'
import { ServedSnapshots } from './served-snapshots.ts'
import { SnapshotFiles, snapshotName } from './snapshot-files.ts'

/** What is needed to store, take, serve and fetch snapshots. None of this involves the engine. */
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
 * Some state machines, such as SQLite's, keep their own files (`machine.stored`). Those files stand for the snapshot,
 * and a snapshot file is written only when a peer needs a copy.
 */
export class SnapshotStore {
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
    // With `digests`, a snapshot is identified by the digest of the whole state, so it cannot be incremental.
    this.saved = new SavedStates(digests === undefined ? machine.increments : undefined)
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

  /** Called if the newest file is unusable. The others were not checked, so any offered snapshot is now fetched. */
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
   * Replaces the contents of the state machine with the snapshot. After `Malformed`, nothing was replaced. If the
   * snapshot needs a later release, the member halts instead.
   */
  load(snapshot: SnapshotId, done: (outcome: SnapshotId | Malformed | DiskError) => void): void {
    const { ports, machine } = this.core
    if (this.storedIndex >= snapshot.index) {
      this.adoptStored(snapshot, done)
      return
    }

    const names = this.files.of(snapshot) ?? [snapshotName(snapshot)]
    const parts = { names, membership: snapshot.membership }
    loadFiles(ports.disk, ports.checksum, parts, machine.install(snapshot.index), (outcome) => {
      if (outcome instanceof Incompatible) return this.core.halt({ code: 'incompatible', message: outcome.message })
      if (isError(outcome)) return done(outcome)

      const { snapshot: position, bytes, files } = outcome
      this.saved.save({ position, version: this.saved.increments?.version ?? 0, bytes, files })
      done(position)
    })
  }

  /**
   * Lets the state machine's own files, which have reached the snapshot's index, stand for that snapshot. They are
   * durable when `done` is called.
   */
  adoptStored(snapshot: SnapshotId, done: (outcome: SnapshotId | DiskError) => void): void {
    const { ports, machine } = this.core
    const stored = present(machine.stored, 'the state machine keeps its own files')
    stored.sync((failure) =>
      ports.disk.syncDirectory((error) => {
        if (failure !== undefined) return done(new DiskError('io', failure.message, failure))

        // No snapshot file was written, so there are no bytes or files to count.
        if (error === undefined) this.saved.save({ position: snapshot, version: 0, bytes: 0, files: 0 })
        done(error ?? snapshot)
      }),
    )
  }

  /** Removes the files that `newest` supersedes, unless a peer is fetching them. The engine must durably rely on it. */
  clear(newest: SnapshotId): void {
    const served = this.served.supersede(newest.index, this.core.ports.clock.now())
    for (const name of this.files.superseded(newest, this.saved.position)) {
      if (!served.has(name)) this.remove(name)
    }
  }

  remove(name: string): void {
    this.files.delete(name)
    this.core.ports.disk.remove(name, (error) => {
      if (error !== undefined && error.code !== 'not-found') this.core.diskFailed(error)
    })
  }
}
