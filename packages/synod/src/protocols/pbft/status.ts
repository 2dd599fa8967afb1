import {
  membersOf,
  type EngineStatus,
  type Index,
  type Membership,
  type NodeId,
  type SnapshotId,
  type Term,
} from '../../core/index.ts'
import { isMember } from './configuration.ts'
import { repairAhead } from './durable.ts'
import type { PbftContext } from './pbft-context.ts'
import { primaryOf } from './quorums.ts'
import { decidedOf } from './state.ts'

/**
 * A live, read-only view of the replica's state, in the terms that all protocols share. `EngineStatus` documents each
 * property. A PBFT view is reported as a term, its primary as the leader, and a sequence number as an index.
 */
export class PbftStatus implements EngineStatus {
  private readonly pbft: Pick<PbftContext, 'state' | 'env' | 'options'>

  constructor(pbft: Pick<PbftContext, 'state' | 'env' | 'options'>) {
    this.pbft = pbft
  }

  get term(): Term {
    return this.pbft.state.view
  }

  /** The primary of the current view, or undefined while this replica is waiting for a new view. */
  get leader(): NodeId | undefined {
    const { state, env } = this.pbft
    if (state.changing !== undefined || state.replicas.length === 0) return undefined

    const primary = primaryOf(state, state.view)
    // A primary that is being repaired orders nothing.
    const isAbstaining = primary === env.self && state.repair !== undefined
    return isAbstaining ? undefined : primary
  }

  get leading(): boolean {
    return this.leader === this.pbft.env.self
  }

  get decided(): Index {
    return decidedOf(this.pbft.state)
  }

  readonly remembersDecided = true

  /**
   * The log holds only decided requests. Those accepted beyond it are stored in each journal segment's first record.
   */
  get lastIndex(): Index {
    return decidedOf(this.pbft.state)
  }

  get lastAccepted(): Index {
    const voted = Object.entries(this.pbft.state.slots).filter(
      ([, slot]) => (slot.accepted ?? slot.prepared) !== undefined,
    )
    return Math.max(this.lastIndex, ...voted.map(([sequence]) => Number(sequence)))
  }

  /** The watermarks h and H (§4.3). */
  get window(): { readonly low: Index; readonly high: Index } {
    const low = this.pbft.state.stable.sequence
    return { low, high: low + this.pbft.options.window }
  }

  get compacted(): Index {
    return this.pbft.state.compacted
  }

  /**
   * The membership that the member should act on. During a repair, it may be the one found on the damaged disk. A
   * removed member still reports the `former` one until the new voters have taken over, because they may need its data.
   */
  get membership(): Membership {
    const { state, env } = this.pbft
    const { former, membership } = state
    const repair = repairAhead(state)
    if (repair !== undefined) return repair.membership
    return former !== undefined && !isMember(state, env.self) ? former : membership
  }

  get committedMembership(): Membership {
    return this.membership
  }

  get removedPeers(): readonly NodeId[] {
    const { state } = this.pbft
    return state.former === undefined ? noPeers : membersOf(state.former).filter((id) => !isMember(state, id))
  }

  get handingOver(): boolean {
    return this.pbft.state.former !== undefined
  }

  get snapshot(): SnapshotId | undefined {
    return this.pbft.state.snapshot?.id
  }

  get repairWaitsFor(): string | undefined {
    const { repair, bound } = this.pbft.state
    if (repair === undefined) return undefined
    if (bound === undefined) return 'a quorum of the other voters to decide a request from this member'
    return `a stable checkpoint at index ${bound.through} or later`
  }

  get repairing(): boolean {
    return this.pbft.state.repair !== undefined
  }

  /** Whether the disk has lost even the names of the peers, so that there is nobody to repair from. */
  get unrepairable(): boolean {
    return this.repairing && this.pbft.state.replicas.length === 0
  }
}

const noPeers: readonly NodeId[] = []
