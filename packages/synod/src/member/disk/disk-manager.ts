import { membersOf, type Codec, type DiskError, type Index, type NodeId } from '../../core/index.ts'
import { Journal } from '../../journal/index.ts'
import type { Leadership } from '../leadership/leadership.ts'
import type { MemberCore } from '../base/member-core.ts'
import { Directory } from './directory.ts'
import type { DiskSpace } from './disk-space.ts'
import type { SyncWatch } from './sync-watch.ts'

type Core<Durable> = Pick<
  MemberCore<never, unknown, Durable>,
  'ports' | 'options' | 'state' | 'engine' | 'status' | 'timers' | 'transmit' | 'scheduleFlush' | 'diskFailed'
>

interface Parts<Durable> {
  readonly codec: Codec<unknown, Durable>
  /** Tracks whether the disk is full. */
  readonly space: DiskSpace
  /** Measures how long each sync takes. */
  readonly syncWatch: SyncWatch
  readonly leadership: Pick<Leadership, 'update'>
  /** Called after each sync of the journal, with the number of records that are durable. */
  durable(count: number): void
}

/** How long after the last commit an idle member records its commit index. */
const idleMs = 100
/** How often a member with a full disk checks whether there is space again. */
const spaceRetryMs = 1000

/**
 * Owns a member's journal and its metadata files, and handles a full disk.
 *
 * The consensus engine appends records during a tick. At the end of the tick, `flush` writes them all with one sync.
 * While the disk is full, the member accepts no log entries, tells its peers so, and keeps checking for space.
 */
export class DiskManager<Durable> {
  readonly journal: Journal<Durable>
  readonly directory: Directory
  readonly space: DiskSpace
  readonly syncWatch: SyncWatch
  private readonly core: Core<Durable>
  private readonly leadership: Parts<Durable>['leadership']
  /** The commit index at the end of the last tick. */
  private lastDecided: Index = 0

  constructor(core: Core<Durable>, parts: Parts<Durable>) {
    const { ports, options, timers } = core
    const { disk, checksum } = ports
    this.core = core
    this.space = parts.space
    this.syncWatch = parts.syncWatch
    this.leadership = parts.leadership

    this.directory = new Directory(disk, checksum, (error) => this.scheduleMetadataRetry(error))
    const journalOptions = { segmentBytes: options.segmentBytes, checksum, random: () => ports.random() }
    this.journal = new Journal(disk, parts.codec, journalOptions, {
      checkpoint: () => ({ record: core.engine.checkpoint(), index: core.status.lastIndex }),
      // If the engine has no record for a mark, a checkpoint serves as well.
      mark: () => core.engine.mark?.() ?? core.engine.checkpoint(),
      durable: (count) => {
        this.syncWatch.done()
        parts.durable(count)
        // Write a mark if no further sync completes within this time.
        timers.set('mark', options.markAfter)
        core.scheduleFlush()
      },
      // Measure the next sync separately. Together, the two would make this disk look twice as slow as its peers'.
      segmentSynced: () => {
        this.syncWatch.done()
        this.syncWatch.begin()
        // The new measurement may have made this member give up leadership.
        core.scheduleFlush()
      },
      failed: (error) => core.diskFailed(error),
      room: (state, cause) => this.spaceChanged(state, cause),
    })

    timers.on('mark', () => this.journal.mark())
    timers.on('decided', () => this.recordCommitIndexIfSpace())
    timers.on('directory', () => this.directory.retry())
    timers.on('disk-space', () => this.checkForSpace())
  }

  /** Whether the journal is waiting for the disk, either for a sync or for the change to its next segment. */
  get isSyncing(): boolean {
    return this.journal.busy || this.journal.rolling
  }

  /** Returns the number of records appended so far, including this one. */
  append(record: Durable): number {
    this.journal.append(record)
    return this.journal.appended
  }

  /** Writes the records of this tick, with one sync. */
  flush(): void {
    this.journal.flush()
    if (this.isSyncing) this.syncWatch.begin()
  }

  /**
   * Called in each tick, to keep the commit index in the journal up to date. The engine calls that index `decided`.
   *
   * The index is not worth a sync of its own. If other records are about to be written, it goes along with them.
   * Otherwise it is written once nothing has been committed for `idleMs`.
   */
  followDecided(): void {
    const { engine, status, timers } = this.core
    if (this.journal.hasOpenBatch) engine.persistDecided?.()
    if (status.decided === this.lastDecided) return

    this.lastDecided = status.decided
    timers.set('decided', idleMs)
  }

  private recordCommitIndexIfSpace(): void {
    // On a full disk, the record would get stuck, and all of the engine's later messages would wait for its sync.
    if (this.space.hasSpaceHere) this.core.engine.persistDecided?.()
  }

  /** Records in the file `openings` that a further epoch has begun, so that no later start reuses its numbers. */
  reserveEpoch(epoch: number, done: () => void): void {
    this.directory.writeOpenings({ epoch }, (error) => {
      if (error === undefined) done()
      else this.core.diskFailed(error)
    })
  }

  /**
   * Whether the journal can take more entries from this peer. It cannot if the disk is full, or if too many bytes are
   * already waiting to be written.
   */
  admitsEntries(from: NodeId): boolean {
    const { core } = this
    if (this.space.hasSpaceHere) return this.journal.waiting <= core.options.waitingBytes

    // Tell the peer why its entries are ignored, but not for every message.
    if (this.space.shouldReport(core.ports.clock.now())) core.transmit(from, { type: 'full' })
    return false
  }

  /** Called when the journal has run out of space (`low`), or can grow again (`ready`). */
  private spaceChanged(state: 'ready' | 'low', cause: DiskError | undefined): void {
    const { core } = this

    const isFull = this.space.journalChanged(state, cause, core.ports.log)
    if (isFull) this.reportFullDisk()
    // A member with a full disk should not lead.
    if (core.state.phase === 'running') this.leadership.update()
    core.scheduleFlush()
  }

  /** Lets the journal try again to create its next file. If that succeeds, the journal calls `spaceChanged`. */
  private checkForSpace(): void {
    this.journal.segments.maintain()
    if (!this.space.hasSpaceHere) this.reportFullDisk()
  }

  /** Tells the peers that the disk is full, and checks again later. */
  reportFullDisk(): void {
    const { core } = this
    core.timers.set('disk-space', spaceRetryMs)
    if (core.state.phase !== 'running') return

    for (const id of membersOf(core.status.membership))
      if (id !== core.options.self) core.transmit(id, { type: 'full' })
  }

  /**
   * Called when a metadata file cannot be written for lack of space or file descriptors. Schedules a retry and returns
   * true, except during startup, where the error halts the member instead.
   */
  private scheduleMetadataRetry(error: DiskError): boolean {
    const { state, ports, timers } = this.core
    if (state.phase === 'opening') return false

    ports.log.warn(`cannot write a metadata file (no ${error.lacks} available): will retry`, {
      error: error.message,
    })
    timers.ensure('directory', spaceRetryMs)
    return true
  }
}
