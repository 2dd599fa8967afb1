import type { Milliseconds, NodeId } from '../../core/index.ts'
import { declareCheck, type Check, type CheckContext } from '../check.ts'
import { HealthExpectations } from './health-expectations.ts'
import { assignFaults, injectLastingFault } from './outage-faults.ts'
import { shuffled, type Duration } from '../plan/draws.ts'
import type { LastingFault } from '../plan/faults.ts'
import { lastingFaultText } from '../plan/plan-text.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { Service } from './service.ts'
import type { SubjectRun } from '../subject-run.ts'
import type { World } from '../world.ts'

type OutageChecks = Readonly<Record<'progress' | 'health' | 'recovery', Check>>

/**
 * Declares the three checks of `runOutage`, which is a final phase of some simulated runs. A check's `markInForce`
 * records that the run got far enough for the check to fail if there were a bug.
 */
export function declareOutageChecks(context: CheckContext): OutageChecks {
  return {
    progress: declareCheck(context, 'a healthy majority makes progress'),
    health: declareCheck(context, 'health is reported truly'),
    recovery: declareCheck(context, 'members recover'),
  }
}

/** What the outage needs from its run. */
export interface OutageContext<Simulated extends SimulatedNode> {
  readonly world: World<Simulated>
  /**
   * The system under test. `service` is the cluster as its clients see it, `catchUpTime` the extra time that lagging
   * members may need, and `waitsFor` describes a member's state for an error message.
   */
  readonly subjectRun: Pick<SubjectRun<Simulated, unknown>, 'service' | 'catchUpTime' | 'waitsFor' | 'roundTripMax'>
  /** The plan's usual message delay. */
  readonly latency: Duration
  /** One fault for each member of the minority. */
  readonly faults: readonly LastingFault[]
  /** The time scale, which is close to the election timeout. */
  readonly pace: Milliseconds
  /** How long the run allows a cluster without faults to make progress. The outage's time limits derive from it. */
  readonly patience: Milliseconds
  /** Runs the world for `duration`, or until `done` returns true after an event. Returns whether `done` ended it. */
  advance(duration: Milliseconds, done: () => boolean): boolean
  readonly checks: OutageChecks
}

/**
 * Checks a healthy cluster in which a minority, which may include the leader, develops faults that do not go away. The
 * processes stay alive, and clients keep writing at the other members. Three things must hold:
 *
 * - The healthy majority keeps acknowledging writes.
 * - Exactly the members that cannot serve report a problem. There is one exception: if long message delays or a partial
 *   partition can cut a healthy member off from the leader, it may report a problem, except while its own writes
 *   succeed promptly.
 * - After the faults are removed, every member recovers without a restart.
 *
 * The steps, with their times as multiples of `patience`:
 *
 *     1/4          Members that were cut off or down reconnect.
 *     up to 1/2    The cluster gets a leader, and all members catch up. Then the faults begin.
 *     1/2, 1/2     Phases 1 and 2: only the writes are checked. This leaves time for the failover, and for a member
 *                  with a full disk to use up the space that its journal has reserved.
 *     1/2          Phase 3: the health reports are checked too. Then the faults are removed.
 *     up to 1      All members recover. They also get the system's `catchUpTime`.
 *
 * Returns the minority. It is empty if earlier faults have left the cluster without a member to spare.
 */
export function runOutage<Simulated extends SimulatedNode>(context: OutageContext<Simulated>): readonly NodeId[] {
  const { patience } = context
  context.advance(patience / 4, () => false)

  // `spare` is the number of members that may fail while the others still form a quorum.
  const service = awaitStableCluster(context)
  if (service === undefined || service.spare < 1) return []
  return new Outage(context, service).run()
}

/**
 * Waits for a leader, and until all members have applied the same entries. Returns the cluster as its clients see it,
 * or undefined if the time runs out.
 */
function awaitStableCluster<Simulated extends SimulatedNode>(context: OutageContext<Simulated>): Service | undefined {
  let service: Service | undefined
  const isReady = (): boolean => {
    service = context.subjectRun.service?.()
    if (service?.leader === undefined) return false
    // If no member may fail, the outage will be skipped, so there is no need to wait any longer.
    if (service.spare < 1) return true

    const appliedIndexes = new Set(service.members.map((id) => service?.applied(id)))
    return appliedIndexes.size === 1
  }

  const becameReady = context.advance(context.patience / 2, isReady)
  return becameReady ? service : undefined
}

