import type { Milliseconds, NodeId } from '../../../core/index.ts'
import { declareCheck, type Check, type Plan, type RunContext } from '../../../simulator/index.ts'
import { CalmDetector, type Sampled } from './calm-detector.ts'
import { transfersIn } from './plan-timing.ts'
import { checkNames } from './store-checks.ts'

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
 *
 * For example, with a probation of 10 election timeouts, any election is allowed in the first 12 calm timeouts. After
 * 22, a voter with the highest priority must lead.
 */
export class PlacementCheck<Simulated extends Sampled> {
  private readonly context: RunContext<Simulated>
  private readonly cluster: Cluster
  private readonly settlingCheck: Check
  /** The times at which an operator asks for a leadership transfer. */
  private readonly transferTimes: readonly Milliseconds[]
  private readonly calm: CalmDetector<Simulated>
  /** The last leader that an earlier sample saw. */
  private previousLeader: NodeId | undefined
  /** Whether the previous sample saw no leader. */
  private wasLeaderless = false
  /** For how many election timeouts the cluster has been calm. */
  private calmTimeouts = 0

  constructor(context: RunContext<Simulated>, plan: Plan, cluster: Cluster) {
    this.context = context
    this.cluster = cluster
    this.settlingCheck = declareCheck(context, checkNames.placement)
    this.calm = new CalmDetector(context.world, plan, cluster.electionTimeout)
    this.transferTimes = transfersIn(plan).map(({ at }) => at)
  }

  /**
   * How long the run must go on without faults: 2.5 × 12 = 30 election timeouts. The recovery takes 12 of them and a
   * first probation 10, which leaves 8 in which rule 2 applies.
   */
  get calmTime(): Milliseconds {
    return 2.5 * recoveryTimeouts * this.cluster.electionTimeout
  }

  /** Samples the cluster now, checks it if it has been calm for long enough, and schedules the next sample. */
  run(): void {
    const { world } = this.context
    const bestInformed = this.bestInformedMember()

    const isCalm = this.calm.sample(bestInformed)
    this.calmTimeouts = isCalm ? this.calmTimeouts + 1 / samplesPerTimeout : 0

    const leader = bestInformed?.status.leader
    if (leader !== undefined && this.calmTimeouts > recoveryTimeouts) {
      // Tell the simulator that this run has put the check to the test.
      this.settlingCheck.markInForce()
      this.checkMove(leader)
      this.checkHighestLeads(leader)
    }
    this.previousLeader = leader ?? this.previousLeader
    this.wasLeaderless = leader === undefined

    world.schedule.after(this.cluster.electionTimeout / samplesPerTimeout, () => this.run())
  }

  /** The running member with the highest term, and then the highest commit index, knows the voters and the leader. */
  private bestInformedMember(): Simulated | undefined {
    const { world } = this.context
    const machines = [...world.nodes.values()].filter(({ id }) => world.isUp(id))
    const members = machines.flatMap(({ member }) => member ?? [])
    return members.toSorted((a, b) => b.status.term - a.status.term || b.status.decided - a.status.decided)[0]
  }

  /** Checks rule 1: if leadership has moved since the previous sample, the new leader has a higher priority. */
  private checkMove(leader: NodeId): void {
    const previous = this.previousLeader ?? leader
    const hasMoved = previous !== leader
    if (!hasMoved && !this.wasLeaderless) return

    if (hasMoved && this.priorityOf(leader) <= this.priorityOf(previous))
      this.fail(`leadership moved from ${this.describe(previous)} to ${this.describe(leader)}`)

    // A new leader starts all probations again, even if it has led before. Rule 2 counts them from the end of the
    // recovery, so go back to there. If leadership moves after 25 calm timeouts, for example, the count continues from 12.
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
