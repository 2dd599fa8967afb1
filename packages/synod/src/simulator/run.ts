import { isError, messageOf, present, type Halt, type Milliseconds, type NodeId } from '../core/index.ts'
import { Administrator } from './administrator.ts'
import { declareCheck, type Check, type CheckContext } from './check.ts'
import { Clients, type ClientObserver } from './clients.ts'
import { FaultInjector } from './fault-injector.ts'
import { InvariantWatcher } from './invariant-watcher.ts'
import { runContests } from './phases/contests.ts'
import { checkProgress } from './phases/liveness.ts'
import { declareOutageChecks, runOutage } from './phases/outage.ts'
import type { Outcome, Violation } from './outcome.ts'
import { declareRestoreChecks } from './phases/restore.ts'
import { declareSlowdownChecks, runSlowdown } from './phases/slowdown.ts'
import type { Plan } from './plan/plan.ts'
import { EndlessInstant } from './plan/schedule.ts'
import { frailNodesOf } from './plan/strikes.ts'
import { Striker } from './strikes/striker.ts'
import type { SubjectRun } from './subject-run.ts'
import type { Subject } from './subject.ts'
import { Trace } from './trace.ts'
import type { Deviation } from './virtual/virtual-link.ts'
import type { VirtualNode } from './virtual/virtual-node.ts'
import { World, type SentFrame } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

// Runs one simulation. It has two inputs:
//
// - The _subject_ is the system under test, such as Raft with its clients and invariants. `Simulated` is the type of
//   its processes, and `Node` is the view of one process that its invariants read.
// - The _plan_ is data that fixes everything else: the seed, the nodes, the faults and the clients' operations.

/** A client gives up on an operation after this multiple of the subject's time scale. */
const clientTimeoutPaces = 20

/** Options for `simulate`. */
export interface RunOptions {
  /** Skips the final checks, such as linearizability. Default: false. */
  readonly unjudged?: boolean
  /**
   * Selects the checks by name, and ignores the violations of all others. An exception in a node still ends the run.
   */
  readonly isCheckEnabled?: ((name: string) => boolean) | undefined
  /** Records every event in `trace.steps`, for `firstDifference`. Default: false. */
  readonly keepSteps?: boolean
  /** Called after each event and during the final checks, so that a caller can detect a hang. */
  readonly beat?: (() => void) | undefined
  /** Receives the nodes' log messages, with the simulated time in milliseconds. */
  readonly log?: (at: Milliseconds, id: NodeId, level: string, message: string, fields: object | undefined) => void
}

/** Observes a run in progress, for example to draw it. It must not modify anything. */
export interface RunObserver<Node> extends ClientObserver {
  /** A frame leaves its node. */
  sent(frame: SentFrame): void
  /**
   * Called when a node changes, with the invariants' view of it. That is undefined while it is down or reading its
   * disk.
   */
  changed(id: NodeId, node: Node | undefined): void
}

/**
 * Runs a plan to its end, or to the first violation. The same plan gives the same run on every platform. An exception
 * in a node is returned as a violation.
 */
export function simulate<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  plan: Plan,
  options: RunOptions = {},
): Outcome {
  return beginRun(subject, plan, options).outcome()
}

/**
 * Starts a run that the caller can advance in steps. It has three phases, and stops at the first violation:
 *
 * - Safety: faults are injected, and all invariants are checked after every event.
 * - Liveness: the faults of a quorum of nodes, the core, are removed, and it must make progress. In some plans, a
 *   minority then gets lasting faults (an outage), or all disks become slow (a slowdown).
 * - Final checks of the clients' history. In some plans, separate clusters then recover from lost data (restores).
 */
export function beginRun<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  plan: Plan,
  options: RunOptions = {},
  observer: Partial<RunObserver<Node>> = {},
): Run<Simulated, Node> {
  return new Run(subject, plan, options, observer)
}

