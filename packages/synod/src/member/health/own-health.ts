import type { Index } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'
import type { Reads } from '../reads.ts'
import { checksMax, type ReportedCondition } from './condition.ts'

type Core = Pick<MemberCore, 'state' | 'status' | 'hooks' | 'options' | 'syncTimes'>

/** What a member's other parts know about its health. */
export interface OwnFacts {
  readonly reads: Pick<Reads<never>, 'probe' | 'confirmations'>
  readonly space: { readonly hasSpaceHere: boolean }
  /** Returns the number of durable records while the journal waits for the disk, and undefined while it is idle. */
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

/** A member is far behind if it has not applied what was committed this many checks ago. */
const checksBehindMax = 6

/** A record, and a read index that depends on it, may have to wait for a sync in progress and for the next. */
const waitSyncsMax = 2

/** Counts the consecutive checks at which a member waited for something that did not advance. */
class Wait {
  private position: number | undefined
  private checks = 0
  private limit = checksMax

  /**
   * `position` is a counter that advances with any progress, or undefined if the member is not waiting. Slow disks
   * explain `extraChecks` of the wait.
   */
  check(position: number | undefined, extraChecks: number): void {
    this.checks = position !== undefined && position === this.position ? this.checks + 1 : 0
    this.position = position
    this.limit = checksMax + extraChecks
  }

  /** Whether the wait has reached its limit, and nothing has advanced since the last check either. */
  isStuckAt(position: number | undefined): boolean {
    return this.checks >= this.limit && position === this.position
  }
}

/**
 * Computes this member's own condition. Heartbeats prove nothing: they also arrive if its disk is full or hangs, or if
 * its own messages are lost. It therefore relies on the read indexes that `Health` requests at each check. A read index
 * is the leader's commit index, confirmed by a quorum, and obtaining one writes nothing.
 *
 * Four waits are watched. Each becomes a problem if it makes no progress for `checksMax` checks.
 */
export class OwnHealth {
  private readonly core: Core
  private readonly facts: OwnFacts
  /** For the journal's sync. */
  private readonly disk = new Wait()
  /** For a read index, while a leader is known. */
  private readonly leader = new Wait()
  /** For a read index, with or without a leader. */
  private readonly quorum = new Wait()
  /** For the state machine to apply the next committed entry. */
  private readonly entries = new Wait()
  /** The indexes at the latest checks, oldest first. */
  private samples: { readonly applied: Index; readonly committed: Index }[] = []
  /** The member is lagging until it has applied this index. */
  private overdue: Index = 0

  constructor(core: Core, facts: OwnFacts) {
    this.core = core
    this.facts = facts
  }

  /** It is `healthy` again as soon as the cause is gone. Conditions in which a member does not vote come first. */
  get condition(): ReportedCondition {
    const { obstacle, core } = this
    if (obstacle === 'disk-full' || obstacle === 'disk-stalled') return obstacle
    if (core.state.lifecycle.type === 'stopping') return 'stopping'
    if (core.status.repairing) return 'repairing'
    if (core.hooks.isDiverged?.() === true) return 'diverged'
    return obstacle ?? 'healthy'
  }

  /** Why this member cannot apply new entries. */
  get problem(): string | undefined {
    const { obstacle } = this
    return obstacle === undefined ? undefined : problems[obstacle]
  }

  /** The most serious reason why this member cannot apply new entries, if there is one. */
  private get obstacle(): keyof typeof problems | undefined {
    const { stage, applied } = this.core.state
    if (!this.facts.space.hasSpaceHere) return 'disk-full'
    if (this.disk.isStuckAt(this.facts.syncingAfter())) return 'disk-stalled'
    if (this.leader.isStuckAt(this.responsePosition)) return 'isolated'
    if (this.entries.isStuckAt(this.entryPosition)) return stage.type === 'blocked' ? 'blocked' : 'lagging'
    return applied < this.overdue ? 'lagging' : undefined
  }

  /** Whether no quorum has confirmed a read index for three checks, with or without a leader. */
  get isQuorumLost(): boolean {
    return this.quorum.isStuckAt(this.facts.reads.confirmations.count)
  }

  /** The highest index that this member knows to be committed. */
  get committed(): Index {
    return Math.max(this.facts.reads.confirmations.index, this.core.status.decided)
  }

  /** Called once per election timeout. */
  check(): void {
    const { facts } = this
    const { syncTimes, options } = this.core
    // A member that is as slow as a quorum serves as well as any. Its clients would gain nothing by moving.
    const extraChecks = Math.floor((waitSyncsMax * syncTimes.usualOfQuorum) / options.electionTimeout)

    this.disk.check(facts.syncingAfter(), extraChecks)
    this.quorum.check(facts.reads.confirmations.count, extraChecks)
    // An election does not restart this count: only a response shows that this member's messages arrive.
    if (this.core.status.leader !== undefined) this.leader.check(this.responsePosition, extraChecks)
    this.entries.check(this.entryPosition, extraChecks)
    this.checkLag(this.core.state.applied, this.committed)
  }

  /**
   * A member starts to lag when it is far behind and has lost ground. It stops only once it is no longer far behind.
   */
  private checkLag(applied: Index, committed: Index): void {
    // One long entry or installation counts as a single check. A series of them is a backlog.
    if (this.isBusy && applied === this.samples.at(-1)?.applied) return

    this.samples = [...this.samples.slice(-checksBehindMax), { applied, committed }]
    const oldest = this.samples.at(-1 - checksBehindMax)
    if (oldest === undefined) return

    const hasLagGrown = committed - applied > oldest.committed - oldest.applied
    if (hasLagGrown || applied < this.overdue) this.overdue = oldest.committed
  }

  /** Whether the state machine is making progress that does not show in its applied index. */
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
   * The number of read indexes that the leader has confirmed, or undefined if the member is not waiting for one. A
   * missing leader is no such wait: the engine's status reports that.
   */
  private get responsePosition(): number | undefined {
    const { facts } = this
    if (this.core.status.leader === undefined || !facts.space.hasSpaceHere) return undefined
    return facts.reads.confirmations.count
  }

  /** The applied index, or undefined if the state machine has nothing to apply or is in the middle of its work. */
  private get entryPosition(): Index | undefined {
    const { applied } = this.core.state
    return applied < this.committed && !this.isBusy ? applied : undefined
  }
}
