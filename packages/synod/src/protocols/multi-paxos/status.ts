import {
  type Electorate,
  type EngineStatus,
  type Index,
  type LogPosition,
  type Membership,
  type NodeId,
  type SnapshotId,
  type Term,
} from '../../core/index.ts'
import { openElectorates } from './configuration.ts'
import { acceptedAt, lastIndex } from './log.ts'
import { firstLostSlot } from './lost-slots.ts'
import type { PlacedMembership } from './messages.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { isRepairing, repairWaitsFor } from './repair.ts'

/**
 * A live, read-only view of the engine's state for its host. `EngineStatus` documents the properties. The host reads
 * them very often, so they are getters on the state instead of a copy of it.
 */
export class MultiPaxosStatus implements EngineStatus {
  private readonly paxos: MultiPaxosContext

  constructor(paxos: MultiPaxosContext) {
    this.paxos = paxos
  }

  get term(): Term {
    return this.paxos.state.promised.round
  }

  get leader(): NodeId | undefined {
    return this.paxos.state.leader
  }

  get leading(): boolean {
    return this.paxos.state.role === 'leader'
  }

  get decided(): Index {
    return this.paxos.state.decided
  }

  /** The member still knows after a restart how far it had decided, because every journal record says so. */
  readonly remembersDecided = true

  get lastIndex(): Index {
    return Math.max(lastIndex(this.paxos.state), this.paxos.state.decided)
  }

  /** Values are accepted in any order, so a member that is catching up has empty slots before `lastIndex`. */
  get completeThrough(): Index {
    const { state } = this.paxos
    const base = { index: state.decided, term: state.decidedTerm }
    return firstLostSlot(base, (slot) => acceptedAt(state, slot)) - 1
  }

  /**
   * The decided slots are certain, and so are the values after them that one ballot has proposed. A value of another
   * ballot proves nothing about the slots before it, where its leader may have replaced what this member has. Nor do
   * the values of a ballot count once a later term is decided before them, because that term's leader has replaced them.
   *
   * @internal
   */
  get logEnd(): LogPosition {
    const { state } = this.paxos
    const round = acceptedAt(state, state.decided + 1)?.ballot.round

    let end = { index: state.decided, term: state.decidedTerm }
    if (round === undefined || round < state.decidedTerm) return end

    for (;;) {
      const next = acceptedAt(state, end.index + 1)
      if (next === undefined || next.ballot.round !== round) return end

      end = { index: end.index + 1, term: Math.max(end.term, next.value.term) }
    }
  }

  /** @internal */
  get newestTerm(): Term {
    const { state } = this.paxos

    let newest = state.decidedTerm
    for (let slot = state.decided + 1; slot <= lastIndex(state); slot++) {
      newest = Math.max(newest, acceptedAt(state, slot)?.value.term ?? 0)
    }
    return newest
  }

  get compacted(): Index {
    return this.paxos.state.compacted
  }

  /**
   * The same as `committedMembership`. In Multi-Paxos, a proposed membership may still be overwritten, so it counts
   * only once it is chosen.
   */
  get membership(): Membership {
    return this.paxos.state.activeMembership.membership
  }

  get committedMembership(): Membership {
    return this.paxos.state.activeMembership.membership
  }

  get memberships(): readonly PlacedMembership[] {
    return this.paxos.state.memberships
  }

  /**
   * After a start, `membership` shows the last change of voters as joint until a leader says that it is complete. An
   * election needs the old voters only while they still have undecided slots.
   */
  get electorates(): readonly Electorate[] {
    return openElectorates(this.paxos.state, this.paxos.options.alpha)
  }

  /** The removed members to which the leader still sends, so that they learn of their removal. */
  get removedPeers(): readonly NodeId[] {
    const { progress } = this.paxos.state
    return Object.keys(progress).filter((id) => progress[id]?.removedPeer !== undefined)
  }

  /** On the leader, the highest slot that the member `id` has accepted. */
  reached(id: NodeId): Index | undefined {
    return this.leading ? this.paxos.state.progress[id]?.accepted : undefined
  }

  get snapshot(): SnapshotId | undefined {
    return this.paxos.state.snapshot
  }

  /** Whether the member has lost journal records, and is recovering them from its peers. */
  get repairing(): boolean {
    return isRepairing(this.paxos)
  }

  get repairWaitsFor(): string | undefined {
    return repairWaitsFor(this.paxos.state)
  }

  get repairThrough(): Index | undefined {
    return this.paxos.state.repair?.through
  }

  /** Never true: even a member that has no log and knows no peer is repaired once a leader contacts it. */
  readonly unrepairable = false
}
