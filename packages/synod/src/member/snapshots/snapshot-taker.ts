import { isError } from '../../core/index.ts'
import type { DiskError, Malformed, Milliseconds, SnapshotId, SnapshotSource } from '../../core/index.ts'
import { SnapshotWriter } from './snapshot-file.ts'
import { incrementName, snapshotName, type Position } from './snapshot-files.ts'
import { pauseAfterFailure, type SnapshotHost, type SnapshotStore } from './snapshot-store.ts'
import { StateDigest } from './state-digest.ts'

interface TakerEvents {
  /** The snapshot is durable. */
  taken(snapshot: SnapshotId): void
  /** The snapshot could not be saved for lack of space or file descriptors. It will be tried again. */
  postponed(): void
}

/** A snapshot that is being written. */
interface Taking {
  readonly snapshot: SnapshotId
  readonly name: string
  /** The state machine's own number for the state that is being saved, such as the store's revision. */
  readonly version: number
  /** The size and the number of the earlier files that this one builds on. Both are 0 for a whole snapshot. */
  readonly before: { readonly bytes: number; readonly files: number }
  /** How much of the file is synced, or is being synced. */
  synced: number
  /** By how much the journal has grown since the snapshot began. */
  journalBytes: number
  /** Supplies the state machine's data, piece by piece. */
  readonly source: SnapshotSource
  readonly writer: SnapshotWriter
  /** Only in a Byzantine cluster, whose members compare snapshots by a hash of the state. */
  readonly digest: StateDigest | undefined
}

const temporaryFile = 'snapshot-aside'

// The option `snapshots.bytes` is the most that the journal may grow between two snapshots. These are fractions of it.

/** However small the state is, the journal may grow by this much before its size makes a snapshot due. */
const smallestIntervalShare = 1 / 16
/** The file is synced each time it has grown by this much, because one large sync would hold up the journal's syncs. */
const syncShare = 1 / 64

/**
 * Writes the state machine to a snapshot file in small steps, while writes go on. `LogCompaction` calls `take`. Each
 * `step` then copies a few pieces to a temporary file, which is renamed when it is complete.
 *
 * A snapshot is either whole, or incremental: it then has only the changes since an earlier one. Some state machines,
 * such as SQLite's, keep their state in files of their own (`machine.stored`). For those, taking a snapshot only means
 * syncing their files, unless a peer needs a copy.
 */
export class SnapshotTaker {
  /** The last attempt failed for lack of space. */
  lackedSpace = false
  /** The number of steps in all snapshots so far. It grows while the disk makes progress. */
  steps = 0
  private readonly core: SnapshotHost
  private readonly store: SnapshotStore
  private readonly events: TakerEvents
  private taking: Taking | undefined
  /** A finished file is being renamed, or the machine's own files synced. No other snapshot begins meanwhile. */
  private publishing = false
  /** The state machine was replaced while its own files were being synced. */
  private isCancelled = false
  /**
   * Set when a file is damaged, or a peer needs a whole snapshot. The next snapshot is then whole, and is due at once,
   * even if nothing was decided since the last one.
   */
  private wantsWhole = false
  /** Further reports of a damaged file are ignored until this time, so that each does not cause a rewrite. */
  private damageIgnoredUntil: Milliseconds = 0

  constructor(core: SnapshotHost, store: SnapshotStore, events: TakerEvents) {
    this.core = core
    this.store = store
    this.events = events
    core.timers.on('snapshot', () => this.step())
  }

  get busy(): boolean {
    return this.taking !== undefined || this.publishing
  }

  /**
   * Whether a snapshot is due. `entries` and `bytes` say how much the log has grown since the last one. Each is
   * compared with its limit, multiplied by `share`.
   */
  due(entries: number, bytes: number, share: number): boolean {
    const now = this.core.ports.clock.now()
    if (this.busy || now < this.store.pausedUntil) return false
    if (this.wantsWhole) return true

    if (this.core.machine.stored !== undefined && this.store.files.names.size > 0) {
      // This machine has files of its own, so a snapshot file can only be a copy that was written for a peer. The next
      // snapshot gets rid of that copy, and is due as soon as nobody fetches it. Any earlier, the peer would be offered
      // the new snapshot in its place, and the log could not be shortened yet anyway.
      const isNobodyFetching = this.store.served.least(now) === Infinity
      return entries > 0 && isNobodyFetching
    }

    const limits = this.core.options.snapshots
    return entries >= share * limits.entries || (bytes >= share * this.bytesMax(now) && entries > 0)
  }