/** One outage: it injects the faults, checks the cluster while they last, removes them, and checks the recovery. */
class Outage<Simulated extends SimulatedNode> {
  private readonly context: OutageContext<Simulated>
  /** The cluster, as its clients see it. */
  private readonly service: Service
  /** The minority, each member with its fault. */
  private readonly faulty: ReadonlyMap<NodeId, LastingFault>
  private readonly healthy: readonly NodeId[]
  /**
   * Whether a faulty member reaches just one healthy member. The healthy members may then follow a leader that only one
   * of them can reach (Ongaro §9.6), and only that one serves.
   */
  private readonly isPartialPartition: boolean
  /** When each healthy member last acknowledged a write. */
  private readonly acknowledgedAt = new Map<NodeId, Milliseconds>()
  /** Decides when a healthy member must have a leader, so that it has no excuse for reporting a problem. */
  private readonly expectations: HealthExpectations
  /** Whether healthy members must report no problem now: the failover is over, and the faults are still in place. */
  private isHealthRequired = false
  /** The loop `keepWriting` runs until the third phase is over. */
  private isWriting = true
  /** The loop `keepPollingHealth` runs until the recovery is over too. */
  private isPollingHealth = true

  constructor(context: OutageContext<Simulated>, service: Service) {
    this.context = context
    this.service = service
    const { members, leader, spare } = service

    // Each fault is meant for the leader or for a follower. It goes to the first such member that has no fault yet, or
    // to another member if there is none.
    const shuffledMembers = shuffled(context.world.draws.for('the minority'), members)
    this.faulty = assignFaults(context.faults.slice(0, spare), shuffledMembers, leader)
    this.healthy = shuffledMembers.filter((id) => !this.faulty.has(id))
    this.isPartialPartition = [...this.faulty.values()].some(({ type }) => type === 'partial')
    this.expectations = new HealthExpectations({
      latency: context.latency,
      roundTripMax: context.subjectRun.roundTripMax ?? Infinity,
      isPartialPartition: this.isPartialPartition,
    })
  }

  run(): readonly NodeId[] {
    const { world, patience } = this.context
    const phaseTime = patience / 2
    const outage = { world, healthy: this.healthy, end: world.now + 3 * phaseTime }
    // Injecting a fault returns the function that removes it again.
    const removals = [...this.faulty].map(([id, fault]) => injectLastingFault(outage, id, fault))
    // The time that a client has waited for an acknowledgement is measured from now.
    for (const id of this.healthy) this.acknowledgedAt.set(id, world.now)
    for (const id of this.healthy) this.keepWriting(id)
    this.keepPollingHealth()

    // Run the first two phases, and then the third, unless the writes have got stuck.
    const hasServed = this.runAndCheckWrites(2 * phaseTime) && this.runThirdPhase(phaseTime)
    this.isWriting = false
    if (hasServed) {
      for (const remove of removals) remove()
      this.checkRecovery()
    }

    this.isPollingHealth = false
    return [...this.faulty.keys()]
  }

  /** Checks all members' reports while the clients go on writing. Returns false if the majority made no progress. */
  private runThirdPhase(duration: Milliseconds): boolean {
    const appliedBefore = this.appliedByMajority

    this.isHealthRequired = true
    const hasServed = this.runAndCheckWrites(duration)
    this.isHealthRequired = false

    if (hasServed) this.checkFaultyMembersReport(appliedBefore)
    return hasServed
  }

  /** Acts as a client of this member, and sends one write after another. `world.act` runs a call on its machine. */
  private keepWriting(id: NodeId): void {
    const { world, pace } = this.context
    if (!this.isWriting) return

    const sentAt = world.now
    world.act(id, () =>
      this.service.write(id, (isAcknowledged) => {
        if (isAcknowledged) this.acknowledgedAt.set(id, world.now)
        // Two prompt acknowledgements in a row prove that this member reaches a leader.
        const provesLeader = this.expectations.recordWrite(id, isAcknowledged, world.now - sentAt)
        if (provesLeader) this.checkReportsNoProblem(id)

        // The pause grows with the number of clients, so that together they send at most four writes per pace.
        world.schedule.after((pace * this.healthy.length) / 4, () => this.keepWriting(id))
      }),
    )
  }

