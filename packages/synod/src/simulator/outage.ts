import type { Milliseconds, NodeId } from '../core/index.ts'
import { declareCheck, type Check, type CheckContext } from './check.ts'
import { shuffled, type Duration } from './plan/draws.ts'
import type { LastingFault } from './plan/faults.ts'
import { lastingFaultText } from './plan/plan-text.ts'
import type { SimulatedNode } from './simulated-node.ts'
import type { Service, SubjectRun } from './subject.ts'
import type { World } from './world.ts'

type OutageChecks = Readonly<Record<'progress' | 'health' | 'recovery', Check>>

/** Declares the three checks of `runOutage`, which is a final phase of some simulated runs. */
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
  /** The system under test. */
  readonly subjectRun: Pick<SubjectRun<Simulated, unknown>, 'service' | 'catchUpTime' | 'waitsFor' | 'roundTripMax'>
  /** The plan's usual message delay. */
  readonly latency: Duration
  /** One fault for each member of the minority. */
  readonly faults: readonly LastingFault[]
  /** The time scale, which is close to the election timeout. */
  readonly pace: Milliseconds
  /** The time limit of the liveness check. The outage's limits derive from it. */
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
 * - Exactly the members that cannot serve report a problem. A healthy member is excused only if the plan's delays or a
 *   partial partition can cut it off from the leader, and only while its own writes do not confirm one.
 * - After the faults are removed, every member recovers without a restart.
 *
 * Returns the minority. It is empty if earlier faults have left the cluster without a member to spare.
 */
export function runOutage<Simulated extends SimulatedNode>(context: OutageContext<Simulated>): readonly NodeId[] {
  const { subjectRun, patience } = context
  // Members that were cut off or down reconnect first.
  context.advance(patience / 4, () => false)

  // Wait for a leader, and until all members have applied the same entries. `spare` is the number of members that may
  // fail while the others still form a quorum. Without one, there is no outage and no need to wait.
  let service: Service | undefined
  const isReady = (): boolean => {
    service = subjectRun.service?.()
    if (service?.leader === undefined) return false
    if (service.spare < 1) return true
    const appliedIndexes = new Set(service.members.map((id) => service?.applied(id)))
    return appliedIndexes.size === 1
  }

  const becameReady = context.advance(patience / 2, isReady)
  if (!becameReady || service === undefined || service.spare < 1) return []
  return new Outage(context, service).run()
}

/** One outage: it injects the faults, checks the cluster while they last, removes them, and checks the recovery. */
class Outage<Simulated extends SimulatedNode> {
  private readonly context: OutageContext<Simulated>
  private readonly service: Service
  private readonly faulty = new Map<NodeId, LastingFault>()
  private readonly healthy: readonly NodeId[]
  /**
   * Whether a faulty member reaches just one healthy member. The healthy members may then follow a leader that only one
   * of them can reach (Ongaro §9.6), and only that one serves.
   */
  private readonly isPartial: boolean
  /** When each healthy member last acknowledged a write. */
  private readonly acknowledgedAt = new Map<NodeId, Milliseconds>()
  /** The members whose last write was acknowledged within the longest supported round trip. */
  private readonly wroteLastPromptly = new Set<NodeId>()
  /** Whether healthy members must report no problem now: the failover is over, and the faults are still in place. */
  private isHealthRequired = false
  private isWriting = true
  private isPollingHealth = true

  constructor(context: OutageContext<Simulated>, service: Service) {
    this.context = context
    this.service = service
    const { members, leader, spare } = service

    // Give each fault to a random member that has the fault's role, or else to any member that has no fault yet.
    const order = shuffled(context.world.draws.for('the minority'), members)
    for (const fault of context.faults.slice(0, spare)) {
      const free = order.filter((id) => !this.faulty.has(id))
      const wantsLeader = fault.role === 'leader'
      const id = free.find((member) => (member === leader) === wantsLeader) ?? free[0]
      if (id !== undefined) this.faulty.set(id, fault)
    }

    this.healthy = order.filter((id) => !this.faulty.has(id))
    this.isPartial = [...this.faulty.values()].some(({ type }) => type === 'partial')
  }

  run(): readonly NodeId[] {
    const { world, patience } = this.context
    // The faults last for three phases. Two are for the failover, and for a member with a full disk to use up the space
    // that its journal has reserved. In the third, the members' health reports must be true.
    const phaseTime = patience / 2
    const removals = [...this.faulty].map(([id, fault]) => this.inject(id, fault, world.now + 3 * phaseTime))
    for (const id of this.healthy) this.acknowledgedAt.set(id, world.now)
    for (const id of this.healthy) this.keepWriting(id)
    this.keepPollingHealth()

    const hasServed = this.demandWrites(2 * phaseTime) && this.demandTrueHealth(phaseTime)
    this.isWriting = false
    if (hasServed) {
      for (const remove of removals) remove()
      this.demandRecovery()
    }

    this.isPollingHealth = false
    return [...this.faulty.keys()]
  }

  /** Checks all members' reports while the clients go on writing. Returns false if the majority made no progress. */
  private demandTrueHealth(duration: Milliseconds): boolean {
    const appliedBefore = this.appliedByMajority

    this.isHealthRequired = true
    const hasServed = this.demandWrites(duration)
    this.isHealthRequired = false

    if (hasServed) this.demandReports(appliedBefore)
    return hasServed
  }