  /**
   * Returns by how many bytes the journal may grow before a snapshot is due. The log stays in memory, and is replayed
   * at startup, until a snapshot covers it. So a small state, which is cheap to save, is saved sooner than a large one.
   */
  private bytesMax(now: Milliseconds): number {
    const { bytes } = this.core.options.snapshots
    if (this.core.machine.stored !== undefined) return smallestIntervalShare * bytes
    return Math.min(bytes, Math.max(smallestIntervalShare * bytes, this.store.saved.intervalBytes(now)))
  }

  /** Begins a snapshot of the state machine as it is now. */
  take(snapshot: SnapshotId): void {
    const { ports, machine, digests } = this.core
    const { increments } = this.store.saved
    if (machine.stored !== undefined) {
      if (machine.stored.index < snapshot.index) machine.stored.save(snapshot.index)
      // If the index is still behind, the save has failed, and has halted the member.
      if (machine.stored.index < snapshot.index) return
      if (!this.wantsWhole) return this.syncStored(snapshot)
    }

    // `base` is the earlier state that an incremental snapshot follows.
    const base = this.wantsWhole ? undefined : this.store.saved.base(ports.clock.now())
    const version = increments?.version ?? 0
    const changes = base === undefined ? undefined : increments?.since(base.version)
    const writer = new SnapshotWriter(ports.disk, temporaryFile, ports.checksum)
    const taking: Taking = {
      snapshot,
      name: base === undefined ? snapshotName(snapshot) : incrementName(snapshot, base.position),
      version,
      before: base ?? { bytes: 0, files: 0 },
      synced: 0,
      journalBytes: 0,
      source: changes ?? machine.snapshot(),
      writer,
      digest: digests === undefined ? undefined : new StateDigest(digests),
    }

    this.taking = taking
    this.wantsWhole = false
    this.lackedSpace = false

    ports.disk.remove(temporaryFile, (error) => {
      if (this.taking !== taking) return
      if (error !== undefined && error.code !== 'not-found') return this.abandon(error)

      const failure = writer.head(snapshot)
      if (failure !== undefined) return this.abandon(failure)
      this.scheduleStep()
    })
  }

  /** A state machine that keeps its own files is not copied. The log can be cut as soon as those files are durable. */
  private syncStored(snapshot: SnapshotId): void {
    this.publishing = true
    this.isCancelled = false
    this.store.adoptStored(snapshot, (outcome) => {
      this.publishing = false
      if (!isError(outcome)) {
        if (!this.isCancelled) this.events.taken(snapshot)
      } else if (outcome.lacks === undefined) {
        this.core.diskFailed(outcome)
      } else {
        this.store.pausedUntil = this.core.ports.clock.now() + pauseAfterFailure
      }
    })
  }

  /** Called while a snapshot is in progress, with the journal's growth since it began. */
  journalGrew(bytes: number): void {
    if (this.taking !== undefined) this.taking.journalBytes = bytes
  }

  /**
   * Writes a few pieces, and schedules the next step, so that other work can go on in between.
   *
   * Under heavy load, the journal may grow faster than that, and each snapshot would have more to cover than the one
   * before. So a step also goes on until the file has kept up with the journal's growth, or the next sync is due.
   */
  step(): void {
    const { taking } = this
    if (taking === undefined) return

    this.steps++

    const limits = this.core.options.snapshots
    const syncAt = taking.synced + syncShare * limits.bytes
    const catchUpTo = Math.min(taking.journalBytes, syncAt)

    for (let i = 0; i < limits.piecesPerTurn || taking.writer.length < catchUpTo; i++) {
      // `true` lets the source reuse its buffer, since each piece is written before the next is requested.
      const piece = taking.source.next(true)
      // A state machine that has failed returns empty pieces without end.
      if (this.core.state?.isHalted === true) return

      if (piece === undefined) return this.endFile(taking)

      taking.digest?.add(piece)
      const failure = taking.writer.piece(piece)
      if (failure !== undefined) return this.abandon(failure)
    }

    if (taking.writer.length < syncAt) this.scheduleStep()
    else this.syncAndContinue(taking)
  }