/**
 * A simulated run of one plan, which advances on request. The size of the steps does not affect the result.
 *
 * It connects the simulated machines (`world`) to the system under test (`subjectRun`), and to the parts that carry out
 * the plan: the fault injector, the clients, the administrator, and the striker for faults that events trigger.
 */
export class Run<Simulated extends SimulatedNode, Node> {
  private readonly subject: Subject<Simulated, Node>
  private readonly plan: Plan
  /** The subject's time scale, which is close to its timeouts. */
  private readonly pace: Milliseconds
  /** The liveness check leaves the nodes outside its core faulty. These functions remove those faults afterward. */
  private readonly pendingHeals: (() => void)[] = []
  private readonly world: World<Simulated>
  private readonly subjectRun: SubjectRun<Simulated, Node>
  private readonly faultInjector: FaultInjector<Simulated>
  private readonly striker: Striker<Simulated> | undefined
  private readonly clients: Clients<Simulated, Node>
  private readonly administrator: Administrator<Simulated, Node>
  /** Checks the enabled invariants, and tracks the coverage goals. */
  private readonly watcher: InvariantWatcher<Node>
  /**
   * Every check by name, with whether it has been "in force": the run has reached the situation that the check
   * examines, so a bug would have made it fail.
   */
  private readonly checks = new Map<string, boolean>()
  private readonly checkContext: CheckContext = {
    checks: this.checks,
    violation: (invariant, message) => {
      if (this.isEnabled(invariant)) this.fail(invariant, message)
    },
  }
  /** Fails if a process stops by itself, and no injected fault explains that. */
  private readonly haltCheck: Check = declareCheck(this.checkContext, 'no halt without a cause')
  private readonly progressCheck: Check = declareCheck(this.checkContext, 'progress')
  /** The coverage goals that the plan's contests have reached. */
  private readonly contestGoals = new Set<string>()
  /** The single messages that random faults have lost, duplicated or corrupted so far. */
  private readonly deviations: Deviation[] = []
  /** Whether the final checks of the clients' history are skipped. */
  private readonly unjudged: boolean
  private readonly isEnabled: (check: string) => boolean
  /** Tells the caller that the run is not hanging. */
  private readonly beat: RunOptions['beat']
  private readonly observer: Partial<RunObserver<Node>>
  /**
   * Whether `runUntil` has ended with a violation, after which time no longer advances. `violation` is set earlier,
   * during the event that causes it.
   */
  private isOver = false
  /** The violation that ended the run, if any. */
  violation: Violation | undefined
  /** The exception that caused `violation`, if one did. */
  private exception: Error | undefined

  constructor(
    subject: Subject<Simulated, Node>,
    plan: Plan,
    options: RunOptions,
    observer: Partial<RunObserver<Node>>,
  ) {
    this.subject = subject
    this.plan = plan
    this.pace = subject.pace
    this.observer = observer
    const { log, unjudged = false } = options
    this.unjudged = unjudged
    this.isEnabled = options.isCheckEnabled ?? (() => true)
    this.beat = options.beat

    // The world and the subject's run need each other. The world is created first, which works because it calls
    // `member` only when it starts a node, in `begin`.
    this.world = new World<Simulated>({
      // The world takes its seed, nodes, delays and bottlenecks from the plan's fields of the same names.
      ...plan,
      skew: (id) => plan.skew[id] ?? 0,
      member: (id, ports, diskId) => this.subjectRun.member(id, ports, diskId),
      trace: new Trace(options.keepSteps),
      ...(log === undefined
        ? {}
        : { log: (id, level, message, fields) => log(this.world.now, id, level, message, fields) }),
    })
    this.subjectRun = subject.play(plan, {
      world: this.world,
      now: () => this.world.now,
      ...this.checkContext,
      beat: () => this.beat?.(),
    })

    // Every check is declared, even one that this plan will not reach, so that a report can name the unused ones.
    if (subject.outages === true) {
      declareOutageChecks(this.checkContext)
      declareSlowdownChecks(this.checkContext)
    }
    if (plan.restores !== undefined) declareRestoreChecks(this.checkContext)
    if (plan.contests !== undefined)
      for (const name of subject.contests?.checks ?? []) declareCheck(this.checkContext, name)
    for (const { name } of this.subjectRun.invariants) declareCheck(this.checkContext, name)
    this.watcher = new InvariantWatcher({
      invariants: this.subjectRun.invariants.filter(({ name }) => this.isEnabled(name)),
      goals: this.subjectRun.situations,
      markInForce: (name) => void this.checks.set(name, true),
      fail: (name, message) => this.fail(name, message),
    })

    this.faultInjector = new FaultInjector(this.world, plan.duration, this.subjectRun)
    this.clients = new Clients(this.world, this.subjectRun, subject.pace * clientTimeoutPaces, observer)
    this.administrator = new Administrator(this.world, this.subjectRun, plan)
    this.striker = this.createStriker(subject)

    this.connectToWorld()
    this.checkContests()
    if (!this.isOver) this.begin()
  }

