import type { Logger } from 'synod/internal/core'
import type { OperationResult, StoreContext } from 'synod/internal/store'
import type { AutoCompaction } from '../../config/auto-compaction.ts'
import type { LocalMember } from '../local-member.ts'

/** In periodic mode, the time between two compactions equals the retention period, but is at most an hour. */
const compactionIntervalMaxMs = 60 * 60_000
/** In periodic mode, ticks are more frequent than compactions, so that a failed compaction is soon tried again. */
const ticksPerCompaction = 10
/** In revision mode, every tick compacts. */
const revisionModeTickMs = 5 * 60_000

/**
 * Discards old revisions of the store on the same schedule as etcd (`--auto-compaction-retention`). It has two modes:
 *
 * - Revision mode keeps a fixed number of revisions.
 * - Periodic mode keeps the history of a period of time. Revisions have no timestamps, so every tick notes the newest
 *   revision. The revision that was noted one period ago is the one to compact up to.
 *
 * Only the leader compacts. The other members note revisions too, so that a new leader can go on at once instead of
 * waiting for a whole period.
 */
export class AutoCompactor {
  private readonly member: LocalMember
  /** Undefined if automatic compaction is off. */
  private readonly retention: AutoCompaction | undefined
  private readonly tickMs: number = revisionModeTickMs
  /** The number of ticks that span the retention period. It is 0 in revision mode, which needs no noted revisions. */
  private readonly ticksPerPeriod: number = 0
  private timer: NodeJS.Timeout | undefined
  private log: Logger | undefined
  /** The newest revision at each tick of the last period, oldest first. */
  private readonly notedRevisions: number[] = []
  private ticksSinceCompaction = 0
  /** Whether a compaction has been proposed and has no outcome yet. */
  private proposing = false

  constructor(member: LocalMember, retention: AutoCompaction | undefined) {
    this.member = member
    this.retention = retention

    if (retention?.mode === 'periodic') {
      const compactionIntervalMs = Math.min(retention.periodMs, compactionIntervalMaxMs)
      this.tickMs = compactionIntervalMs / ticksPerCompaction
      this.ticksPerPeriod = Math.ceil((retention.periodMs * ticksPerCompaction) / compactionIntervalMs)
    }
  }

  start(log: Logger): void {
    if (this.retention === undefined) return

    this.log = log
    this.notedRevisions.push(this.member.store.revision)
    this.timer = setInterval(() => this.tick(), this.tickMs)
    this.timer.unref()
  }

  stop(): void {
    clearInterval(this.timer)
  }

  tick(): void {
    this.ticksSinceCompaction++

    const revision = this.dueRevision()
    const mayPropose = !this.proposing && this.member.replica.status.leading
    if (revision !== undefined && mayPropose) this.compact(revision)

    this.notedRevisions.push(this.member.store.revision)
    if (this.notedRevisions.length > this.ticksPerPeriod) this.notedRevisions.shift()
  }

  /** The revision to compact up to now, or undefined if no compaction is due. */
  private dueRevision(): number | undefined {
    const { retention, notedRevisions } = this
    if (retention?.mode === 'revision') return this.member.store.revision - retention.revisions

    const hasCompactedRecently = this.ticksSinceCompaction < ticksPerCompaction
    const notesSpanPeriod = notedRevisions.length >= this.ticksPerPeriod
    return hasCompactedRecently || !notesSpanPeriod ? undefined : notedRevisions[0]
  }

  private compact(revision: number): void {
    // There is nothing to discard up to revision 1, which is that of an empty store, or up to the last compaction.
    if (revision <= Math.max(1, this.member.store.compacted)) {
      this.ticksSinceCompaction = 0
      return
    }

    this.proposing = true
    const done = (failure?: string): void => {
      this.proposing = false
      if (failure !== undefined) return this.log?.warn(`could not compact up to revision ${revision}: ${failure}`)

      this.ticksSinceCompaction = 0
      this.log?.info(`compacted up to revision ${revision} (--auto-compaction-retention)`)
    }

    const context: StoreContext = {
      applied: (result: OperationResult) => {
        // The store returns an error if a client has meanwhile compacted at least as far. The goal is met then.
        const hasFailed = result.type === 'error' && this.member.store.compacted < revision
        done(hasFailed ? result.message : undefined)
      },
      // The interface demands this callback, but the member calls it only for reads, and so never here.
      readable: done,
      failed: ({ message }) => done(message),
    }
    this.member.submit({ type: 'compact', revision, physical: false }, context)
  }
}
