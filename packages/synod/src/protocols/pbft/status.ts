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

const noPeers: readonly NodeId[] = []

/**
 * Reports a PBFT replica's state to the member that hosts it. The member works with any consensus protocol, so the
 * report uses Raft's vocabulary: a view is a _term_, the primary is the _leader_, and a sequence number is an _index_.
 * The getters always read the current state.
 *
 * Two special situations affect several properties:
 *
 * - A _repair_ (`state.repair`). The replica's disk has lost data, and the replica does not vote until it has recovered
 *   from its peers.
 * - A _handover_ (`state.former`). The voters have changed, but no quorum of the new voters is known to have the change
 *   on disk yet. Until then, `state.former` holds the previous membership.
 */
export class PbftStatus implements EngineStatus {
  private readonly pbft: Pick<PbftContext, 'state' | 'env' | 'options'>
  /** The journal records which requests are decided, so the replica still knows that after a restart. */
  readonly remembersDecided = true

  constructor(pbft: Pick<PbftContext, 'state' | 'env' | 'options'>) {
    this.pbft = pbft
  }

  get term(): Term {
    return this.pbft.state.view
  }

  /** The primary of the current view, or undefined if this replica knows of no working primary. */
  get leader(): NodeId | undefined {
    const { state, env } = this.pbft
    const isChangingView = state.changing !== undefined
    if (isChangingView || !this.knowsVoters) return undefined

    // If this replica is the primary itself, it orders no requests during a repair.
    const primary = primaryOf(state, state.view)
    return primary === env.self && this.repairing ? undefined : primary
  }

  get leading(): boolean {
    return this.leader === this.pbft.env.self
  }

  /** The index up to which this replica has all decisions. */
  get decided(): Index {
    return decidedOf(this.pbft.state)
  }

  /**
   * The last index in the log. It equals `decided`, because a request enters the log only once it is decided. Until
   * then it is kept in `state.slots`, which the first record of each journal segment saves.
   */
  get lastIndex(): Index {
    return decidedOf(this.pbft.state)
  }

  /** The highest index for which this replica has accepted a request, whether or not the request is decided. */
  get lastAccepted(): Index {
    const acceptedIndexes = Object.entries(this.pbft.state.slots)
      .filter(([, slot]) => slot.accepted !== undefined || slot.prepared !== undefined)
      .map(([sequence]) => Number(sequence))
    return Math.max(this.lastIndex, ...acceptedIndexes)
  }

  /**
   * Requests may be ordered only above `low`, the latest stable checkpoint, and up to `high`. §4.3 of the PBFT paper
   * calls these the watermarks h and H.
   */
  get window(): { readonly low: Index; readonly high: Index } {
    const low = this.pbft.state.stable.sequence
    return { low, high: low + this.pbft.options.window }
  }

  /** The log has been discarded up to this index, because a snapshot covers that part. */
  get compacted(): Index {
    return this.pbft.state.compacted
  }

  get snapshot(): SnapshotId | undefined {
    return this.pbft.state.snapshot?.id
  }

  /** The membership that the hosting member should act on, for example when it connects to peers. */
  get membership(): Membership {
    const { state, env } = this.pbft

    // A repair discards the state and rebuilds it from the peers. Until it has caught up, `state.membership` is empty
    // or outdated, and `repairAhead` returns the newer membership that was found on the damaged disk.
    const foundOnDisk = repairAhead(state)
    if (foundOnDisk !== undefined) return foundOnDisk.membership

    // A removed replica acts as a member until the handover is complete, because the new voters may need its data.
    if (state.former !== undefined && !isMember(state, env.self)) return state.former

    return state.membership
  }

  /** In PBFT, a membership takes effect only after it is decided, so there is never an uncommitted one. */
  get committedMembership(): Membership {
    return this.membership
  }

  get handingOver(): boolean {
    return this.pbft.state.former !== undefined
  }

  /** During a handover, the members that the change has removed. */
  get removedPeers(): readonly NodeId[] {
    const { state } = this.pbft
    if (state.former === undefined) return noPeers
    return membersOf(state.former).filter((id) => !isMember(state, id))
  }

  get repairing(): boolean {
    return this.pbft.state.repair !== undefined
  }

  /**
   * Tells an operator what the repair is waiting for. The replica may have cast votes that it has now forgotten, and a
   * repair deals with those in two stages:
   *
   * 1. The replica gets a new request decided. That request's index gives an upper limit for the forgotten votes.
   * 2. It waits until a stable checkpoint has reached that limit, after which the forgotten votes no longer matter.
   */
  get repairWaitsFor(): string | undefined {
    if (!this.repairing) return undefined

    const forgottenVotesLimit = this.pbft.state.bound
    if (forgottenVotesLimit === undefined) return 'a quorum of the other voters to decide a request from this member'
    return `a stable checkpoint at index ${forgottenVotesLimit.through} or later`
  }

  /** True if the disk has lost even the list of voters, so that the replica has nobody to recover from. */
  get unrepairable(): boolean {
    return this.repairing && !this.knowsVoters
  }

  private get knowsVoters(): boolean {
    return this.pbft.state.replicas.length > 0
  }
}
