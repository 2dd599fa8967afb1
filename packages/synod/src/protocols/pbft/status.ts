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

/** A live, read-only view of the replica's state for the member. */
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

  /** Requests accepted beyond this index are stored in the segment head. */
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

  /** A removed member sees its removal last, because peers may need its data until the new voters have taken over. */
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

  get unrepairable(): boolean {
    return this.repairing && this.pbft.state.replicas.length === 0
  }
}

const noPeers: readonly NodeId[] = []
