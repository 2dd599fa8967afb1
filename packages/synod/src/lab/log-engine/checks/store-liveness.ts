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
  readonly decided: DecidedMembership
  /** Tracks the members whose disk was replaced by an older copy. */
  readonly reverts: Reverts
  readonly observed: ReadonlyMap<NodeId, Pick<ObservedEngine<never, never, never>, 'known' | 'asks'>>
  /** The clients that use watches, leases and locks, if the run has them. */
  readonly extraClients: WatchesAndLocks | undefined
  submit(id: NodeId, client: string, operation: StoreOperation, answer: (how: Answer) => void): void
}

/** A round trip that is longer than the mean of the slowest network that a seed draws. */
const roundTrip = pace / 20

/**
 * The liveness check of a simulated store. When a run's faults have ended, the simulator asks (through `StoreRun`) for
 * a "core": a minimal set of members that must be able to make progress alone. It then polls `settled` until they have.
 * Progress is shown by a "probe", which is one write at each member of the core.
 */
export class StoreLiveness<Message, Durable> {
  /** The members of the last core that were under repair, and so must finish their repair. */
  demandedRepairs: readonly NodeId[] = []
  private readonly world: World<StoreMember<Message, Durable>>
  private readonly parts: Parts
  private readonly probes = new Map<NodeId, 'pending' | 'ok'>()

  constructor(world: World<StoreMember<Message, Durable>>, parts: Parts) {
    this.world = world
    this.parts = parts
  }

  /**
   * Chooses a quorum of the decided membership, and of every membership that may still take effect. Members under
   * repair are added to it, because a quorum of the others must be enough to repair them. Returns undefined if the
   * candidates include no such quorum.
   */
  core(candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const healthy = candidates.filter((id) => this.takesPart(id))
    if (this.parts.faultModel.isByzantine) return this.honestCore(healthy, candidates)

    const { plan, decided } = this.parts
    const hasAdminOperations = plan.errands.length > 0
    const voterSets = hasAdminOperations ? decided.pendingVoterSets(this.liveMemberships()) : [plan.nodes]

    // Use a minimal core, whose nodes depend on the seed.
    const first = healthy.length === 0 ? 0 : plan.seed % healthy.length
    const quorum = quorumOfAll(rotated(healthy, first), voterSets)
    if (quorum === undefined) return undefined

    const damaged = this.underRepair(candidates).filter((id) => !this.isIgnoredLearner(id))
    this.demandedRepairs = damaged
    return [...quorum, ...damaged].toSorted()
  }

  /** A leader ignores a learner until it has published its disk, which it cannot do early in a repair. */
  private isIgnoredLearner(id: NodeId): boolean {
    const { newest } = this.parts.decided
    return newest !== undefined && newest.learners.includes(id) && readContact(newest.contacts[id]).disk === undefined
  }

  /** Returns the candidates that are under repair, except those that may halt at a bad block (see `takesPart`). */
  private underRepair(candidates: readonly NodeId[]): NodeId[] {
    return candidates.filter((id) => {
      const { member, disk } = this.world.node(id)
      // An initial member starts its engine, and with it the repair, only after all the others have accepted its disk.
      if (member?.phase === 'joining') return false

      return member?.status.repairing === true && !disk.hasMissedBlock
    })
  }

  /**
   * Chooses the core in Byzantine mode. The Byzantine members are part of it, so that they stay connected. A quorum of
   * honest ones must make progress, and repair damaged members, despite them.
   */
  private honestCore(healthy: readonly NodeId[], candidates: readonly NodeId[]): readonly NodeId[] | undefined {
    const honest = healthy.filter((id) => !this.parts.liars.has(id))
    const faulty = healthy.filter((id) => this.parts.liars.has(id))
    const size = this.parts.faultModel.quorum(this.parts.plan.nodes.length)

    // With more faulty members than the protocol tolerates, the run shows whether they can stop the others.
    if (this.parts.plan.nodes.length - this.parts.liars.size < size) return healthy
    if (honest.length < size) return undefined

    const first = this.parts.plan.seed % honest.length
    const damaged = this.underRepair(candidates)
    this.demandedRepairs = damaged
    const quorum = rotated(honest, first).slice(0, size)
    return [...quorum, ...faulty, ...damaged].toSorted()
  }

