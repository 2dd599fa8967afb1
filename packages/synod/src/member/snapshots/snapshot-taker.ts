import { isError } from '../../core/index.ts'
import type { DiskError, Malformed, Milliseconds, SnapshotId, SnapshotSource } from '../../core/index.ts'
import { SnapshotWriter } from './snapshot-file.ts'
import { incrementName, snapshotName, type Position } from './snapshot-files.ts'
import { pauseAfterFailure, type SnapshotHost, type SnapshotStore } from './snapshot-store.ts'
import { StateDigest } from './state-digest.ts'

interface TakerEvents {
  /** The snapshot is about to become durable. It waits for `done`, so that whatever belongs to it is saved first. */
  publishing(done: () => void): void
  /** The snapshot is durable. */
  taken(snapshot: SnapshotId): void
  /** The snapshot could not be saved for lack of space or file descriptors. It will be tried again. */
  postponed(): void
}

/** A snapshot that is being written. */
interface Taking {
  readonly snapshot: SnapshotId
  readonly name: string
  /** The state machine's own number for the state that is being saved, such as a key-value store's revision. */
  readonly version: number
  /** The size and the number of the earlier files that this one builds on. Both are 0 for a whole snapshot. */
  readonly before: { readonly bytes: number; readonly files: number }
  /** How many bytes of the file are synced, or are being synced. */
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
// With its default of 256 MiB, they come to 16 MiB and 4 MiB.

/** However small the state is, the journal may grow by this much before its size makes a snapshot due. */
const smallestIntervalShare = 1 / 16
/** The file is synced each time it has grown by this much, because one large sync would hold up the journal's syncs. */
const syncShare = 1 / 64

/**
 * Writes the state machine to a snapshot file in small steps, while writes go on. A snapshot has three stages:
 *
 * 1. `LogCompaction` asks whether one is `due`, and calls `take`, which sets `taking`.
 * 2. Each `step` copies a few pieces of the state to a temporary file.
 * 3. The complete file is _published_: it is synced, and gets its final name.
 *
 * Meanwhile, the snapshot may be cancelled or abandoned, which clears `taking`. So each disk callback first checks that
 * its snapshot is still the one in `taking`.
 *
 * Some state machines, such as SQLite's, keep their state in files of their own (`machine.stored`). For those, taking a
 * snapshot only means syncing their files (`syncOwnFiles`). A snapshot file is written only if a peer needs a copy.
 */
export class SnapshotTaker {
  /** The last attempt failed for lack of space. */
  lackedSpace = false
  /** The number of steps in all snapshots so far. It grows while the disk makes progress. */
  steps = 0
  private readonly core: SnapshotHost
  /** The snapshot files, not the key-value store. */
  private readonly store: SnapshotStore
  private readonly events: TakerEvents
  private taking: Taking | undefined
  /** A finished file is being renamed, or the machine's own files synced. No other snapshot begins meanwhile. */
  private publishing = false
  /** Set by `cancel`, for `syncOwnFiles`, which has no `taking` by which to notice a cancellation. */
  private isSyncCancelled = false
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
   * Whether a snapshot is due, now that the log has grown by `entries` and `bytes` since the last one. It is due when
   * either reaches `fractionOfLimit` times its limit. Each member uses a different fraction, so that they do not all
   * take their snapshots at once.
   */
  due(entries: number, bytes: number, fractionOfLimit: number): boolean {
    const now = this.core.ports.clock.now()
    if (this.busy || now < this.store.pausedUntil) return false
    if (this.wantsWhole) return true

    // A machine with files of its own has a snapshot file only as a copy for a peer. The next snapshot deletes that
    // copy, so it is due as soon as the log has grown at all. But while a peer is fetching the copy, the log could not
    // be shortened anyway, and a new snapshot would only be offered to the peer in its place.
    const hasCopyForPeer = this.core.machine.stored !== undefined && this.store.files.names.size > 0
    if (hasCopyForPeer) {
      const lowestIndexBeingFetched = this.store.served.least(now)
      return entries > 0 && lowestIndexBeingFetched === Infinity
    }

    const limits = this.core.options.snapshots
    return entries >= fractionOfLimit * limits.entries || (bytes >= fractionOfLimit * this.bytesMax(now) && entries > 0)
  }