  /** Runs the plan's contests, if it has any. */
  private checkContests(): void {
    const { subject, plan, isEnabled, beat } = this
    const range = plan.contests
    if (range === undefined) return

    const contests = present(subject.contests, `${subject.name} has contests`)
    // The events of hundreds of contests would bury the timeline, so they are logged only once the plan is shrunk.
    const log = range.count === 1 ? this.world.options.log : undefined
    const host = { ...this.checkContext, isEnabled, beat, log, reachedGoals: this.contestGoals }
    this.reportingExceptions(() => runContests(contests, range, host))
    this.isOver = this.violation !== undefined
  }

  /** Subscribes to the world's events, and tells its links which single messages to lose, delay, duplicate or corrupt. */
  private connectToWorld(): void {
    const { world, plan, observer } = this
    world.onEvent = (node) => this.checkAfterEvent(node)
    if (observer.sent !== undefined) world.onSent = (frame) => observer.sent?.(frame)
    world.onDeviation = (deviation) => this.deviations.push(deviation)

    for (const deviation of plan.deviations) {
      if (world.hasLink(deviation.link)) world.link(deviation.link).plan(deviation)
    }
  }

  /** Creates what carries out the plan's strikes, the faults that events trigger. Returns undefined if it has none. */
  private createStriker(subject: Subject<Simulated, Node>): Striker<Simulated> | undefined {
    const { world, plan, subjectRun, faultInjector, clients, administrator } = this
    if (plan.strikes === undefined) return undefined

    return new Striker({
      world,
      system: present(subjectRun.strikeTarget, `${subject.name} supports strikes`),
      faultInjector,
      end: plan.duration,
      // The nodes whose disks may be damaged.
      frail: frailNodesOf(plan),
      request: (client, node, stream) =>
        clients.offer({ at: world.now, client, node, operation: subject.operation(stream) }),
      administer: (node) => administrator.submitReady(node),
    })
  }

  /** Starts the nodes, and schedules everything that the plan lists. Its `errands` are the admin operations. */
  private begin(): void {
    const { world, plan } = this
    this.reportingExceptions(() => {
      for (const id of plan.nodes) world.start(id)
    })

    for (const fault of plan.faults) this.faultInjector.schedule(fault)
    for (const strike of plan.strikes ?? []) this.striker?.schedule(strike)
    for (const operation of plan.errands) this.administrator.schedule(operation)
    this.clients.schedule(plan.operations)
  }

  get now(): Milliseconds {
    return this.world.now
  }

  /** Identical runs have the same trace hash. */
  get trace(): Trace {
    return this.world.trace
  }

  /** Advances to this time or to the first violation, but not beyond the plan's duration. */
  advance(until: Milliseconds): void {
    if (!this.isOver) this.runUntil(Math.min(until, this.plan.duration))
  }