  /**
   * Returns the extra time that the core needs to catch up.
   *
   * No fixed time is enough for every log. A member must apply its backlog. In Byzantine mode it also verifies each
   * piece of the log before requesting the next, and a piece can be a single decision per round trip.
   */
  catchUpTime(core: readonly NodeId[]): Milliseconds {
    const { world } = this
    const honest = core.filter((id) => !this.parts.liars.has(id))
    const members = honest.flatMap((id) => world.node(id).member ?? [])

    const last = Math.max(0, ...members.map(({ status }) => status.lastIndex))
    const applyTimes = members.map(
      ({ applied, options }) => (last - applied) * world.bottlenecks.applyTime(options.self),
    )
    // Double the time, because some entries take several steps to apply.
    const backlog = 2 * Math.max(0, ...applyTimes)

    if (!this.parts.faultModel.isByzantine) return backlog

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
    if (this.parts.reverts.isUnnoticed(id) || member?.state.lifecycle.type === 'reverted') return false
    return member?.phase === 'running' && !member.status.repairing && !disk.hasMissedBlock
  }

  /**
   * Whether a node is excused for not taking part. It is if it is Byzantine, if its disk was damaged or replaced, if it
   * was removed, or if it is an initial member that has not yet met all the others.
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
   * Whether every core node has had a write acknowledged, and all have applied the same entries. There is one
   * exception: a quorum may follow a leader outside the core that some core nodes cannot reach. The core cannot depose
   * that leader (Ongaro §9.6), so one acknowledged write is then enough.
   */
  settled(chosenCore: readonly NodeId[]): boolean {
    const honest = chosenCore.filter((id) => !this.parts.liars.has(id))

    // Since the core was chosen, some of its nodes may have been removed, or may have failed to join.
    const { newest } = this.parts.decided
    const currentMembers = newest === undefined ? honest : membersOf(newest)

    // A member under repair may also find more damage, and halt. `StoreRun.mayHalt` has checked that it had a cause.
    const hasHaltedInRepair = (id: NodeId): boolean =>
      this.demandedRepairs.includes(id) && this.world.node(id).halted !== undefined
    const core = honest.filter((id) => currentMembers.includes(id) && !hasHaltedInRepair(id))
    const members = core.map((id) => this.world.node(id).member)

    for (const id of core) if (!this.probes.has(id)) this.probe(id)
    const answered = core.filter((id) => this.probes.get(id) === 'ok')
    const followingOutsider = answered.filter((id) => {
      const leader = this.world.node(id).member?.status.leader
      return leader !== undefined && !core.includes(leader)
    })

    // This is the exception above. It does not apply to PBFT, whose core replaces a leader outside it.
    if (followingOutsider.length > 0 && !this.parts.faultModel.isByzantine) return true

    if (members.some((member) => member?.status.repairing === true)) return false
    // Every lease must have expired by the end.
    if (core.some((id) => this.parts.extraClients?.hasLeases(id) === true)) return false

    const appliedIndexes = new Set(members.map((member) => member?.applied))
    return answered.length === core.length && appliedIndexes.size === 1
  }

  /**
   * Returns the healthy voters as a service, on which the simulator measures outages. Returns undefined while the
   * membership may still change.
   */
  service(): Service | undefined {
    const { world } = this
    const { isByzantine, quorum } = this.parts.faultModel
    const isHealthy = (id: NodeId): boolean => world.isUp(id) && this.takesPart(id) && !this.parts.liars.has(id)
    const statuses = [...world.nodes.keys()].filter(isHealthy).flatMap((id) => world.node(id).member?.status ?? [])
    const [newest] = statuses.toSorted((a, b) => b.decided - a.decided)

    // In Byzantine mode, an admin operation is a member's consent to a change, which may take effect at any later time.
    if (newest === undefined || (isByzantine && this.parts.plan.errands.length > 0)) return undefined

    const { membership, decided, lastIndex } = newest
    // An undecided entry may be a change, a joint membership is yet to end, and a joining member will become a voter.
    if (decided < lastIndex || isJoint(membership) || membership.joining.some(isHealthy)) return undefined

    const members = membership.voters.filter(isHealthy)
    const { latency } = this.parts.plan
    const hasLongDelays = latency.kind === 'stragglers' && latency.straggle > this.parts.roundTripMax
    const isLeaderStable = this.parts.settings.leaderPriorities === undefined && this.parts.liars.size === 0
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