  private keepPollingHealth(): void {
    const { world, pace } = this.context
    if (!this.isPollingHealth) return
    for (const id of this.service.members) world.act(id, () => this.service.checkHealth(id))
    world.schedule.after(pace, () => this.keepPollingHealth())
  }

  /** The highest log index that a healthy member has applied. */
  private get appliedByMajority(): number {
    return Math.max(...this.healthy.map((id) => this.service.applied(id)))
  }

  /** Runs for `duration` while the clients write. Returns false, and fails the check, if they had to wait too long. */
  private runAndCheckWrites(duration: Milliseconds): boolean {
    const { world, patience, checks } = this.context
    const limit = patience / 2
    // In a partial partition, it is enough that one member serves, so the most recent acknowledgement counts.
    // Otherwise all healthy members must serve, so the member that has waited longest counts.
    const newestOrOldest = this.isPartialPartition ? Math.max : Math.min
    const hasWaitedTooLong = (): boolean => world.now - newestOrOldest(...this.acknowledgedAt.values()) > limit
    const afterEvent = (): boolean => {
      // `isLeaderCertain` means that there are neither long delays nor a partial partition to excuse a problem.
      if (this.expectations.isLeaderCertain) for (const id of this.healthy) this.checkReportsNoProblem(id)
      return hasWaitedTooLong()
    }

    checks.progress.markInForce()
    const isStuck = this.context.advance(duration, afterEvent)
    if (isStuck) this.fail(checks.progress, `a client had no write acknowledged for ${limit} ms`, this.healthy)
    return !isStuck
  }

  /** Fails the check if this healthy member reports a problem during the third phase. */
  private checkReportsNoProblem(id: NodeId): void {
    if (!this.isHealthRequired) return

    const { health } = this.context.checks
    health.markInForce()
    if (this.service.problem(id) !== undefined) this.fail(health, 'a healthy member reports a problem', [id])
  }

  /**
   * Checks that each faulty member that cannot serve reports a problem or a missing leader. A member cannot serve if it
   * receives nothing (`deaf`), sends nothing (`mute`), or has not applied what the majority applied a whole phase ago.
   */
  private checkFaultyMembersReport(appliedAPhaseAgo: number): void {
    const { service, context } = this

    const unreported: NodeId[] = []
    for (const [id, { type }] of this.faulty) {
      const cannotServe = type === 'deaf' || type === 'mute' || service.applied(id) < appliedAPhaseAgo
      if (cannotServe && service.problem(id) === undefined && service.hasLeader(id)) unreported.push(id)
    }
    if (unreported.length > 0)
      this.fail(context.checks.health, 'a member that cannot serve reports no problem', unreported)
  }

  private checkRecovery(): void {
    const { subjectRun, patience, checks } = this.context
    const { service } = this
    checks.recovery.markInForce()
    const target = this.appliedByMajority
    const limit = patience + (subjectRun.catchUpTime?.(service.members) ?? 0)

    const hasRecovered = (id: NodeId): boolean => service.applied(id) >= target && service.problem(id) === undefined
    if (this.context.advance(limit, () => service.members.every(hasRecovered))) return

    const unrecovered = service.members.filter((id) => !hasRecovered(id))
    this.fail(checks.recovery, `a member has not recovered ${limit} ms after the faults were removed`, unrecovered)
  }

  /** Reports a violation, with the injected faults and with what each of these members is waiting for. */
  private fail(check: Check, what: string, members: readonly NodeId[]): void {
    const faults = [...this.faulty].map(([id, fault]) => `${id}: ${lastingFaultText(fault)}`)
    const states = members.map((id) => {
      const problem = this.service.problem(id)
      return `${id} ${this.context.subjectRun.waitsFor(id)}${problem === undefined ? '' : ` (${problem})`}`
    })
    check.fail(`${what} (${faults.join('; ')}): ${states.join('; ')}`)
  }
}
