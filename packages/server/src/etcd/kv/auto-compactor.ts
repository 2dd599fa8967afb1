import type { Logger } from 'synod/internal/core'
import type { OperationResult, StoreContext } from 'synod/internal/store'
import type { AutoCompaction } from '../../config/auto-compaction.ts'
import type { LocalMember } from '../local-member.ts'

const minute = 60_000
/** A round is the time between two periodic compactions. It equals the retention period, but is at most this long. */
const longestRound = 60 * minute
/** At each check, every member records the newest revision, and the leader retries a failed compaction. */
const checksPerRound = 10
/** The time between two checks in revision mode. */
const revisionModeMs = 5 * minute

/**
 * Compacts the store at the same times as etcd (`--auto-compaction-retention`). Only the leader compacts. The other
 * members record revisions too, so that a new leader goes on at once instead of waiting for a whole period.
 *
 * In periodic mode, it keeps the history of a period of time. In revision mode, it keeps a number of revisions.
 */
export class AutoCompactor {
  private readonly member: LocalMember
  private readonly retention: AutoCompaction | undefined
  /** The time between two checks. */
  private readonly intervalMs: number = revisionModeMs
  /** The number of checks that span at least one period. */
  private readonly checksPerPeriod: number = 0
  private timer: NodeJS.Timeout | undefined
  private log: Logger | undefined
  /** The newest revision at each check in the last period, oldest first. */
  private readonly revisions: number[] = []
  private checksSinceCompaction = 0
  /** Whether a compaction has been proposed and has no outcome yet. */
  private proposing = false

  constructor(member: LocalMember, retention: AutoCompaction | undefined) {
    this.member = member
    this.retention = retention

    if (this.retention?.mode !== 'periodic') return
    const { periodMs } = this.retention
    const round = Math.min(periodMs, longestRound)
    this.intervalMs = round / checksPerRound
    this.checksPerPeriod = Math.ceil((periodMs * checksPerRound) / round)
  }

  start(log: Logger): void {
    if (this.retention === undefined) return

    this.log = log
    this.revisions.push(this.member.store.revision)
    this.timer = setInterval(() => this.tick(), this.intervalMs)
    this.timer.unref()
  }

  stop(): void {
    clearInterval(this.timer)
  }

  /** Runs one check. */
  tick(): void {
    this.checksSinceCompaction++

    const revision = this.dueRevision()
    if (revision !== undefined && this.member.replica.status.leading && !this.proposing) this.compact(revision)

    this.revisions.push(this.member.store.revision)
    if (this.revisions.length > this.checksPerPeriod) this.revisions.shift()
  }

  /** The revision to compact up to now, or undefined if no compaction is due. */
  private dueRevision(): number | undefined {
    const { retention, revisions, checksPerPeriod } = this
    if (retention?.mode === 'revision') return this.member.store.revision - retention.revisions

    const isTooEarly = this.checksSinceCompaction < checksPerRound || revisions.length < checksPerPeriod
    // With a full list, the oldest recorded revision is one period old.
    return isTooEarly ? undefined : revisions[0]
  }

  private compact(revision: number): void {
    // An empty store has revision 1, and nothing to compact.
    if (revision <= Math.max(1, this.member.store.compacted)) {
      this.checksSinceCompaction = 0
      return
    }

    this.proposing = true
    const done = (failure?: string): void => {
      this.proposing = false
      if (failure !== undefined) return this.log?.warn(`could not compact up to revision ${revision}: ${failure}`)

      this.checksSinceCompaction = 0
      this.log?.info(`compacted up to revision ${revision} (--auto-compaction-retention)`)
    }

    const context: StoreContext = {
      // An error is no failure if a client has meanwhile compacted at least as far.
      applied: (result: OperationResult) =>
        done(result.type === 'error' && this.member.store.compacted < revision ? result.message : undefined),
      readable: done,
      failed: ({ message }) => done(message),
    }
    this.member.submit({ type: 'compact', revision, physical: false }, context)
  }
}
