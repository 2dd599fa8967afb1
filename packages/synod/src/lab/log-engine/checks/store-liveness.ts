import { isJoint, membersOf } from '../../../core/index.ts'
import type { FaultModel, Membership, Milliseconds, NodeId } from '../../../core/index.ts'
import type { StoreOperation } from '../../../history/index.ts'
import { readContact } from '../../../member/index.ts'
import type { Answer, Plan, Service, World } from '../../../simulator/index.ts'
import { quorumOfAll, type DecidedMembership, type KnownMemberships } from '../store/decided-membership.ts'
import type { Reverts } from '../store/reverts.ts'
import { storeService } from '../store/store-service.ts'
import { pace } from '../store/store-workload.ts'
import type { ObservedEngine, StoreMember, StoreSettings } from '../tested-engine.ts'
import type { WatchesAndLocks } from '../watches-and-locks/watches-and-locks.ts'

/** What the run knows about its members. */
interface Parts {
  /** The run's plan. `nodes` are its initial members, and `errands` are its admin operations. */
  readonly plan: Plan
  readonly settings: StoreSettings
  readonly faultModel: FaultModel
  /** The longest round trip with which the cluster must still make progress. */
  readonly roundTripMax: Milliseconds
  /** How many commands the engine can decide with one sync, or Infinity if there is no limit. */
  readonly commandsPerSync: number
  /** The Byzantine members. */
  readonly liars: ReadonlySet<NodeId>
  /** Tracks the newest decided membership. */
  readonly decidedMembership: DecidedMembership
  /** Tracks the members whose disk was replaced by an older copy. */
  readonly reverts: Reverts
  /** For each member's engine, the memberships in its log (`known`), and a text about its open requests (`asks`). */
  readonly observed: ReadonlyMap<NodeId, Pick<ObservedEngine<never, never, never>, 'known' | 'asks'>>
  /** The clients that use watches, leases and locks, if the run has them. */
  readonly extraClients: WatchesAndLocks | undefined
  submit(id: NodeId, client: string, operation: StoreOperation, answer: (how: Answer) => void): void
}

/** A generous estimate of a round trip: it is longer than the mean of the slowest network that a run can have. */
const roundTrip = pace / 20

/**
 * Checks that a simulated store makes progress again once a run's faults have ended. The simulator uses it as follows:
 *
 * 1. It asks for a `core`: a minimal set of members that must be able to make progress without the others.
 * 2. It polls `settled`, for a fixed time plus `catchUpTime`. That sends a "probe", which is one write, to each member
 *    of the core, and waits until all have succeeded.
 * 3. If the time runs out, it reports a violation, with the text of `waitsFor` about each member.
 */
export class StoreLiveness<Message, Durable> {
  /** The members of the latest core that were under repair when it was chosen. They must finish their repair. */
  demandedRepairs: readonly NodeId[] = []
  private readonly world: World<StoreMember<Message, Durable>>
  private readonly parts: Parts
  private readonly probes = new Map<NodeId, 'pending' | 'ok'>()

  constructor(world: World<StoreMember<Message, Durable>>, parts: Parts) {
    this.world = world
    this.parts = parts
  }

  /**
   * Chooses the core from these candidates. It has a quorum of the decided membership, and of every membership that may
   * still take effect. The members under repair are added, because that quorum must be enough to repair them. Returns
   * undefined if the candidates include no such quorum.
   */
  core(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const healthy = candidates.filter((id) => this.takesPart(id))
    if (this.parts.faultModel.isByzantine) return this.byzantineCore(healthy, candidates)

    const { plan, decidedMembership } = this.parts
    const hasAdminOperations = plan.errands.length > 0
    const voterSets = hasAdminOperations ? decidedMembership.pendingVoterSets(this.liveMemberships()) : [plan.nodes]

    // `quorumOfAll` prefers the nodes that come first, so rotate the list to give different seeds different cores.
    const first = healthy.length === 0 ? 0 : plan.seed % healthy.length
    const quorum = quorumOfAll(rotated(healthy, first), voterSets)
    if (quorum === undefined) return undefined

    const repairing = this.underRepair(candidates).filter((id) => !this.isIgnoredLearner(id))
    this.demandedRepairs = repairing
    return [...quorum, ...repairing].toSorted()
  }

