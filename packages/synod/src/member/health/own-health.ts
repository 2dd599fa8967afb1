import type { Index } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { Reads } from '../requests/reads.ts'
import { checksMax, type ReportedCondition } from './condition.ts'

type Core = Pick<MemberCore, 'state' | 'status' | 'hooks' | 'options' | 'syncTimes'>

/** What a member's other parts know about its health. */
export interface OwnFacts {
  readonly reads: Pick<Reads<never>, 'probe' | 'confirmations'>
  /** Whether this member's own disk has room. */
  readonly space: { readonly hasSpaceHere: boolean }
  /**
   * While a sync is in progress, returns how many records earlier syncs have made durable. So the result stays the same
   * for as long as one sync hangs. Returns undefined while the disk is idle.
   */
  syncingAfter(): number | undefined
}

/** The reasons why a member cannot apply new entries. */
const problems = {
  'disk-full': 'the disk is full, or too many files are open',
  'disk-stalled': 'the disk does not respond',
  isolated: 'the other members do not respond to this member',
  blocked: 'the state machine is blocked',
  lagging: 'this member is behind the leader and not catching up',
} as const

/** A member is far behind if it has not yet applied what was already committed this many checks ago. */
const checksBehindMax = 6

/**
 * The most syncs that one wait can span: a record may have to wait for the sync in progress, and then for its own sync.
 */
const waitSyncsMax = 2

/**
 * Detects that the member is stuck waiting for something: `checksMax` checks in a row have found no progress. The
 * member makes one check per election timeout.
 *
 * The caller describes the wait by a `progress` counter, which changes whenever anything advances. The caller passes
 * undefined if the member is not waiting at all, which resets the count of checks.
 */
class StallDetector {
  private lastProgress: number | undefined
  private checksWithoutProgress = 0
  private limit = checksMax

  /** Records one check. `extraChecks` raises the limit, because slow disks explain that much of the wait. */
  check(progress: number | undefined, extraChecks: number): void {
    const isStalled = progress !== undefined && progress === this.lastProgress
    this.checksWithoutProgress = isStalled ? this.checksWithoutProgress + 1 : 0
    this.lastProgress = progress
    this.limit = checksMax + extraChecks
  }

  /** Whether the wait had reached its limit at the last check, and nothing has advanced since. */
  isStuckAt(progress: number | undefined): boolean {
    return this.checksWithoutProgress >= this.limit && progress === this.lastProgress
  }
}

/**
 * Computes this member's own condition.
 *
 * Receiving heartbeats does not prove that a member works: they also arrive if its disk hangs, or if its own messages
 * are lost. So at each check, the member asks the leader for a _read index_, which is the commit index as confirmed by
 * a quorum. A response proves that messages get through in both directions, and shows how far the member should have
 * applied the log. It costs no write.
 */
export class OwnHealth {
  private readonly core: Core
  private readonly facts: OwnFacts
  /** Watches whether the journal's syncs complete. */
  private readonly diskWait = new StallDetector()
  /** Watches whether read indexes arrive while a leader is known. If none do, this member is `isolated`. */
  private readonly leaderWait = new StallDetector()
  /** Watches whether read indexes arrive at all, even without a leader. It serves only `isQuorumLost`. */
  private readonly quorumWait = new StallDetector()
  /** Watches whether the state machine applies the committed entries. */
  private readonly applyWait = new StallDetector()
  /** The applied and the committed index at each of the latest checks, oldest first. */
  private samples: { readonly applied: Index; readonly committed: Index }[] = []
  /** The member counts as lagging until it has applied this index. See `checkLag`. */
  private catchUpIndex: Index = 0

  constructor(core: Core, facts: OwnFacts) {
    this.core = core
    this.facts = facts
  }

  /**
   * The most serious condition that applies. Those in which the member cannot help to commit entries come first. The
   * result is `healthy` again as soon as the cause is gone, without waiting for a check.
   */
  get condition(): ReportedCondition {
    const { problemName, core } = this
    if (problemName === 'disk-full' || problemName === 'disk-stalled') return problemName
    if (core.state.lifecycle.type === 'stopping') return 'stopping'
    if (core.status.repairing) return 'repairing'
    if (core.hooks.isDiverged?.() === true) return 'diverged'
    return problemName ?? 'healthy'
  }

  /** Why this member cannot apply new entries, as text for an operator. */
  get problem(): string | undefined {
    const { problemName } = this
    return problemName === undefined ? undefined : problems[problemName]
  }