  /** Advances to the end, and runs the liveness check and the final checks. */
  outcome(): Outcome {
    const { world, plan } = this
    this.advance(plan.duration)

    // Copy the counts of the faults now. The liveness check injects faults of its own, which must not be counted.
    const faultCounts = new Map(world.fired)
    const faultsOverlapped = this.measureOverlap()

    // `patience` is the time limit of the liveness check, and 0 turns that check off.
    const checksLiveness = this.violation === undefined && plan.patience > 0
    const progress = checksLiveness ? this.checkLiveness() : undefined
    let minority: readonly NodeId[] = []
    if (progress !== undefined) {
      minority = this.checkOutage()
      this.checkSlowdown()
      this.runWithoutFaults()
    }

    const judged = this.violation === undefined && !this.unjudged
    if (judged) this.reportingExceptions(() => this.subjectRun.judge())
    if (judged) this.checkRestores()

    // `fired` counts how often each type of fault or admin operation took effect. A planned type that never did is
    // reported as `silent`.
    const strikeCounts = this.striker?.fired ?? []
    const fired = new Map<string, number>([...faultCounts, ...strikeCounts, ...this.administrator.successesByType])
    const plannedTypes = new Set<string>([...plan.faults, ...plan.errands].map(({ type }) => type))
    return {
      violation: this.violation,
      ...(this.exception !== undefined && { exception: this.exception }),
      judged,
      trace: world.trace,
      simulated: world.now,
      answers: this.clients.outcomes,
      errands: this.administrator.outcomes,
      reached: [...this.watcher.reachedGoals, ...this.contestGoals],
      fired,
      silent: [...plannedTypes].filter((type) => !fired.has(type)),
      ...(faultsOverlapped !== undefined && { faultsOverlapped }),
      deviations: this.deviations,
      progress,
      ...(minority.length > 0 && { minority }),
      figures: this.subjectRun.figures?.() ?? [],
      checks: this.checks,
    }
  }

  /** Returns whether a fault took effect while the protocol had work in progress, or undefined if that is not known. */
  private measureOverlap(): boolean | undefined {
    if (this.plan.faults.length === 0) return undefined

    let overlapped: boolean | undefined
    this.reportingExceptions(() => {
      overlapped = this.subjectRun.faultsOverlapped?.()
    })
    return overlapped
  }

  /** Runs until this time, a violation, or `done` returns true. Returns whether `done` ended it. */
  private runUntil(until: Milliseconds, done?: () => boolean): boolean {
    let isDone = false
    this.reportingExceptions(() => {
      isDone = this.world.runUntil(until, () => {
        this.beat?.()
        return this.violation !== undefined || done?.() === true
      })
    })
    this.isOver = this.violation !== undefined
    return isDone && !this.isOver
  }

  private checkLiveness(): Outcome['progress'] {
    const { world, subjectRun, administrator, plan } = this
    return checkProgress({
      world,
      subjectRun,
      isAdminPending: () => administrator.isWaiting,
      patience: plan.patience,
      mayLoseMessages: plan.reliableLinks !== true,
      mayCrash: this.subject.faults?.includes('crash') ?? true,
      advance: (duration, done) => this.runUntil(world.now + duration, done),
      check: this.progressCheck,
      onHeal: (remove) => this.pendingHeals.push(remove),
    })
  }

  /** Runs the plan's outage, if it has one. Returns the members that it hit. */
  private checkOutage(): readonly NodeId[] {
    const { outage: faults = [], latency } = this.plan
    if (faults.length === 0) return []

    let minority: readonly NodeId[] = []
    this.reportingExceptions(() => {
      this.healAll()
      const checks = declareOutageChecks(this.checkContext)
      minority = runOutage({ ...this.finalPhaseContext(), latency, faults, checks })
    })
    return minority
  }

