import type { EngineStatus, Index, Membership, NodeId, Term } from '../../../core/index.ts'
import type { CurrentRoles, Moment } from '../../../simulator/index.ts'

/** The parts of a member from which its moments are derived. */
export interface WatchedMember {
  readonly status: EngineStatus
  /** The numbers of records that were appended to the journal, and that are durable. */
  readonly journal: { readonly appended: number; readonly durable: number }
}

/** A member's process as it was after its previous event. */
interface Previous {
  readonly member: WatchedMember
  term: Term
  leading: boolean
  repairing: boolean
  /** The last index in its log. */
  accepted: Index
  /** The index of its snapshot, or 0 if it has none. */
  snapshot: Index
  membership: Membership | undefined
  committedMembership: Membership | undefined
  /** The moments that wait for a sync, each with the number of journal records that must be durable first. */
  readonly onceDurable: Map<Moment, number>
}

/**
 * Finds the moments at which the simulator can strike. A strike is a fault that is triggered by a moment, such as "a
 * leader was just elected", and is aimed at a role, such as the leader or a voter that is leaving.
 *
 * `StruckStore` calls `observe` after each event. Moments and roles are derived from changes in the members' status
 * alone, so this works with every engine.
 */
export class Moments {
  listener: ((moment: Moment, id: NodeId) => void) | undefined
  private readonly seen = new Map<NodeId, Previous>()
  /** Every membership that any member has logged or committed so far, as `rolesText` describes it. */
  private readonly logged = new Set<string>()
  private readonly committed = new Set<string>()
  /** The highest index that any member has decided. */
  private decided: Index = 0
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
    const known = this.seen.get(id)
    // A different object means that the member was restarted.
    const previous = known?.member === member ? known : this.started(id, member)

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
      accepted: lastIndex,
      snapshot: snapshot?.index ?? 0,
      membership: undefined,
      committedMembership: undefined,
      onceDurable: new Map(),
    }

    this.seen.set(id, previous)
    this.report('started', id)
    return previous
  }

  private observeElection(id: NodeId, previous: Previous): void {
    const { term, leader, leading } = previous.member.status

    // The first member to enter a term is its candidate. One that follows it there is taken to vote.
    if (term > this.highestTerm) {
      this.highestTerm = term
      this.current = { ...this.current, candidate: id }
      this.report('campaign', id)
    } else if (term > previous.term) {
      previous.onceDurable.set('vote', previous.member.journal.appended)
    }
    previous.term = term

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

    const hasNewEntries = lastIndex > previous.accepted
    if (hasNewEntries && !leading && !previous.onceDurable.has('stored'))
      previous.onceDurable.set('stored', journal.appended)
    previous.accepted = lastIndex

    if (decided > this.decided) this.report('decided', id)
    this.decided = Math.max(this.decided, decided)

    const snapshot = status.snapshot?.index ?? 0
    if (snapshot > previous.snapshot) this.report('snapshot', id)
    previous.snapshot = snapshot

    if (repairing !== previous.repairing) this.report(repairing ? 'repairBegan' : 'repaired', id)
    previous.repairing = repairing
  }

  private observeMembership(id: NodeId, previous: Previous): void {
    const { membership, committedMembership } = previous.member.status

    if (membership !== previous.membership && this.isNew(membership, previous.membership, this.logged, id)) {
      const { voters, learners } = membership
      const leaving = this.current.voters.filter((voter) => !voters.includes(voter))
      this.current = { ...this.current, voters, learners, leaving }
      this.report('changeLogged', id)
    }
    previous.membership = membership

    const hasCommitted = committedMembership !== previous.committedMembership
    if (hasCommitted && this.isNew(committedMembership, previous.committedMembership, this.committed, id))
      this.report('changeCommitted', id)
    previous.committedMembership = committedMembership
  }

  /**
   * Whether a membership assigns the roles in a new way. It also adds the assignment to `known`.
   *
   * An assignment is new at the first member that has it. But an earlier one may return, as when a voter is demoted and
   * promoted again, so any change at the leader also counts as new.
   */
  private isNew(membership: Membership, before: Membership | undefined, known: Set<string>, id: NodeId): boolean {
    const text = rolesText(membership)
    const isFirst = !known.has(text) && membership.voters.length > 0
    known.add(text)

    return isFirst || (id === this.current.leader && before !== undefined && rolesText(before) !== text)
  }
}

function rolesText({ voters, outgoing, learners }: Membership): string {
  return [voters, outgoing, learners].join(' / ')
}
