import { isJoint, membersOf } from '../../../core/index.ts'
import { defaultMemberOptions } from '../../../member/index.ts'
import type { Membership, Milliseconds, NodeId } from '../../../core/index.ts'
import type { Service, World } from '../../../simulator/index.ts'
import { storeService } from '../store/store-service.ts'
import { pace } from '../store/store-workload.ts'
import type { StoreMember, StoreSettings } from '../tested-engine.ts'
import type { WatchesAndLocks } from '../watches-and-locks/watches-and-locks.ts'
import { CoreSelection, type MemberKnowledge } from './core-selection.ts'
import { Probes, type Submit } from './probes.ts'
import { longestBlocking } from './plan-timing.ts'

/**
 * What the check needs from its run. `MemberKnowledge` includes the Byzantine members (`liars`), and the run's `plan`,
 * whose `errands` are its admin operations, such as membership changes.
 */
interface Parts extends MemberKnowledge {
  readonly settings: StoreSettings
  /** The longest round trip with which the cluster must still make progress. */
  readonly roundTripMax: Milliseconds
  /** How many commands the engine can decide with one sync, or Infinity if there is no limit. */
  readonly commandsPerSync: number
  /** How many commands a member under repair must propose, one after another. */
  readonly commandsPerRepair: number
  /** The clients that use watches, leases and locks, if the run has them. */
  readonly extraClients: WatchesAndLocks | undefined
  /** Whether these members are in the state in which the manual says that even a quorum elects no leader. */
  isElectionBlocked(core: readonly NodeId[]): boolean
  readonly submit: Submit
}

/**
 * A generous estimate of a round trip: it is longer than the mean of the slowest network that a run can have. `pace` is
 * the run's time scale of 1,000 ms, so this is 50 ms.
 */
const roundTrip = pace / 20

/**
 * Checks that a simulated store makes progress again once a run's faults have ended. The simulator uses it as follows:
 *
 * 1. It asks `coreSelection` for a _core_: a minimal set of members that must make progress without the others.
 * 2. It polls `settled`, for a fixed time plus `catchUpTime`. That sends a "probe", which is one write, to each member
 *    of the core, and waits until all have succeeded.
 * 3. If the time runs out, it reports a violation, with the text of `waitsFor` about each member.
 */
export class StoreLiveness<Message, Durable> {
  readonly coreSelection: CoreSelection<Message, Durable>
  private readonly world: World<StoreMember<Message, Durable>>
  private readonly parts: Parts
  private readonly probes: Probes<StoreMember<Message, Durable>>

  constructor(world: World<StoreMember<Message, Durable>>, parts: Parts) {
    this.world = world
    this.parts = parts
    this.coreSelection = new CoreSelection(world, parts)
    this.probes = new Probes(world, parts.submit)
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
    const fetchTime = decisionsBehind * (roundTrip + world.bottlenecks.longestRoundTrip)

    // Each command of a repair takes four messages in a row: the request, and the three phases. The fixed time is enough
    // for that unless the members are far apart.
    const isRepairing = members.some(({ status }) => status.repairing)
    const repairTime = isRepairing ? this.parts.commandsPerRepair * 2 * world.bottlenecks.longestRoundTrip : 0

    return backlog + fetchTime + repairTime
  }

  /**
   * Whether the core has made progress: each of its members has had a write acknowledged, and all have applied the same
   * entries. Each call also sends the probes that are still needed.
   */
  settled(chosenCore: readonly NodeId[]): boolean {
    const core = this.obligedMembers(chosenCore)
    const members = core.map((id) => this.world.node(id).member)

    for (const id of core) this.probes.sendIfNeeded(id)
    const answered = core.filter((id) => this.probes.hasSucceeded(id))

    if (this.servesThroughOutsideLeader(core, answered)) return true
    // Such a core has to wait for a member outside it.
    if (core.length < this.world.nodes.size && this.parts.isElectionBlocked(core)) return true

    // Every member that has lost data must have restored it from its peers.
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

    // Since the core was chosen, some of its nodes may have been removed, or may have failed to join. So go by the
    // newest membership that has been decided.
    const { newest } = this.parts.decidedMembership
    const currentMembers = newest === undefined ? honest : membersOf(newest)

    // `demandedRepairs` lists the members that were restoring lost data when the core was chosen. Such a member may
    // find more damage, and halt. It is excused here, and the run checks separately that each halt has a cause.
    const hasHaltedInRepair = (id: NodeId): boolean =>
      this.coreSelection.demandedRepairs.includes(id) && this.world.node(id).halted !== undefined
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
    // A member `takesPart` if it can count toward a quorum: it is running, and has no unrepaired loss of data.
    const isHealthy = (id: NodeId): boolean =>
      world.isUp(id) && this.coreSelection.takesPart(id) && !this.parts.liars.has(id)
    const statuses = [...world.nodes.keys()].filter(isHealthy).flatMap((id) => world.node(id).member?.status ?? [])
    const [bestInformed] = statuses.toSorted((a, b) => b.decided - a.decided)
    if (bestInformed === undefined) return undefined

    // In Byzantine mode, an admin operation is a member's consent to a change, which may take effect at any later time.
    if (isByzantine && this.parts.plan.errands.length > 0) return undefined

    const { membership, decided, lastIndex } = bestInformed
    // An undecided entry may be a change, a joint membership is yet to end, and a joining member will become a voter.
    if (decided < lastIndex || isJoint(membership) || membership.joining.some(isHealthy)) return undefined

    const members = membership.voters.filter(isHealthy)
    const { latency } = this.parts.plan
    // On a network with `stragglers`, a few messages are delayed by up to `straggle`.
    const hasLongDelays = latency.kind === 'stragglers' && latency.straggle > this.parts.roundTripMax
    // Priorities, Byzantine members and a blocked leader can all move leadership without an outage.
    const { plan, settings, liars } = this.parts
    const { electionTimeout } = { ...defaultMemberOptions, ...settings.member }
    const mayBlockTooLong = longestBlocking(plan) >= electionTimeout
    const isLeaderStable = settings.leaderPriorities === undefined && liars.size === 0 && !mayBlockTooLong
    // How many of the healthy voters can fail without the loss of the quorum.
    const spare = members.length - quorum(membership.voters.length)
    const { commandsPerSync } = this.parts
    return storeService(world, members, { spare, isLeaderStable, hasLongDelays, commandsPerSync })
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
    // `asks` is a text about the engine's open requests.
    text += this.parts.observed.get(id)?.asks ?? ''
    if (this.parts.extraClients?.hasLeases(id) === true) text += ', has leases'
    if (repairing) text += ', is being repaired'
    if (!this.probes.hasSucceeded(id)) text += ', its write is unanswered'
    return text
  }
}

function describeMembership(membership: Membership): string {
  const { voters, outgoing, learners } = membership
  const joint = isJoint(membership) ? ` and ${outgoing.join(' ')}` : ''
  const learnerList = learners.length === 0 ? '' : `, learners ${learners.join(' ')}`
  return `${voters.join(' ')}${joint}${learnerList}`
}
