import type { FaultModel, NodeId } from '../../../core/index.ts'
import { readContact } from '../../../member/index.ts'
import type { Plan, World } from '../../../simulator/index.ts'
import { quorumOfAll, type DecidedMembership, type KnownMemberships } from '../store/decided-membership.ts'
import type { Reverts } from '../store/reverts.ts'
import type { ObservedEngine, StoreMember } from '../tested-engine.ts'

/** What a simulated run knows about its members. */
export interface MemberKnowledge {
  /** The run's plan. `nodes` are its initial members, and `errands` are its admin operations. */
  readonly plan: Plan
  readonly faultModel: FaultModel
  /** The Byzantine members. */
  readonly liars: ReadonlySet<NodeId>
  /** Tracks the newest decided membership. */
  readonly decidedMembership: DecidedMembership
  /** Tracks the members whose disk was replaced by an older copy. */
  readonly reverts: Reverts
  /** A view of each member's consensus engine. This file reads only `known`, the memberships in the engine's log. */
  readonly observed: ReadonlyMap<NodeId, Pick<ObservedEngine<never, never, never>, 'known' | 'asks'>>
}

/**
 * Once the faults of a simulated run have ended, the simulator heals only a _core_ of members, and demands that they
 * make progress without the others. This class says which members are fit for that, and chooses a minimal core.
 *
 * Two kinds of disk damage matter here:
 *
 * - A member is _under repair_ if it has lost records, and is recovering them from its peers. It does not count toward
 *   the core's quorum, but joins the core so that the quorum can repair it.
 * - A disk has a _missed block_ if its member has rewritten a bad block, but the write landed elsewhere. The member
 *   cannot know that the block is still bad, and halts when it next writes there. So it is left out of the core.
 */
export class CoreSelection<Message, Durable> {
  /** The members of the latest core that were under repair when it was chosen. They must finish their repair. */
  demandedRepairs: readonly NodeId[] = []
  private readonly world: World<StoreMember<Message, Durable>>
  private readonly parts: MemberKnowledge

  constructor(world: World<StoreMember<Message, Durable>>, parts: MemberKnowledge) {
    this.world = world
    this.parts = parts
  }

  /**
   * Chooses the core from these candidates. It has a quorum of the decided membership, and of every membership that may
   * still take effect. The members under repair are added, because that quorum must be enough to repair them. Returns
   * undefined if the candidates include no such quorum.
   */
  choose(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const healthy = candidates.filter((id) => this.takesPart(id))
    if (this.parts.faultModel.isByzantine) return this.byzantineCore(healthy, candidates)

    const { plan, decidedMembership } = this.parts
    const hasAdminOperations = plan.errands.length > 0
    // Only an admin operation can change the membership, so without any, the initial members remain the voters.
    const voterSets = hasAdminOperations ? decidedMembership.pendingVoterSets(this.liveMemberships()) : [plan.nodes]

    // `quorumOfAll` prefers the nodes that come first, so rotate the list to give different seeds different cores.
    const quorum = quorumOfAll(rotatedBy(plan.seed, healthy), voterSets)
    if (quorum === undefined) return undefined

    const repairing = this.underRepair(candidates).filter((id) => !this.isIgnoredLearner(id))
    this.demandedRepairs = repairing
    return [...quorum, ...repairing].toSorted()
  }

  /**
   * Whether this is a learner that nobody will repair. Each member publishes the ID of its disk in its metadata in the
   * membership (`contacts`). A leader ignores a learner until then, and a learner cannot publish early in its repair.
   */
  private isIgnoredLearner(id: NodeId): boolean {
    const { newest } = this.parts.decidedMembership
    return newest !== undefined && newest.learners.includes(id) && readContact(newest.contacts[id]).disk === undefined
  }

  /** Returns the candidates that are under repair, except those with a missed block. */
  private underRepair(candidates: readonly NodeId[]): NodeId[] {
    return candidates.filter((id) => {
      const { member, disk } = this.world.node(id)
      // An initial member is `joining` until all the others have accepted its disk. Only then does its repair begin.
      if (member?.phase === 'joining') return false

      return member?.status.repairing === true && !disk.hasMissedBlock
    })
  }

  /**
   * Chooses the core in Byzantine mode. It has a quorum of honest members, and the members under repair. The Byzantine
   * members are included too, so that they stay connected: the others must make progress despite their attacks.
   */
  private byzantineCore(healthy: readonly NodeId[], candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const { plan, liars, faultModel } = this.parts
    const honest = healthy.filter((id) => !liars.has(id))
    const faulty = healthy.filter((id) => liars.has(id))
    const quorumSize = faultModel.quorum(plan.nodes.length)

    // With more Byzantine members than the protocol tolerates, no honest quorum exists. Such a run keeps all members
    // connected, to show whether the Byzantine ones can stop the others.
    if (plan.nodes.length - liars.size < quorumSize) return healthy
    if (honest.length < quorumSize) return undefined

    const repairing = this.underRepair(candidates)
    this.demandedRepairs = repairing
    const quorum = rotatedBy(plan.seed, honest).slice(0, quorumSize)
    return [...quorum, ...faulty, ...repairing].toSorted()
  }

  /**
   * Whether a member can count toward a quorum: it is running, is not under repair, and its disk neither is an older
   * copy nor has a missed block.
   */
  takesPart(id: NodeId): boolean {
    const { member, disk } = this.world.node(id)
    // The disk is an older copy, whether or not the member has found that out yet.
    if (this.parts.reverts.isUnnoticed(id) || member?.state.lifecycle.type === 'reverted') return false
    return member?.phase === 'running' && !member.status.repairing && !disk.hasMissedBlock
  }

  /**
   * Whether a node has a valid excuse for not taking part: it is Byzantine, its disk was damaged or replaced, it was
   * removed, or it is an initial member that has not yet met all the others.
   */
  mayBeMissing(id: NodeId): boolean {
    const { member, halted, disk } = this.world.node(id)
    return this.parts.liars.has(id) || disk.isDamaged || halted?.code === 'removed' || member?.phase === 'joining'
  }

  /** The memberships of all nodes that may still send messages, in the core or not. */
  private liveMemberships(): KnownMemberships[] {
    return [...this.parts.observed].flatMap(([id, { known }]) =>
      this.world.node(id).halted === undefined ? [known] : [],
    )
  }
}

function rotatedBy(steps: number, ids: readonly NodeId[]): NodeId[] {
  if (ids.length === 0) return []

  const first = steps % ids.length
  return [...ids.slice(first), ...ids.slice(0, first)]
}
