import { membersOf, type Codec, type DiskError, type Index, type LogEngine, type NodeId } from '../../core/index.ts'
import { Journal } from '../../journal/index.ts'
import type { Leadership } from '../leadership.ts'
import type { MemberCore } from '../member-core.ts'
import { Directory } from './directory.ts'
import { DiskSpace } from './disk-space.ts'
import { SyncWatch } from './sync-watch.ts'

interface StoringMember<Durable> extends MemberCore {
  readonly engine: LogEngine<unknown, never, Durable>
  readonly codec: Codec<unknown, Durable>
  readonly leadership: Leadership
}

/** How long after the last decision an idle member records its commit index. */
const idleMs = 100

/** A member's journal and metadata files, and its handling of a full or slow disk. */
export class DiskManager<Durable> {
  readonly journal: Journal<Durable>
  readonly directory: Directory
  readonly space: DiskSpace = new DiskSpace()
  readonly syncWatch: SyncWatch
  private readonly member: StoringMember<Durable>
  private lastDecided: Index = 0

  /** `durable` is called after each sync of the journal, with the number of records that are durable. */
  constructor(member: StoringMember<Durable>, durable: (count: number) => void) {
    const { ports, options, timers } = member
    const { disk, checksum } = ports
    this.member = member
    this.directory = new Directory(disk, checksum, (error) => this.waitsForSpace(error))
    const journalOptions = { segmentBytes: options.segmentBytes, checksum, random: () => ports.random() }
    this.journal = new Journal(disk, member.codec, journalOptions, {
      checkpoint: () => ({ record: member.engine.checkpoint(), index: member.status.lastIndex }),
      mark: () => member.engine.mark?.() ?? member.engine.checkpoint(),
      durable: (count) => {
        this.syncWatch.done()
        durable(count)
        timers.set('mark', options.markAfter)
        member.scheduleFlush()
      },
      failed: (error) => member.diskFailed(error),
      room: (state, cause) => this.spaceChanged(state, cause),
    })
    this.syncWatch = new SyncWatch(member)
    timers.on('mark', () => this.journal.mark())
    timers.on('decided', () => this.persistDecided())
    timers.on('directory', () => this.directory.retry())
    timers.on('disk-space', () => {
      this.journal.segments.maintain()
      if (!this.space.hasSpaceHere) this.reportFullDisk()
    })
  }

  /** Whether the journal is waiting for the disk. */
  get isSyncing(): boolean {
    return this.journal.busy || this.journal.rolling
  }

  /** Writes the records of this tick, with one sync. */
  flush(): void {
    this.journal.flush()
    if (this.isSyncing) this.syncWatch.begin()
  }

  /** Records the commit index together with other records, or by itself once the member is idle. */
  followDecided(): void {
    const { engine, status, timers } = this.member
    if (this.journal.hasOpenBatch) engine.persistDecided?.()
    if (status.decided === this.lastDecided) return
    this.lastDecided = status.decided
    timers.set('decided', idleMs)
  }

  private persistDecided(): void {
    // Without space the record could not be written, and the engine's later messages would wait for it.
    if (this.space.hasSpaceHere) this.member.engine.persistDecided?.()
  }

  /** Records that the running member uses another epoch, so that the next start does not. */
  reserveEpoch(epoch: number, done: () => void): void {
    this.directory.writeOpenings({ epoch }, (error) => (error === undefined ? done() : this.member.diskFailed(error)))
  }

  /** Whether the journal can accept entries from this peer. If the disk is full, the peer is notified. */
  admitsEntries(from: NodeId): boolean {
    const { member } = this
    if (this.space.hasSpaceHere) return this.journal.waiting <= member.options.waitingBytes
    if (this.space.shouldReport(member.ports.clock.now())) member.transmit(from, { type: 'full' })
    return false
  }

  private spaceChanged(state: 'ready' | 'low', cause: DiskError | undefined): void {
    const { member } = this
    if (this.space.journalChanged(state, cause, member.ports.log)) this.reportFullDisk()
    if (member.phase === 'running') member.leadership.update()
    member.scheduleFlush()
  }

  /** Tells the peers that the disk is full, and checks again later. */
  reportFullDisk(): void {
    const { member } = this
    member.timers.set('disk-space', 1000)
    if (member.phase !== 'running') return
    for (const id of membersOf(member.status.membership))
      if (id !== member.options.self) member.transmit(id, { type: 'full' })
  }

  /** Whether to retry a failed write of a metadata file. During startup, the error halts the member instead. */
  private waitsForSpace(error: DiskError): boolean {
    const { phase, ports, timers } = this.member
    if (phase === 'opening') return false
    ports.log.warn(`cannot record a membership change (no ${error.lacks} available): will retry`, {
      error: error.message,
    })
    timers.ensure('directory', 1000)
    return true
  }
}
