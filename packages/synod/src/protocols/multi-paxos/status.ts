import {
  type EngineStatus,
  type Index,
  type Membership,
  type NodeId,
  type SnapshotId,
  type Term,
} from '../../core/index.ts'
import { lastIndex } from './log.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { isRepairing, isUnrepairable, repairWaitsFor } from './repair.ts'

/** A live, read-only view of the engine's state for its host. It is read in every tick, so it allocates no objects. */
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

  /** Every journal record carries the decided slot. */
  readonly remembersDecided = true

  get lastIndex(): Index {
    return Math.max(lastIndex(this.paxos.state), this.paxos.state.decided)
  }

  get compacted(): Index {
    return this.paxos.state.compacted
  }

  /** A membership counts only once it is chosen, because until then it may be overwritten. */
  get membership(): Membership {
    return this.paxos.state.activeMembership.membership
  }

  get committedMembership(): Membership {
    return this.paxos.state.activeMembership.membership
  }

  get removedPeers(): readonly NodeId[] {
    const { progress } = this.paxos.state
    return Object.keys(progress).filter((id) => progress[id]?.removedPeer !== undefined)
  }

  reached(id: NodeId): Index | undefined {
    return this.leading ? this.paxos.state.progress[id]?.accepted : undefined
  }

  get snapshot(): SnapshotId | undefined {
    return this.paxos.state.snapshot
  }

  get repairing(): boolean {
    return isRepairing(this.paxos)
  }

  get repairWaitsFor(): string | undefined {
    return repairWaitsFor(this.paxos.state)
  }

  get unrepairable(): boolean {
    return isUnrepairable(this.paxos)
  }
}
