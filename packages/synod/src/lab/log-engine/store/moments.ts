import type { EngineStatus, Index, Membership, NodeId, Term } from '../../../core/index.ts'
import type { CurrentRoles, Moment } from '../../../simulator/index.ts'
import { DistinctChanges } from './distinct-changes.ts'

/** The parts of a member from which its moments are derived. */
export interface WatchedMember {
  readonly status: EngineStatus
  /** The numbers of records that were appended to the journal, and that are durable. */
  readonly journal: { readonly appended: number; readonly durable: number }
}

/** What one process of a member looked like after its previous event. A moment is a difference from this. */
interface Previous {
  readonly member: WatchedMember
  term: Term
  leading: boolean
  repairing: boolean
  /** The last index in its log. */
  lastIndex: Index
  /** The index of its snapshot, or 0 if it has none. */
  snapshotIndex: Index
  membership: Membership | undefined
  committedMembership: Membership | undefined
  /** Moments that will be reported after a sync, each with the number of journal records that must be durable first. */
  readonly onceDurable: Map<Moment, number>
}

/**
 * A "strike" is a simulated fault that waits for a moment, such as "a leader was just elected", and then hits the
 * member in some role, such as the leader or a voter that is leaving. This class detects the moments, and tracks the
 * roles.
 *
 * It is shown each member after each event, and compares the member's status with the previous one. It needs nothing
 * but that status, so it works with every log engine.
 *
 * Most moments are reported at each member at which they happen. Those that concern the whole cluster (`campaign`,
 * `decided`, `changeLogged` and `changeCommitted`) are normally reported only at the first member to get there.
 */
export class Moments {
  /** Called for each moment, with the member at which it happened. */
  listener: ((moment: Moment, id: NodeId) => void) | undefined
  private readonly previousByMember = new Map<NodeId, Previous>()
  /**
   * Every member makes each membership change sooner or later. These two pick out the occasions that count as moments:
   * a change that is new to the cluster, and any change at the leader.
   */
  private readonly loggedChanges = new DistinctChanges()
  private readonly committedChanges = new DistinctChanges()
  /** The highest index that any member has decided. */
  private highestDecided: Index = 0
  private highestTerm: Term = 0
  /** The highest term in which any member has known a leader. */
  private leaderTerm: Term = 0
  private current: CurrentRoles = { leader: undefined, candidate: undefined, voters: [], learners: [], leaving: [] }

  get roles(): CurrentRoles {
    return this.current
  }

  report(moment: Moment, id: NodeId): void {
    this.listener?.(moment, id)
  }

  /** Called after each event at an honest member whose engine is running. */
  observe(id: NodeId, member: WatchedMember): void {
    const lastSeen = this.previousByMember.get(id)
    // A different object means that the member was restarted.
    const previous = lastSeen?.member === member ? lastSeen : this.started(id, member)

    this.observeElection(id, previous)
    this.observeLog(id, previous)
    this.observeMembership(id, previous)

    for (const [moment, records] of previous.onceDurable) {
      if (member.journal.durable < records) continue
      previous.onceDurable.delete(moment)
      this.report(moment, id)
    }
  }

  private started(id: NodeId, member: WatchedMember): Previous {
    const { term, lastIndex, snapshot } = member.status
    const previous: Previous = {
      member,
      term,
      leading: false,
      repairing: false,
      lastIndex,
      snapshotIndex: snapshot?.index ?? 0,
      membership: undefined,
      committedMembership: undefined,
      onceDurable: new Map(),
    }

    this.previousByMember.set(id, previous)
    this.report('started', id)
    return previous
  }

  private observeElection(id: NodeId, previous: Previous): void {
    const { term, leader, leading } = previous.member.status

    // The first member to enter a term is its candidate. A member that follows it into that term presumably votes for
    // it, and the moment `vote` comes when that vote is on disk.
    if (term > this.highestTerm) {
      this.highestTerm = term
      this.current = { ...this.current, candidate: id }
      this.report('campaign', id)
    } else if (term > previous.term) {
      previous.onceDurable.set('vote', previous.member.journal.appended)
    }
    previous.term = term

    // The leader is the one from the newest term. A member that lags behind may still name an older one.
    if (leader !== undefined && term >= this.leaderTerm) {
      this.leaderTerm = term
      if (leader !== this.current.leader) this.current = { ...this.current, leader }
    }

    if (leading !== previous.leading) this.report(leading ? 'elected' : 'deposed', id)
    previous.leading = leading
  }

  private observeLog(id: NodeId, previous: Previous): void {
    const { status, journal } = previous.member
    const { lastIndex, decided, leading, repairing } = status

    // The moment `stored` comes when a follower's new entries are on disk. If the follower is still waiting for the
    // sync of earlier entries, the moment stays with those entries.
    const hasNewEntries = lastIndex > previous.lastIndex
    if (hasNewEntries && !leading && !previous.onceDurable.has('stored'))
      previous.onceDurable.set('stored', journal.appended)
    previous.lastIndex = lastIndex

    if (decided > this.highestDecided) this.report('decided', id)
    this.highestDecided = Math.max(this.highestDecided, decided)

    const snapshotIndex = status.snapshot?.index ?? 0
    if (snapshotIndex > previous.snapshotIndex) this.report('snapshot', id)
    previous.snapshotIndex = snapshotIndex

    if (repairing !== previous.repairing) this.report(repairing ? 'repairBegan' : 'repaired', id)
    previous.repairing = repairing
  }

  private observeMembership(id: NodeId, previous: Previous): void {
    const { membership, committedMembership } = previous.member.status

    // Comparing the objects is only a quick first test. `DistinctChanges` compares the roles in them.
    if (membership !== previous.membership) {
      const isLeader = id === this.current.leader
      const isMoment = this.loggedChanges.record(previous.membership, membership, { isLeader })
      if (isMoment) {
        this.updateRoles(membership)
        this.report('changeLogged', id)
      }
    }
    previous.membership = membership

    if (committedMembership !== previous.committedMembership) {
      const isLeader = id === this.current.leader
      const isMoment = this.committedChanges.record(previous.committedMembership, committedMembership, { isLeader })
      if (isMoment) this.report('changeCommitted', id)
    }
    previous.committedMembership = committedMembership
  }

  private updateRoles({ voters, learners }: Membership): void {
    const leaving = this.current.voters.filter((voter) => !voters.includes(voter))
    this.current = { ...this.current, voters, learners, leaving }
  }
}