  /**
   * Gives a member a lasting fault, and returns a function that removes it. A hanging disk needs no removal: it
   * responds again after `end`. A `deaf` member receives nothing, and a `mute` one sends nothing.
   */
  private inject(id: NodeId, { type }: LastingFault, end: Milliseconds): () => void {
    const node = this.context.world.node(id)
    const { faults } = node.disk
    const others = [...this.context.world.nodes.keys()].filter((other) => other !== id)
    switch (type) {
      case 'fullDisk':
        faults.capacity = 0
        return () => {
          faults.capacity = undefined
        }
      case 'noDescriptors':
        faults.noDescriptors = true
        return () => {
          faults.noDescriptors = false
        }
      case 'stalledDisk':
        // Just after the end, so that the last reports are checked while the disk still hangs.
        node.diskStalledUntil = end + 1
        return () => undefined
      case 'deaf':
        return this.cut(others.map((other) => `${other}>${id}`))
      case 'mute':
        return this.cut(others.map((other) => `${id}>${other}`))
      case 'partial':
        return this.cut(this.healthy.slice(1).flatMap((other) => [`${id}>${other}`, `${other}>${id}`]))
    }
  }

  /** Cuts the links, which are written `from>to`. Returns a function that restores them. */
  private cut(names: readonly string[]): () => void {
    const links = names.map((name) => this.context.world.link(name))
    const impairment = { cut: true }
    for (const link of links) link.impair(impairment)
    return () => {
      for (const link of links) link.restore(impairment)
    }
  }

  private keepWriting(id: NodeId): void {
    const { world, pace } = this.context
    if (!this.isWriting) return

    const sentAt = world.now
    world.act(id, () =>
      this.service.write(id, (isAcknowledged) => {
        if (isAcknowledged) this.acknowledgedAt.set(id, world.now)
        this.checkHealthAfterWrite(id, isAcknowledged && world.now - sentAt <= this.roundTripMax)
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

  private get appliedByMajority(): number {
    return Math.max(...this.healthy.map((id) => this.service.applied(id)))
  }

  /** Runs for `duration` while the clients write. Returns false, and fails the check, if they had to wait too long. */
  private demandWrites(duration: Milliseconds): boolean {
    const { world, patience, checks } = this.context
    const limit = patience / 2
    // In a partial partition, it is enough that one member serves. Otherwise all healthy members must.
    const selectTime = this.isPartial ? Math.max : Math.min
    const checkAndDetectStall = (): boolean => {
      if (this.isLeaderCertain) for (const id of this.healthy) this.demandNoProblem(id)
      const acknowledgedAt = selectTime(...this.acknowledgedAt.values())
      return world.now - acknowledgedAt > limit
    }

    checks.progress.markInForce()
    const isStuck = this.context.advance(duration, checkAndDetectStall)
    if (isStuck) this.fail(checks.progress, `a client had no write acknowledged for ${limit} ms`, this.healthy)
    return !isStuck
  }

  /**
   * Whether every healthy member must be in touch with a leader all the time, once the failover is over. That is not so
   * if the plan has long stragglers, which are rare slow messages: each holds up its whole connection, and several can
   * depose the leader.
   */
  private get isLeaderCertain(): boolean {
    const { latency } = this.context
    const hasLongDelays = latency.kind === 'stragglers' && latency.straggle > this.roundTripMax
    return !hasLongDelays && !this.isPartial
  }

  private get roundTripMax(): Milliseconds {
    return this.context.subjectRun.roundTripMax ?? Infinity
  }

  /**
   * A member whose writes are acknowledged promptly has a leader with a quorum, whatever the delays are. One such write
   * is not enough: just after an election, the member may not have asked the new leader for a read index yet.
   */
  private checkHealthAfterWrite(id: NodeId, isPrompt: boolean): void {
    const isLeaderConfirmed = isPrompt && this.wroteLastPromptly.has(id)
    if (isLeaderConfirmed) this.demandNoProblem(id)

    if (isPrompt) this.wroteLastPromptly.add(id)
    else this.wroteLastPromptly.delete(id)
  }

  private demandNoProblem(id: NodeId): void {
    if (!this.isHealthRequired) return

    const { health } = this.context.checks
    health.markInForce()
    if (this.service.problem(id) !== undefined) this.fail(health, 'a healthy member reports a problem', [id])
  }

  /**
   * Checks that each faulty member that cannot serve reports a problem or a missing leader. A member cannot serve if it
   * is deaf or mute, or has not applied the index `earlier`, which the majority applied a whole phase ago.
   */
  private demandReports(earlier: number): void {
    const { service, context } = this

    const silent = [...this.faulty].flatMap(([id, { type }]) => {
      const cannotServe = type === 'deaf' || type === 'mute' || service.applied(id) < earlier
      return cannotServe && service.problem(id) === undefined && service.hasLeader(id) ? [id] : []
    })
    if (silent.length > 0) this.fail(context.checks.health, 'a member that cannot serve reports no problem', silent)
  }

  private demandRecovery(): void {
    const { subjectRun, patience, checks } = this.context
    const { service } = this
    checks.recovery.markInForce()
    const target = this.appliedByMajority
    const limit = patience + (subjectRun.catchUpTime?.(service.members) ?? 0)

    const hasRecovered = (id: NodeId): boolean => service.applied(id) >= target && service.problem(id) === undefined
    if (this.context.advance(limit, () => service.members.every(hasRecovered))) return

    const left = service.members.filter((id) => !hasRecovered(id))
    this.fail(checks.recovery, `a member has not recovered ${limit} ms after the faults were removed`, left)
  }

  private fail(check: Check, what: string, members: readonly NodeId[]): void {
    const faults = [...this.faulty].map(([id, fault]) => `${id}: ${lastingFaultText(fault)}`)
    const states = members.map((id) => {
      const problem = this.service.problem(id)
      return `${id} ${this.context.subjectRun.waitsFor(id)}${problem === undefined ? '' : ` (${problem})`}`
    })
    check.fail(`${what} (${faults.join('; ')}): ${states.join('; ')}`)
  }
}