  /**
   * Returns by how many bytes the journal may grow before a snapshot is due. The log stays in memory, and is replayed
   * at startup, until a snapshot covers it. So a small state, which is cheap to save, is saved sooner than a large one.
   *
   * `intervalBytes` is normally 1/32 of the state's size, or Infinity if that size is unknown. By default, the result
   * is kept between 16 MiB and 256 MiB: a state of 100 MiB gets 16 MiB, and one of 2 GiB gets 64 MiB. A machine with
   * files of its own copies nothing for a snapshot, so it always gets the lower bound.
   */
  private bytesMax(now: Milliseconds): number {
    const { bytes } = this.core.options.snapshots
    if (this.core.machine.stored !== undefined) return smallestIntervalShare * bytes
    return Math.min(bytes, Math.max(smallestIntervalShare * bytes, this.store.saved.intervalBytes(now)))
  }

  /**
   * Begins a snapshot of the state machine as it is now. There are three kinds:
   *
   * - If the machine keeps its own files, they are only synced.
   * - If there is an earlier saved state that can serve as a base, an incremental file is written.
   * - Otherwise, and always if `wantsWhole` is set, a whole file is written.
   */
  take(snapshot: SnapshotId): void {
    const { ports, machine, digests } = this.core
    const { increments } = this.store.saved
    if (machine.stored !== undefined) {
      if (machine.stored.index < snapshot.index) machine.stored.save(snapshot.index)
      // If the index is still behind, the save has failed, and has halted the member.
      if (machine.stored.index < snapshot.index) return
      if (!this.wantsWhole) return this.syncOwnFiles(snapshot)
    }

    // `base` is the earlier saved state that this file builds on, and `changes` supplies what has changed since. Both
    // are undefined for a whole snapshot.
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

    // An earlier attempt may have left its temporary file behind.
    ports.disk.remove(temporaryFile, (error) => {
      if (this.taking !== taking) return
      if (error !== undefined && error.code !== 'not-found') return this.abandon(error)

      const failure = writer.head(snapshot)
      if (failure !== undefined) return this.abandon(failure)
      this.scheduleStep()
    })
  }

  /** A state machine that keeps its own files is not copied. The log can be cut as soon as those files are durable. */
  private syncOwnFiles(snapshot: SnapshotId): void {
    this.publishing = true
    this.isSyncCancelled = false
    this.events.publishing(() => this.adoptOwnFiles(snapshot))
  }

  private adoptOwnFiles(snapshot: SnapshotId): void {
    this.store.adoptStored(snapshot, (outcome) => {
      this.publishing = false
      if (!isError(outcome)) {
        if (!this.isSyncCancelled) this.events.taken(snapshot)
      } else if (outcome.lacks === undefined) {
        this.core.diskFailed(outcome)
      } else {
        // The disk lacks space or file descriptors, which may be temporary.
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
   *
   * By default, the file is synced every 4 MiB. If the journal has grown by 3 MiB, the first step therefore writes at
   * least 3 MiB. If the journal has grown by 10 MiB, it writes about 4 MiB, and the next step follows the sync.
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
      // A state machine that fails halts the member, and from then on returns only empty pieces. Without this check,
      // the loop would never catch up.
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

  /** Runs `step` again after one millisecond, so that the event loop can do other work first. */
  private scheduleStep(): void {
    this.core.timers.set('snapshot', 1)
  }

  private endFile(taking: Taking): void {
    const failure = taking.writer.end()
    if (failure !== undefined) return this.abandon(failure)

    this.publishing = true
    this.events.publishing(() => this.publish(taking))
  }

  /** Makes the complete file durable under its final name, and reports the snapshot. */
  private publish(taking: Taking): void {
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

  /**
   * Gives up the snapshot in progress. If the disk `lacks` space or a file descriptor, it is tried again later. Any
   * other error halts the member. If a whole snapshot did not fit, the next attempts prefer the smaller incremental
   * ones.
   */
  private abandon(error: DiskError): void {
    const { clock, log } = this.core.ports
    const wasWhole = this.taking?.before.files === 0
    if (error.lacks === 'space' && wasWhole) this.store.saved.noRoomForWhole(clock.now())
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
    this.isSyncCancelled = true
    this.close()
    this.store.saved.forget()
  }

  private close(): void {
    this.taking?.source.close()
    this.taking = undefined
  }

  /**
   * Called when a peer asks for a snapshot that this member does not have as one whole file, the only form that peers
   * can fetch. If that snapshot is the newest saved state, a whole snapshot becomes due.
   */
  requestWhole(snapshot: Position, now: Milliseconds): void {
    if (!this.busy && this.store.saved.askWhole(snapshot, now)) this.wantsWhole = true
  }

  /**
   * Makes a whole snapshot due because a file is damaged. Waiting for the next regular one could take forever: a peer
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
