import type { EngineStatus, Index, Membership, NodeId, Term } from '../../../core/index.ts'
import type { CurrentRoles, Moment } from '../../../simulator/index.ts'

/** The parts of a member from which its moments are derived. */
export interface WatchedMember {
  readonly status: EngineStatus
  readonly journal: { readonly appended: number; readonly durable: number }
}

/** A member's process as it was after its previous event. */
interface Previous {
  readonly member: WatchedMember
  term: Term
  leading: boolean
  repairing: boolean
  accepted: Index
  snapshot: Index
  membership: Membership | undefined
  committedMembership: Membership | undefined
  /** The moments that happen once this many journal records are durable. */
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
  /** The members' roles in each membership that was logged or committed, as text. */
  private readonly logged = new Set<string>()
  private readonly committed = new Set<string>()
  private decided: Index = 0
  private highestTerm: Term = 0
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
    const seen = known?.member === member ? known : this.started(id, member)

    this.observeElection(id, seen)
    this.observeLog(id, seen)
    this.observeMembership(id, seen)

    for (const [moment, records] of seen.onceDurable) {
      if (member.journal.durable < records) continue
      seen.onceDurable.delete(moment)
      this.report(moment, id)
    }
  }

  private started(id: NodeId, member: WatchedMember): Previous {
    const { term, lastIndex, snapshot } = member.status
    const seen: Previous = {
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

    this.seen.set(id, seen)
    this.report('started', id)
    return seen
  }

  private observeElection(id: NodeId, seen: Previous): void {
    const { term, leader, leading } = seen.member.status

    if (term > this.highestTerm) {
      this.highestTerm = term
      this.current = { ...this.current, candidate: id }
      this.report('campaign', id)
    } else if (term > seen.term) {
      seen.onceDurable.set('vote', seen.member.journal.appended)
    }
    seen.term = term

    if (leader !== undefined && term >= this.leaderTerm) {
      this.leaderTerm = term
      if (leader !== this.current.leader) this.current = { ...this.current, leader }
    }

    if (leading !== seen.leading) this.report(leading ? 'elected' : 'deposed', id)
    seen.leading = leading
  }

  private observeLog(id: NodeId, seen: Previous): void {
    const { status, journal } = seen.member
    const { lastIndex, decided, leading, repairing } = status

    const hasNewEntries = lastIndex > seen.accepted
    if (hasNewEntries && !leading && !seen.onceDurable.has('stored')) seen.onceDurable.set('stored', journal.appended)
    seen.accepted = lastIndex

    if (decided > this.decided) this.report('decided', id)
    this.decided = Math.max(this.decided, decided)

    const snapshot = status.snapshot?.index ?? 0
    if (snapshot > seen.snapshot) this.report('snapshot', id)
    seen.snapshot = snapshot

    if (repairing !== seen.repairing) this.report(repairing ? 'repairBegan' : 'repaired', id)
    seen.repairing = repairing
  }

  private observeMembership(id: NodeId, seen: Previous): void {
    const { membership, committedMembership } = seen.member.status

    if (membership !== seen.membership && this.isNew(membership, seen.membership, this.logged, id)) {
      const { voters, learners } = membership
      const leaving = this.current.voters.filter((voter) => !voters.includes(voter))
      this.current = { ...this.current, voters, learners, leaving }
      this.report('changeLogged', id)
    }
    seen.membership = membership

    const hasCommitted = committedMembership !== seen.committedMembership
    if (hasCommitted && this.isNew(committedMembership, seen.committedMembership, this.committed, id))
      this.report('changeCommitted', id)
    seen.committedMembership = committedMembership
  }

  /**
   * Whether a membership gives the members new roles, and adds them to `known`. The same roles may return, as when a
   * voter is demoted and promoted again. They are then new at the leader.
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