  private syncAndContinue(taking: Taking): void {
    taking.synced = taking.writer.length
    this.core.ports.disk.sync(temporaryFile, (error) => {
      if (this.taking !== taking) return
      if (error === undefined) this.scheduleStep()
      else this.abandon(error)
    })
  }

  private scheduleStep(): void {
    this.core.timers.set('snapshot', 1)
  }

  private endFile(taking: Taking): void {
    const failure = taking.writer.end()
    if (failure === undefined) this.publish(taking)
    else this.abandon(failure)
  }

  /** Makes the complete file durable under its final name, and reports the snapshot. */
  private publish(taking: Taking): void {
    this.publishing = true
    this.store.publish(temporaryFile, taking.name, (error) => {
      this.publishing = false
      if (this.taking !== taking) return
      if (error !== undefined) return this.abandon(error)

      const { snapshot, version, before, writer, digest } = taking
      const bytes = before.bytes + writer.length
      this.store.saved.save({ position: snapshot, version, bytes, files: before.files + 1 })
      // For a machine with files of its own, this copy was written for a peer that has yet to ask for it. Count it as
      // requested, so that it is not deleted before the peer does.
      if (this.core.machine.stored !== undefined)
        this.store.served.asked(taking.name, snapshot.index, this.core.ports.clock.now())

      this.close()
      this.events.taken(digest === undefined ? snapshot : { ...snapshot, digest: digest.finish() })
    })
  }

  /** If space or a file descriptor is lacking, the snapshot is tried again later. Any other error halts the member. */
  private abandon(error: DiskError): void {
    const { clock, log } = this.core.ports
    const wasFullSnapshot = this.taking?.before.files === 0
    if (error.lacks === 'space' && wasFullSnapshot) this.store.saved.noRoomForWhole(clock.now())
    this.close()
    if (error.lacks === undefined) {
      this.core.diskFailed(error)
      return
    }

    this.lackedSpace = error.lacks === 'space'
    this.store.pausedUntil = clock.now() + pauseAfterFailure
    log.warn(`cannot save a snapshot (no ${error.lacks} available): ${this.remedy('will retry')}`, {
      error: error.message,
    })
    this.store.remove(temporaryFile)
    this.events.postponed()
  }

  /** Called before the state machine is replaced: a snapshot of its old state is of no use. */
  cancel(): void {
    this.isCancelled = true
    this.close()
    this.store.saved.forget()
  }

  private close(): void {
    this.taking?.source.close()
    this.taking = undefined
  }

  /**
   * A peer asks for a snapshot that is not here as one file. If it is the newest state, a full snapshot becomes due.
   */
  requestWhole(snapshot: Position, now: Milliseconds): void {
    if (!this.busy && this.store.saved.askWhole(snapshot, now)) this.wantsWhole = true
  }

  /**
   * Makes a full snapshot due because a file is damaged. Waiting for the next regular one could take forever: a peer
   * may need the snapshot before anything more can be decided.
   */
  replaceDamaged(error: Malformed | DiskError): void {
    const { clock, log } = this.core.ports
    const now = clock.now()
    if (now < this.damageIgnoredUntil) return

    this.damageIgnoredUntil = now + pauseAfterFailure
    this.wantsWhole = true
    log.warn(`a snapshot is damaged: ${this.remedy('it will be rewritten')}`, { error: error.message })
  }

  /**
   * Returns the part of a warning that says what happens next. `usual` promises another attempt. A Byzantine member
   * cannot make one, because it takes snapshots only at the positions where all members do.
   */
  private remedy(usual: string): string {
    return this.core.faultModel.isByzantine ? 'the next one will replace it' : usual
  }
}
