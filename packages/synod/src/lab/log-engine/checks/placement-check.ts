import { isJoint, type Index, type Milliseconds, type NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'
import { declareCheck, roundTripWithProgress } from '../../../simulator/index.ts'
import type { Check, Duration, Plan, RunContext, SimulatedNode } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'
import { hasFault } from './tolerance-check.ts'

/** What the check reads of a member. */
type Checked = SimulatedNode & Pick<Member<unknown, unknown, unknown>, 'status' | 'applied' | 'health' | 'leadership'>

interface Cluster {
  readonly electionTimeout: Milliseconds
  readonly priorities: Readonly<Record<NodeId, number>>
}

const checksPerTimeout = 2
/** Durations, in election timeouts. */
const timeouts = {
  /** The effects of a fault end within this time. */
  recovery: 12,
  /** A leader that an operator chose by a transfer may stay for this long, whatever its priority. */
  choice: 300,
}

/** Returns a time that a draw from this distribution practically never exceeds. */
function longest(duration: Duration): Milliseconds {
  if (duration.kind === 'exponential') return duration.min + 10 * duration.mean
  return duration.max + (duration.kind === 'stragglers' ? duration.straggle : 0)
}

/**
 * Checks that leadership settles, in simulated runs with leader priorities. `StoreRun` starts it, and it then samples
 * the cluster twice per election timeout.
 *
 * The cluster is "calm" while no voter has a fault or a backlog. Once it has been calm for `timeouts.recovery`,
 * leadership may move only to a higher priority. It must reach the highest once that voter's probation is over, which
 * is the time for which a voter must be healthy before the leader hands over to it.
 */
export class PlacementCheck<Simulated extends Checked> {
  private readonly stage: RunContext<Simulated>
  private readonly cluster: Cluster
  private readonly settles: Check
  /** The times at which an operator asks for a leadership transfer. */
  private readonly transfers: readonly Milliseconds[]
  /**
   * The periods with connection resets, clock jumps or leadership transfers. These can cause an election, but
   * `hasFault` cannot see them. Each begins `at` a time, and lasts `for` a duration.
   */
  private readonly transients: readonly { readonly at: Milliseconds; readonly for: Milliseconds }[]
  /** The longest delay of a message and a sync, without faults or bottlenecks. */
  private readonly jitter: Milliseconds
  /** The leader and the commit index at the previous sample. */
  private leader: NodeId | undefined
  private committed: Index = 0
  /** The voters with their incarnations (`life`) at the previous sample, as text. A restart thus changes it. */
  private voters = ''
  /** For how many election timeouts the cluster has been calm. */
  private calmTimeouts = 0

  constructor(stage: RunContext<Simulated>, plan: Plan, cluster: Cluster) {
    this.stage = stage
    this.cluster = cluster
    this.settles = declareCheck(stage, checkNames.placement)
    this.jitter = longest(plan.latency) + longest(plan.syncTime)

    // A transfer is either an admin operation (`errands`), or a step of a fault that is aimed at a moment (`strikes`).
    const requestedTransfers = plan.errands.filter(({ type }) => type === 'transfer').map(({ at }) => ({ at, for: 0 }))
    const strikesWithTransfer = (plan.strikes ?? []).filter(({ steps }) =>
      steps.some(({ type }) => type === 'transfer'),
    )
    this.transfers = [...requestedTransfers, ...strikesWithTransfer].map(({ at }) => at)

    const transientFaults = plan.faults.flatMap((fault) => {
      if (fault.type === 'jump') return { at: fault.at, for: 0 }
      return fault.type === 'flapping' ? fault : []
    })
    this.transients = [...transientFaults, ...requestedTransfers, ...strikesWithTransfer]
  }

  /** How long the run must go on without faults: enough for the recovery and a first probation. */
  get calmTime(): Milliseconds {
    return 2.5 * timeouts.recovery * this.cluster.electionTimeout
  }

  /** Samples the cluster now, checks it if it has been calm for long enough, and schedules the next sample. */
  run(): void {
    const { world } = this.stage
    const running = [...world.nodes.values()].flatMap(({ id, member }) => (world.isUp(id) ? (member ?? []) : []))
    // The member with the highest term, and then the highest commit index, knows the current voters and leader.
    const [newest] = running.toSorted((a, b) => b.status.term - a.status.term || b.status.decided - a.status.decided)

    const voters = newest?.status.membership.voters.map((id) => `${id} ${world.node(id).life}`).join() ?? ''
    const isCalm = newest !== undefined && voters === this.voters && this.isCalm(newest)
    this.calmTimeouts = isCalm ? this.calmTimeouts + 1 / checksPerTimeout : 0
    this.voters = voters
    this.committed = newest?.status.decided ?? 0

    const leader = newest?.status.leader
    if (leader !== undefined && this.calmTimeouts > timeouts.recovery) this.check(leader)
    this.leader = leader ?? this.leader

    world.schedule.after(this.cluster.electionTimeout / checksPerTimeout, () => this.run())
  }

  /** Whether all voters of this member's membership are healthy, caught up and fast enough to avoid elections. */
  private isCalm({ status: { membership } }: Simulated): boolean {
    const { world } = this.stage
    const { electionTimeout } = this.cluster
    if (isJoint(membership)) return false

    const isDisturbed = this.transients.some(
      ({ at, for: duration }) => at <= world.now && world.now < at + duration + electionTimeout,
    )
    if (isDisturbed) return false
    if (world.bottlenecks.longestRoundTrip > roundTripWithProgress(electionTimeout)) return false

    return membership.voters.every((id) => {
      const { member } = world.node(id)
      // Only current faults count: a member whose disk was damaged earlier is calm once it is healthy again.
      if (member === undefined || hasFault(world, id, membership.voters)) return false

      // Long delays cause ordinary elections. An entry may take several steps to apply.
      const delay = this.jitter + world.bottlenecks.syncTime(id) + 4 * world.bottlenecks.applyTime(id)
      if (delay > electionTimeout / 3) return false

      const isWillingToLead = member.health.condition === 'healthy' && !member.leadership.candidacy.declines
      return isWillingToLead && member.applied >= this.committed
    })
  }

  /** After a transfer, a member with a lower priority may keep leading for a long time. */
  private get isOperatorsChoice(): boolean {
    const { now } = this.stage.world
    const hold = (timeouts.choice + timeouts.recovery) * this.cluster.electionTimeout
    return this.transfers.some((at) => at <= now && now < at + hold)
  }

  /** Fails if leadership has moved without a gain in priority, or has not reached the highest priority in time. */
  private check(leader: NodeId): void {
    this.settles.markInForce()

    const priorityOf = (id: NodeId): number => this.cluster.priorities[id] ?? 0
    const describe = (id: NodeId): string => `${id} (priority ${priorityOf(id)})`
    const fail = (what: string): void =>
      this.settles.fail(`after ${this.calmTimeouts} election timeouts without faults, ${what}`)

    const previous = this.leader ?? leader
    if (previous !== leader) {
      if (priorityOf(leader) <= priorityOf(previous))
        fail(`leadership moved from ${describe(previous)} to ${describe(leader)}`)
      // The new leader starts the probation of the others again.
      this.calmTimeouts = timeouts.recovery
    }

    const { member } = this.stage.world.node(leader)
    const voters = member?.status.membership.voters ?? []
    const highest = Math.max(...voters.map(priorityOf))
    if (member === undefined || priorityOf(leader) >= highest || this.isOperatorsChoice) return

    const overdue = voters.find(
      (id) =>
        priorityOf(id) === highest && this.calmTimeouts > timeouts.recovery + member.health.candidates.of(id).probation,
    )
    if (overdue !== undefined) fail(`${describe(leader)} still leads instead of ${describe(overdue)}`)
  }
}
