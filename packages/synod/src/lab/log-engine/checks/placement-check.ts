import { isJoint, type Index, type Milliseconds, type NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'
import { declareCheck, roundTripWithProgress } from '../../../simulator/index.ts'
import type { Check, Plan, RunContext, SimulatedNode } from '../../../simulator/index.ts'
import { clockJumpsAndResetsIn, longestDraw, transfersIn, type Period } from './plan-timing.ts'
import { checkNames } from './store-checks.ts'
import { hasFault } from './has-fault.ts'

/** What the check reads of a member. */
type Checked = SimulatedNode & Pick<Member<unknown, unknown, unknown>, 'status' | 'applied' | 'health' | 'leadership'>

interface Cluster {
  readonly electionTimeout: Milliseconds
  /** Each member's leader priority. A member that is not listed has 0. */
  readonly priorities: Readonly<Record<NodeId, number>>
}

const samplesPerTimeout = 2
/** The effects of a fault end within this many election timeouts. */
const recoveryTimeouts = 12
/** A leader that an operator chose by a transfer may stay for this many election timeouts, whatever its priority. */
const operatorsChoiceTimeouts = 300

/**
 * Members can have leader priorities. A leader hands over to a voter with a higher priority, once that voter has been
 * healthy for some time: its "probation". This class checks in a simulated run that leadership settles where it should.
 *
 * It samples the cluster twice per election timeout. The cluster is "calm" while no voter has a fault or a backlog.
 * Once it has been calm for `recoveryTimeouts`, two rules apply:
 *
 * 1. Leadership moves only to a higher priority.
 * 2. Leadership reaches the highest priority by the end of that voter's probation.
 */
export class PlacementCheck<Simulated extends Checked> {
  private readonly context: RunContext<Simulated>
  private readonly cluster: Cluster
  private readonly settlingCheck: Check
  /** The times at which an operator asks for a leadership transfer. */
  private readonly transferTimes: readonly Milliseconds[]
  /**
   * The periods with connection resets, clock jumps or leadership transfers. These can cause an election, but they
   * leave no trace in a machine's state, so they are taken from the run's plan.
   */
  private readonly disturbances: readonly Period[]
  /** The longest time that a message and a disk sync take together, without faults or bottlenecks. */
  private readonly normalDelayMax: Milliseconds
  /** The last leader that an earlier sample saw. */
  private previousLeader: NodeId | undefined
  /** The commit index at the previous sample. */
  private previousCommitIndex: Index = 0
  /** The voters at the previous sample, from `describeVoters`. */
  private previousVoters = ''
  /** For how many election timeouts the cluster has been calm. */
  private calmTimeouts = 0

  constructor(context: RunContext<Simulated>, plan: Plan, cluster: Cluster) {
    this.context = context
    this.cluster = cluster
    this.settlingCheck = declareCheck(context, checkNames.placement)
    this.normalDelayMax = longestDraw(plan.latency) + longestDraw(plan.syncTime)

    const transfers = transfersIn(plan)
    this.transferTimes = transfers.map(({ at }) => at)
    this.disturbances = [...clockJumpsAndResetsIn(plan), ...transfers]
  }

  /**
   * How long the run must go on without faults. 30 election timeouts are enough for the recovery and for a first
   * probation, which takes 10.
   */
  get calmTime(): Milliseconds {
    return 2.5 * recoveryTimeouts * this.cluster.electionTimeout
  }

  /** Samples the cluster now, checks it if it has been calm for long enough, and schedules the next sample. */
  run(): void {
    const { world } = this.context
    const newest = this.bestInformedMember()

    // A change of the voters, or a restart of one, ends the calm.
    const voters = newest === undefined ? '' : this.describeVoters(newest)
    const isCalm = newest !== undefined && voters === this.previousVoters && this.isCalm(newest)
    this.calmTimeouts = isCalm ? this.calmTimeouts + 1 / samplesPerTimeout : 0
    this.previousVoters = voters
    this.previousCommitIndex = newest?.status.decided ?? 0

    const leader = newest?.status.leader
    if (leader !== undefined && this.calmTimeouts > recoveryTimeouts) {
      this.settlingCheck.markInForce()
      this.checkMove(leader)
      this.checkHighestLeads(leader)
    }
    this.previousLeader = leader ?? this.previousLeader

    world.schedule.after(this.cluster.electionTimeout / samplesPerTimeout, () => this.run())
  }

  /** The running member with the highest term, and then the highest commit index, knows the voters and the leader. */
  private bestInformedMember(): Simulated | undefined {
    const { world } = this.context
    const machines = [...world.nodes.values()].filter(({ id }) => world.isUp(id))
    const members = machines.flatMap(({ member }) => member ?? [])
    return members.toSorted((a, b) => b.status.term - a.status.term || b.status.decided - a.status.decided)[0]
  }

  /** Lists a member's voters as text, each with its `life`: a counter that a restart changes. */
  private describeVoters({ status }: Simulated): string {
    return status.membership.voters.map((id) => `${id} ${this.context.world.node(id).life}`).join()
  }

  /** Whether all voters of this member's membership are healthy, caught up and fast enough to avoid elections. */
  private isCalm({ status: { membership } }: Simulated): boolean {
    const { world } = this.context
    const { electionTimeout } = this.cluster
    // In a joint membership, the voters are still changing.
    if (isJoint(membership)) return false

    const isDisturbed = this.disturbances.some(
      ({ at, for: duration }) => at <= world.now && world.now < at + duration + electionTimeout,
    )
    if (isDisturbed) return false
    // `bottlenecks` are the run's permanently slow links, disks and stores. A slow link alone can cause elections.
    if (world.bottlenecks.longestRoundTrip > roundTripWithProgress(electionTimeout)) return false

    return membership.voters.every((id) => {
      const { member } = world.node(id)
      // Only current faults count: a member whose disk was damaged earlier is calm once it is healthy again.
      if (member === undefined || hasFault(world, id, membership.voters)) return false

      // A slow voter can cause elections too. Applying an entry may take several steps, so that time counts four times.
      const delay = this.normalDelayMax + world.bottlenecks.syncTime(id) + 4 * world.bottlenecks.applyTime(id)
      if (delay > electionTimeout / 3) return false

      const isWillingToLead = member.health.condition === 'healthy' && !member.leadership.candidacy.declines
      return isWillingToLead && member.applied >= this.previousCommitIndex
    })
  }

  /** Checks rule 1: if leadership has moved since the previous sample, the new leader has a higher priority. */
  private checkMove(leader: NodeId): void {
    const previous = this.previousLeader ?? leader
    if (previous === leader) return

    if (this.priorityOf(leader) <= this.priorityOf(previous))
      this.fail(`leadership moved from ${this.describe(previous)} to ${this.describe(leader)}`)

    // Rule 2 takes the calm time beyond `recoveryTimeouts` as the probation that has been served. A new leader starts
    // all probations again, so that part of the calm time is forgotten.
    this.calmTimeouts = recoveryTimeouts
  }

  /** Checks rule 2: no voter with the highest priority is still waiting after the end of its probation. */
  private checkHighestLeads(leader: NodeId): void {
    const { member } = this.context.world.node(leader)
    if (member === undefined) return

    const { voters } = member.status.membership
    const highest = Math.max(...voters.map((id) => this.priorityOf(id)))
    if (this.priorityOf(leader) >= highest || this.isOperatorsChoice) return

    // The leader keeps the length of each voter's probation, in election timeouts.
    const isProbationOver = (id: NodeId): boolean =>
      this.calmTimeouts > recoveryTimeouts + member.health.candidates.of(id).probation
    const overdue = voters.find((id) => this.priorityOf(id) === highest && isProbationOver(id))
    if (overdue !== undefined) this.fail(`${this.describe(leader)} still leads instead of ${this.describe(overdue)}`)
  }

  /** Whether an operator has transferred leadership so recently that the leader may stay, whatever its priority. */
  private get isOperatorsChoice(): boolean {
    const { now } = this.context.world
    const hold = (operatorsChoiceTimeouts + recoveryTimeouts) * this.cluster.electionTimeout
    return this.transferTimes.some((at) => at <= now && now < at + hold)
  }

  private priorityOf(id: NodeId): number {
    return this.cluster.priorities[id] ?? 0
  }

  private describe(id: NodeId): string {
    return `${id} (priority ${this.priorityOf(id)})`
  }

  private fail(what: string): void {
    this.settlingCheck.fail(`after ${this.calmTimeouts} election timeouts without faults, ${what}`)
  }
}