  /** Runs the plan's slowdown of all disks, if it has one. */
  private checkSlowdown(): void {
    const { slowdown } = this.plan
    if (slowdown === undefined || this.violation !== undefined) return

    this.reportingExceptions(() => {
      this.healAll()
      runSlowdown({ ...this.finalPhaseContext(), slowdown, checks: declareSlowdownChecks(this.checkContext) })
    })
  }

  private checkRestores(): void {
    const { subject, plan } = this
    const { log } = this.world.options
    const beat = (): void => this.beat?.()

    for (const restore of plan.restores ?? []) {
      if (this.violation !== undefined) return

      const checks = declareRestoreChecks(this.checkContext)
      this.reportingExceptions(() => subject.runRestore?.({ restore, checks, log, beat }))
    }
  }

  /** Returns what both the outage and the slowdown need from this run. */
  private finalPhaseContext() {
    const { world, subjectRun, plan, pace } = this
    const advance = (duration: Milliseconds, done: () => boolean): boolean =>
      !this.isOver && this.runUntil(world.now + duration, done)
    return { world, subjectRun, pace, patience: plan.patience, advance }
  }

  /** Removes all faults, and runs on for the subject's `calmTime`. Some of its properties hold only without faults. */
  private runWithoutFaults(): void {
    const { calmTime = 0 } = this.subjectRun
    if (calmTime === 0 || this.violation !== undefined) return

    this.reportingExceptions(() => this.healAll())
    this.runUntil(this.world.now + calmTime)
  }

  private healAll(): void {
    for (const heal of this.pendingHeals.splice(0)) heal()
  }

  /** Reports an exception in a node, or an endless loop at one instant, as a violation. */
  private reportingExceptions(action: () => void): void {
    try {
      action()
    } catch (error) {
      if (error instanceof EndlessInstant) {
        this.fail('time goes on', error.message)
        return
      }

      if (this.violation === undefined && isError(error)) this.exception = error

      // Shrinking must recognize the same violation in a different run, so its name must not hold details of this run.
      // Those follow a colon or begin with a digit: "gap in the log: entry 7" is named "assertion: gap in the log".
      const message = messageOf(error)
      const [claim = message] = message.split(/[:\d]/, 1)
      this.fail(`assertion: ${claim.trim()}`, message)
    }
  }

  /** Records a violation, unless there is one already. */
  private fail(invariant: string, message: string): void {
    const { world } = this
    this.violation ??= { invariant, message, at: world.now, event: world.trace.count }
  }

  /** Runs after every event, for the machine that handled it. */
  private checkAfterEvent(machine: VirtualNode<Simulated>): void {
    const { id } = machine
    this.clients.abandonIfDown(machine)

    // `member` is the machine's process, or undefined after a crash. `halted` is set if it has stopped by itself.
    const isUp = machine.member !== undefined && machine.halted === undefined

    if (this.violation !== undefined) {
      // The run is ending, so nothing more is checked.
      this.observer.changed?.(id, isUp ? this.subjectRun.node(id) : undefined)
      return
    }

    this.haltCheck.markInForce()
    if (isUp) {
      this.checkInvariants(id)
    } else {
      this.observer.changed?.(id, undefined)
      if (machine.halted !== undefined) this.handleHalt(machine, machine.halted)
    }
  }

  private checkInvariants(id: NodeId): void {
    // The system under test may tell us that nothing which the invariants read has changed.
    if (this.subjectRun.changed?.(id) === false) return

    const node = this.subjectRun.node(id)
    this.observer.changed?.(id, node)
    if (node !== undefined) this.watcher.check(node)
  }

  /** A process has stopped by itself. That is a violation, unless the system under test allows it for this reason. */
  private handleHalt(machine: VirtualNode<Simulated>, { code, message }: Halt): void {
    const { id } = machine
    if (!this.subjectRun.mayHalt(id, code)) this.haltCheck.fail(`${id} stopped by itself: ${message}`)

    // A member that finds its disk to be an older copy stops, and its peers repair it after a restart.
    if (code === 'reverted') this.faultInjector.supervise(machine)
  }
}