  /** The most serious of the `problems` that this member has, if any. */
  private get problemName(): keyof typeof problems | undefined {
    const { stage, applied } = this.core.state
    if (!this.facts.space.hasSpaceHere) return 'disk-full'
    if (this.diskWait.isStuckAt(this.facts.syncingAfter())) return 'disk-stalled'
    if (this.leaderWait.isStuckAt(this.leaderProgress)) return 'isolated'
    if (this.applyWait.isStuckAt(this.applyProgress)) return stage.type === 'blocked' ? 'blocked' : 'lagging'
    return applied < this.catchUpIndex ? 'lagging' : undefined
  }

  /** Whether no read index has arrived for several checks, with or without a leader. */
  get isQuorumLost(): boolean {
    return this.quorumWait.isStuckAt(this.facts.reads.confirmations.count)
  }

  /** The highest index that this member knows to be committed, from a read index or from its own log. */
  get committed(): Index {
    return Math.max(this.facts.reads.confirmations.index, this.core.status.decided)
  }

  /** Called once per election timeout. */
  check(): void {
    const { facts } = this
    const { syncTimes, options } = this.core
    // If a whole quorum has slow disks, then every member waits, and clients would gain nothing by moving to another
    // member. So allow extra checks for the time that a quorum's syncs usually take.
    const extraChecks = Math.floor((waitSyncsMax * syncTimes.usualOfQuorum) / options.electionTimeout)

    this.diskWait.check(facts.syncingAfter(), extraChecks)
    this.quorumWait.check(facts.reads.confirmations.count, extraChecks)
    // Without a leader, `leaderProgress` is undefined and would reset the count. Skip the check instead: an election
    // does not show that this member's messages arrive, so an isolated member must not get a fresh start from one.
    if (this.core.status.leader !== undefined) this.leaderWait.check(this.leaderProgress, extraChecks)
    this.applyWait.check(this.applyProgress, extraChecks)
    this.checkLag(this.core.state.applied, this.committed)
  }

  /**
   * Detects a member that does apply entries, but too slowly. Its _lag_ is the committed index minus the applied index.
   *
   * If the lag has grown over the last `checksBehindMax` checks, the member gets a goal, `catchUpIndex`: the index that
   * was committed at the first of those checks. It counts as lagging while it is below that goal. Suppose that it had
   * applied 900 of 1,000 committed entries back then, and that 2,000 are committed now:
   *
   * - If it has applied 1,500, its lag has grown, but it is past the goal of 1,000, and so is not lagging.
   * - If it has applied only 950, it is lagging. From now on, each check moves the goal forward, even while the lag
   *   shrinks, until the member reaches the goal.
   */
  private checkLag(applied: Index, committed: Index): void {
    // One long entry or snapshot is no sign of lag, so take only one sample during it. A series of them does add up.
    if (this.isBusy && applied === this.samples.at(-1)?.applied) return

    // Keep the new sample and the `checksBehindMax` before it. Nothing is concluded until there are that many.
    this.samples = [...this.samples.slice(-checksBehindMax), { applied, committed }]
    const oldest = this.samples.at(-1 - checksBehindMax)
    if (oldest === undefined) return

    const hasLagGrown = committed - applied > oldest.committed - oldest.applied
    const isAlreadyLagging = applied < this.catchUpIndex
    if (hasLagGrown || isAlreadyLagging) this.catchUpIndex = oldest.committed
  }

  /**
   * Whether the state machine is making progress that does not show in its applied index. That is so while it is in the
   * middle of a long entry, or is installing a snapshot.
   */
  private get isBusy(): boolean {
    switch (this.core.state.stage.type) {
      case 'inEntry':
      case 'installing':
        return true
      case 'idle':
      case 'yielding':
      case 'awaitingSync':
      case 'blocked':
      case 'ended':
        return false
    }
  }

  /**
   * The number of read indexes that have arrived. It is undefined without a leader, and while the disk is full, because
   * those problems are reported in their own right.
   */
  private get leaderProgress(): number | undefined {
    const { facts } = this
    if (this.core.status.leader === undefined || !facts.space.hasSpaceHere) return undefined
    return facts.reads.confirmations.count
  }

  /** The applied index. It is undefined if the state machine has nothing to apply, or is visibly busy. */
  private get applyProgress(): Index | undefined {
    const { applied } = this.core.state
    return applied < this.committed && !this.isBusy ? applied : undefined
  }
}
