import { isJoint, type Index, type Milliseconds, type NodeId } from '../../../core/index.ts'
import type { Member } from '../../../member/index.ts'
import { declareCheck, roundTripWithProgress } from '../../../simulator/index.ts'
import type { Check, Duration, Plan, RunContext, SimulatedNode } from '../../../simulator/index.ts'
import { checkNames } from './store-checks.ts'
import { hasFault } from './tolerance-check.ts'

type Checked = SimulatedNode & Pick<Member<unknown, unknown, unknown>, 'status' | 'applied' | 'health' | 'leadership'>

interface Cluster {
  readonly electionTimeout: Milliseconds
  readonly priorities: Readonly<Record<NodeId, number>>
}

const checksPerTimeout = 2
/** The election timeouts within which the effects of a fault end, and for which an operator's choice lasts. */
const timeouts = { recovery: 12, choice: 300 }

/** A time that draws practically never exceed. */
function longest(duration: Duration): Milliseconds {
  if (duration.kind === 'exponential') return duration.min + 10 * duration.mean
  return duration.max + (duration.kind === 'stragglers' ? duration.straggle : 0)
}

/**
 * Checks that leadership settles. While no voter has a fault or a backlog, it may move only to a higher priority, and
 * must reach the highest once that voter's probation is over.
 */
export class PlacementCheck<Simulated extends Checked> {
  private readonly stage: RunContext<Simulated>
  private readonly cluster: Cluster
  private readonly settles: Check
  private readonly transfers: readonly Milliseconds[]
  /** Connection resets, clock jumps and transfers can cause an election, but `hasFault` cannot see them. */
  private readonly transients: readonly { readonly at: Milliseconds; readonly for: Milliseconds }[]
  /** The longest delay of a message and a sync, without faults or bottlenecks. */
  private readonly jitter: Milliseconds
  private leader: NodeId | undefined
  private committed: Index = 0
  /** The voters with their incarnations, and for how many election timeouts they have been undisturbed. */
  private voters = ''
  private calm = 0

  constructor(stage: RunContext<Simulated>, plan: Plan, cluster: Cluster) {
    this.stage = stage
    this.cluster = cluster
    this.settles = declareCheck(stage, checkNames.placement)
    this.jitter = longest(plan.latency) + longest(plan.syncTime)
    const requested = plan.errands.filter(({ type }) => type === 'transfer').map(({ at }) => ({ at, for: 0 }))
    const struck = (plan.strikes ?? []).filter(({ steps }) => steps.some(({ type }) => type === 'transfer'))
    this.transfers = [...requested, ...struck].map(({ at }) => at)
    const faults = plan.faults.flatMap((fault) => {
      if (fault.type === 'jump') return { at: fault.at, for: 0 }
      return fault.type === 'flapping' ? fault : []
    })
    this.transients = [...faults, ...requested, ...struck]
  }

  /** Enough for the recovery and a first probation. */
  get calmTime(): Milliseconds {
    return 2.5 * timeouts.recovery * this.cluster.electionTimeout
  }

  /** Checks now, and then periodically. */
  run(): void {
    const { world } = this.stage
    const running = [...world.nodes.values()].flatMap(({ id, member }) => (world.isUp(id) ? (member ?? []) : []))
    const [newest] = running.toSorted((a, b) => b.status.term - a.status.term || b.status.decided - a.status.decided)
    const voters = newest?.status.membership.voters.map((id) => `${id} ${world.node(id).life}`).join() ?? ''
    const isCalm = newest !== undefined && voters === this.voters && this.isCalm(newest)
    this.calm = isCalm ? this.calm + 1 / checksPerTimeout : 0
    this.voters = voters
    this.committed = newest?.status.decided ?? 0
    const leader = newest?.status.leader
    if (leader !== undefined && this.calm > timeouts.recovery) this.check(leader)
    this.leader = leader ?? this.leader
    world.schedule.after(this.cluster.electionTimeout / checksPerTimeout, () => this.run())
  }

  private isCalm({ status: { membership } }: Simulated): boolean {
    const { world } = this.stage
    const { electionTimeout } = this.cluster
    if (isJoint(membership)) return false
    if (this.transients.some((one) => one.at <= world.now && world.now < one.at + one.for + electionTimeout))
      return false
    if (world.bottlenecks.longestRoundTrip > roundTripWithProgress(electionTimeout)) return false
    return membership.voters.every((id) => {
      const { member } = world.node(id)
      // Earlier damage to its disk does not matter once it is repaired and healthy again.
      if (member === undefined || hasFault(world, id, membership.voters)) return false
      // Such delays cause ordinary elections. An entry may take several steps to apply.
      const delay = this.jitter + world.bottlenecks.syncTime(id) + 4 * world.bottlenecks.applyTime(id)
      if (delay > electionTimeout / 3) return false
      const isWilling = member.health.condition === 'healthy' && !member.leadership.candidacy.declines
      return isWilling && member.applied >= this.committed
    })
  }

  /** After a transfer, a member with a lower priority may keep leading for a long time. */
  private get isOperatorsChoice(): boolean {
    const { now } = this.stage.world
    const hold = (timeouts.choice + timeouts.recovery) * this.cluster.electionTimeout
    return this.transfers.some((at) => at <= now && now < at + hold)
  }

  private check(leader: NodeId): void {
    this.settles.inForce()
    const priorityOf = (id: NodeId): number => this.cluster.priorities[id] ?? 0
    const describe = (id: NodeId): string => `${id} (priority ${priorityOf(id)})`
    const fail = (what: string): void =>
      this.settles.fail(`after ${this.calm} election timeouts without faults, ${what}`)
    const previous = this.leader ?? leader
    if (previous !== leader) {
      if (priorityOf(leader) <= priorityOf(previous))
        fail(`leadership moved from ${describe(previous)} to ${describe(leader)}`)
      this.calm = timeouts.recovery
    }
    const { member } = this.stage.world.node(leader)
    const voters = member?.status.membership.voters ?? []
    const highest = Math.max(...voters.map(priorityOf))
    if (member === undefined || priorityOf(leader) >= highest || this.isOperatorsChoice) return
    const overdue = voters.find(
      (id) => priorityOf(id) === highest && this.calm > timeouts.recovery + member.health.candidates.of(id).probation,
    )
    if (overdue !== undefined) fail(`${describe(leader)} still leads instead of ${describe(overdue)}`)
  }
}