  /**
   * Whether this is a learner that nobody will repair. A leader ignores a learner until the membership has the ID of
   * its disk, and a learner cannot publish that ID early in its repair.
   */
  private isIgnoredLearner(id: NodeId): boolean {
    const { newest } = this.parts.decidedMembership
    return newest !== undefined && newest.learners.includes(id) && readContact(newest.contacts[id]).disk === undefined
  }

  /**
   * Returns the candidates that are under repair. One whose disk has a bad block that it cannot know about
   * (`hasMissedBlock`) is left out, because it halts when it writes there.
   */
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
    const honest = healthy.filter((id) => !this.parts.liars.has(id))
    const faulty = healthy.filter((id) => this.parts.liars.has(id))
    const quorumSize = this.parts.faultModel.quorum(this.parts.plan.nodes.length)

    // With more Byzantine members than the protocol tolerates, no honest quorum exists. Such a run keeps all members
    // connected, to show whether the Byzantine ones can stop the others.
    if (this.parts.plan.nodes.length - this.parts.liars.size < quorumSize) return healthy
    if (honest.length < quorumSize) return undefined

    const first = this.parts.plan.seed % honest.length
    const repairing = this.underRepair(candidates)
    this.demandedRepairs = repairing
    const quorum = rotated(honest, first).slice(0, quorumSize)
    return [...quorum, ...faulty, ...repairing].toSorted()
  }

  /** Returns the extra time that the core needs to catch up. No fixed time would be enough for a log of any length. */
  catchUpTime(core: readonly NodeId[]): Milliseconds {
    const { world } = this
    const honest = core.filter((id) => !this.parts.liars.has(id))
    const members = honest.flatMap((id) => world.node(id).member ?? [])

    // Each member must apply the rest of the longest log. `bottlenecks` knows how slow each store and link is.
    const lastIndex = Math.max(0, ...members.map(({ status }) => status.lastIndex))
    const applyTimes = members.map(
      ({ applied, options }) => (lastIndex - applied) * world.bottlenecks.applyTime(options.self),
    )
    // Double the time, because some entries take several steps to apply.
    const backlog = 2 * Math.max(0, ...applyTimes)

    if (!this.parts.faultModel.isByzantine) return backlog

    // In Byzantine mode, a member verifies each piece of the log before it requests the next. In the worst case, that
    // takes one round trip per decision.
    const decided = members.map(({ status }) => status.decided)
    const decisionsBehind = Math.max(...decided) - Math.min(...decided)
    return backlog + decisionsBehind * (roundTrip + world.bottlenecks.longestRoundTrip)
  }

  /**
   * Whether a member can count toward a quorum: it is running, is not under repair, and its disk is not an older copy.
   * A member with a bad block that it cannot know about is also excluded, because it halts when it writes there.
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

  /**
   * Whether the core has made progress: each of its members has had a write acknowledged, and all have applied the same
   * entries. Each call also sends the probes that are still needed.
   */
  settled(chosenCore: readonly NodeId[]): boolean {
    const core = this.obligedMembers(chosenCore)
    const members = core.map((id) => this.world.node(id).member)

    for (const id of core) if (!this.probes.has(id)) this.probe(id)
    const answered = core.filter((id) => this.probes.get(id) === 'ok')

    if (this.servesThroughOutsideLeader(core, answered)) return true

    if (members.some((member) => member?.status.repairing === true)) return false
    // No client renews a lease after the faults have ended, so every lease must expire.
    if (core.some((id) => this.parts.extraClients?.hasLeases(id) === true)) return false

    const appliedIndexes = new Set(members.map((member) => member?.applied))
    return answered.length === core.length && appliedIndexes.size === 1
  }

  /**
   * Whether a member of the core has had its write acknowledged while it follows a leader outside the core. Other
   * members of the core may be unable to reach that leader, and they cannot depose it while a quorum follows it
   * (Ongaro's dissertation, §9.6). So that one write is all the progress that can be demanded.
   *
   * The exception does not apply in Byzantine mode, because PBFT does replace such a leader.
   */
  private servesThroughOutsideLeader(core: readonly NodeId[], answered: readonly NodeId[]): boolean {
    const followingOutsider = answered.filter((id) => {
      const leader = this.world.node(id).member?.status.leader
      return leader !== undefined && !core.includes(leader)
    })
    return followingOutsider.length > 0 && !this.parts.faultModel.isByzantine
  }

  /** Returns the honest members of the core of which progress can still be demanded. */
  private obligedMembers(chosenCore: readonly NodeId[]): NodeId[] {
    const honest = chosenCore.filter((id) => !this.parts.liars.has(id))

    // Since the core was chosen, some of its nodes may have been removed, or may have failed to join.
    const { newest } = this.parts.decidedMembership
    const currentMembers = newest === undefined ? honest : membersOf(newest)

    // A member under repair may also find more damage, and halt. The run checks separately that each halt has a cause.
    const hasHaltedInRepair = (id: NodeId): boolean =>
      this.demandedRepairs.includes(id) && this.world.node(id).halted !== undefined
    return honest.filter((id) => currentMembers.includes(id) && !hasHaltedInRepair(id))
  }

  /**
   * For a second kind of check, the simulator causes an outage on purpose, and measures how soon writes succeed again.
   * This returns the healthy voters as a `Service` for that. It returns undefined while the membership may still
   * change.
   */
  service(): Service | undefined {
    const { world } = this
    const { isByzantine, quorum } = this.parts.faultModel
    const isHealthy = (id: NodeId): boolean => world.isUp(id) && this.takesPart(id) && !this.parts.liars.has(id)
    const statuses = [...world.nodes.keys()].filter(isHealthy).flatMap((id) => world.node(id).member?.status ?? [])
    const [bestInformed] = statuses.toSorted((a, b) => b.decided - a.decided)

    // In Byzantine mode, an admin operation is a member's consent to a change, which may take effect at any later time.
    if (bestInformed === undefined || (isByzantine && this.parts.plan.errands.length > 0)) return undefined

    const { membership, decided, lastIndex } = bestInformed
    // An undecided entry may be a change, a joint membership is yet to end, and a joining member will become a voter.
    if (decided < lastIndex || isJoint(membership) || membership.joining.some(isHealthy)) return undefined

    const members = membership.voters.filter(isHealthy)
    const { latency } = this.parts.plan
    // On a network with `stragglers`, a few messages are delayed by up to `straggle`.
    const hasLongDelays = latency.kind === 'stragglers' && latency.straggle > this.parts.roundTripMax
    // Priorities and Byzantine members can both move leadership without an outage.
    const isLeaderStable = this.parts.settings.leaderPriorities === undefined && this.parts.liars.size === 0
    // How many of the healthy voters can fail without the loss of the quorum.
    const spare = members.length - quorum(membership.voters.length)
    const { commandsPerSync } = this.parts
    return storeService(world, members, { spare, isLeaderStable, hasLongDelays, commandsPerSync })
  }

  /** Submits a write at this member. If the write fails, the probe is forgotten, so that `settled` sends another. */
  private probe(id: NodeId): void {
    const { world } = this
    this.probes.set(id, 'pending')

    const client = `probe of ${id}`
    const operation: StoreOperation = { type: 'put', key: 'probe', value: id }
    // Submit the write in an event of its own at that member, which `world.act` runs.
    world.schedule.after(0, () =>
      world.act(id, () =>
        this.parts.submit(id, client, operation, (how) => {
          if (how === 'ok') this.probes.set(id, 'ok')
          else world.schedule.after(pace / 4, () => this.probes.delete(id))
        }),
      ),
    )
  }

  /** Describes a member's state, for the report of a liveness violation. */
  waitsFor(id: NodeId): string {
    const { member, halted } = this.world.node(id)
    if (member === undefined) return 'is not running'
    if (halted !== undefined) return `has halted (${halted.message})`

    const { term, leader, leading, decided, lastIndex, repairing, membership } = member.status
    const role = leading ? 'leads' : `follows ${leader ?? 'nobody'}`
    let text = `${role} in term ${term}, decided ${decided} of ${lastIndex}, applied ${member.applied}`

    if (this.parts.plan.errands.length > 0) text += `, of ${describeMembership(membership)}`
    text += this.parts.observed.get(id)?.asks ?? ''
    if (this.parts.extraClients?.hasLeases(id) === true) text += ', has leases'
    if (repairing) text += ', is being repaired'
    if (this.probes.get(id) !== 'ok') text += ', its write is unanswered'
    return text
  }
}

function rotated(ids: readonly NodeId[], first: number): NodeId[] {
  return [...ids.slice(first), ...ids.slice(0, first)]
}

function describeMembership(membership: Membership): string {
  const { voters, outgoing, learners } = membership
  const joint = isJoint(membership) ? ` and ${outgoing.join(' ')}` : ''
  const learnerList = learners.length === 0 ? '' : `, learners ${learners.join(' ')}`
  return `${voters.join(' ')}${joint}${learnerList}`
}
