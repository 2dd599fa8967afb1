/**
 * Runs the commands of jobs on the leader, and proposes their runs.
 *
 * 1. `add` queues a job, and `requestTurn` asks the member for a tick once commands may run.
 * 2. At the end of that tick, `takeTurn` enters the speculation, and `startJobs` starts the waiting jobs in it. That is
 *    one _turn_.
 * 3. `RunChain.propose` hands each job's operation to the member, as a `ProposedJob`. The next job does not wait for
 *    it, so each run builds on those in flight.
 * 4. `RunChain.applied` ends the job. If a run is lost, the later ones are void, and their jobs start again.
 *
 * @module
 */
import { assert, Queue, Rejected, Unknown, type Failure } from '../../core/index.ts'
import { usualCommandRules } from '../../machine/index.ts'
import type { MachineContext, ReplicatedMachine, RunOperation, Speculation } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { MemberHost } from '../base/member-host.ts'
import type { Signals } from '../base/signals.ts'
import { firstStampFrom } from '../base/stamps.ts'
import type { ReplicaState } from '../base/states.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import { Uncommitted, type Job, type JobOperation } from './job.ts'
import type { Pauses } from './pauses.ts'
import type { SlowCommands } from './slow-commands.ts'

interface ExecutorParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'alarm' | 'enter' | 'requestTick' | 'sendAccepted'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'canSpeculate' | 'speculate' | 'endSpeculation'>
  readonly host: Pick<MemberHost, 'seed'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly pauses: Pick<Pauses, 'request'>
  readonly slowCommands: SlowCommands
}

/** How long commands may run before the member gets to send their writes, and to serve its peers. */
const timeSliceMs = 10
/**
 * After a read or a save has discarded the draft, a turn must first replay the runs in flight, which is pure overhead.
 * To limit it, the next turn waits this many times as long as the last replay took.
 */
const replayDelayFactor = 3
/** How often to check whether a busy storage has become ready. */
const busyMs = 2

export class Executor {
  /** A random number that distinguishes this executor from those of other members and incarnations. */
  readonly id: number
  private readonly parts: ExecutorParts
  private readonly member: ExecutorParts['member']
  private readonly alarm: Alarm
  private waiting = new Queue<Job>()
  private readonly chain: RunChain
  /** The stamp of the newest run. `RunChain` explains stamps. */
  private lastStamp: number
  /** While runs are in flight, no turn begins before this time. See `replayDelayFactor`. */
  private nextTurnAt = 0
  /** Whether `takeTurn` is to run commands at the end of the member's next tick. */
  private isTurnDue = false

  constructor(parts: ExecutorParts) {
    const { member, state, signals, host } = parts
    this.parts = parts
    this.member = member
    this.alarm = member.alarm(() => this.requestTurn())
    this.chain = new RunChain({
      member,
      machine: parts.machine,
      restart: (jobs) => this.queueFirst(jobs),
      // An operation in flight was applied or has failed, so there may be capacity for the next.
      landed: this.checkWaitingSoon,
    })
    this.id = firstStampFrom(host.seed())
    this.lastStamp = this.id

    // Jobs may be waiting for the member to become ready, for a change of leadership, or for a check of the clock.
    for (const signal of [state.changed, signals.statusChanged, signals.clockChecked]) signal.on(this.checkWaitingSoon)
    state.changed.on(() => {
      if (state.name === 'stopped') queueMicrotask(() => this.end())
    })
  }

  // 1. Waiting for a turn

  add(job: Job): void {
    this.waiting.push(job)
    this.alarm.soon()
  }

  /** Called whenever something has changed that may let the waiting jobs run. */
  readonly checkWaitingSoon = (): void => {
    if (this.waiting.length > 0) this.alarm.soon()
  }

  /** Asks for a turn, or sets the alarm to check again later. Called outside the member. */
  private requestTurn(): void {
    const { member } = this
    const next = this.waiting.first
    // A leader that has just woken may have lost its connections, so even refusals wait until its slow run has landed.
    if (next === undefined || this.parts.slowCommands.hasRunInFlight) return
    if (!member.status.leading) return member.enter(() => this.dropWaiting(notLeading()))
    if (this.mayRun && !this.parts.slowCommands.mayStart(next)) return this.requestPause()

    // Without a delay, ask for a turn now. With one, drop the overdue jobs, and come back here when it has passed.
    const delay = this.delayBeforeRunning()
    member.enter(() => {
      if (delay > 0) return this.dropOverdue(member.now())

      this.isTurnDue = true
      member.requestTick()
    })
    if (delay > 0) this.alarm.after(delay)
  }

  /** Asks the followers to wait for the next job. The request may be lost, so the alarm repeats it. */
  private requestPause(): void {
    const { member } = this
    member.enter(() => {
      this.dropOverdue(member.now())
      this.parts.pauses.request()
    })
    this.alarm.after(retryMs)
  }

  /** Returns 0 if commands may run now, and otherwise how long to wait before the next check. */
  private delayBeforeRunning(): number {
    const { machine, clock } = this.parts
    if (!this.mayRun || !clock.read()) return retryMs
    if (!machine.canSpeculate) return busyMs

    return this.chain.isEmpty ? 0 : Math.max(0, this.nextTurnAt - this.member.now())
  }

  private get mayRun(): boolean {
    const { state, slowCommands } = this.parts
    if (slowCommands.hasRunInFlight) return false

    const isReady = state.allows.calls && this.storageRecordsWrites
    return isReady && this.member.status.leading && !this.chain.isBroken && this.chain.hasCapacity
  }

  /** A run carries a command's writes, so the storage must be able to record them. */
  private get storageRecordsWrites(): boolean {
    return this.parts.machine.state.recorder !== undefined
  }

  // 2. Taking a turn

  /** Called at the end of each tick. Takes a turn if `requestTurn` has asked for one, and ends a needless pause. */
  endTick(): void {
    const { slowCommands } = this.parts
    if (this.isTurnDue) this.takeTurn()
    if (!slowCommands.isActive) return

    const hadSlowRun = slowCommands.hasRunInFlight
    const next = this.member.status.leading ? this.waiting.first : undefined
    slowCommands.review(next, !this.chain.isEmpty)
    if (hadSlowRun && !slowCommands.hasRunInFlight) this.checkWaitingSoon()
  }

  private takeTurn(): void {
    this.isTurnDue = false
    if (this.mayRun && this.parts.machine.canSpeculate) this.speculate()
    this.checkWaitingSoon()
  }

  private speculate(): void {
    const { member, chain } = this
    const { machine, host, clock, slowCommands } = this.parts
    const rules = { ...usualCommandRules, isAmongDialects: hasDialects(member.status.membership) }

    const inFlight = chain.runsInFlight()
    const maker = { inFlight, time: clock.reading, rules, nextStamp: this.nextStamp, nextSeed: () => host.seed() }
    const began = member.now()
    const hasEntered = machine.speculate(maker, (speculation) => this.startJobs(speculation, inFlight, began))
    if (!hasEntered) chain.isBroken = true

    // The leader replays a slow run like its followers, because that tells it how long they will be busy.
    if (chain.isEmpty || slowCommands.hasRunInFlight) machine.endSpeculation()
  }

  private readonly nextStamp = (): number => ++this.lastStamp

  /**
   * Starts waiting jobs on top of the runs in flight, until the time slice ends. If the draft had been discarded, those
   * runs have been replayed since `replayBegan`.
   */
  private startJobs(speculation: Speculation, inFlight: readonly RunOperation[], replayBegan: number): void {
    const { member } = this
    const { slowCommands } = this.parts
    assert(member.status.leading, 'only the leader runs jobs')

    const uncommitted = new Uncommitted()
    for (const run of inFlight) uncommitted.add(run)
    const turn = { state: this.parts.machine.state, uncommitted, speculation }

    let now = member.now()
    const replayMs = now - replayBegan
    // After a long replay the time slice is as long, so that the replay does not take up most of the turn.
    const timeSliceEnd = now + Math.max(timeSliceMs, replayMs)

    this.dropOverdue(now)
    // A slow command always ends the turn. If its run is discarded, no later command may see its writes.
    while (this.chain.hasCapacity && now < timeSliceEnd && !slowCommands.hasRunInFlight) {
      const job = this.waiting.first
      if (job === undefined || !slowCommands.mayStart(job)) break
      this.waiting.shift()

      const began = now
      const started = job.start(turn)
      now = member.now()
      const operation = started?.type === 'run' ? slowCommands.ran(job, started, now - began) : started

      // A job that has nothing to propose is already finished.
      if (operation === undefined) job.applied()
      else this.chain.propose(job, operation)

      if (operation?.type === 'run') uncommitted.add(operation)
    }

    this.nextTurnAt = now + replayDelayFactor * replayMs
  }

  /** Puts these jobs ahead of the waiting ones. */
  private queueFirst(jobs: readonly Job[]): void {
    const waiting = new Queue<Job>()
    for (const job of [...jobs, ...this.waiting]) waiting.push(job)
    this.waiting = waiting
  }

  // Giving up

  /** Drops the jobs at the front of the queue whose deadline has passed. */
  private dropOverdue(now: number): void {
    while (this.waiting.first !== undefined && this.waiting.first.until <= now) this.waiting.shift()?.dropped(overdue())
  }

  private dropWaiting(reason: Failure): void {
    for (let job = this.waiting.shift(); job !== undefined; job = this.waiting.shift()) job.dropped(reason)
  }

  /** Drops all jobs after the member has stopped, because the operations in flight may never get a response. */
  private end(): void {
    const stopped = new Unknown('this member has stopped', { code: 'stopping' })

    this.chain.dropAll(stopped)
    this.dropWaiting(stopped)
  }
}

// 3. Proposing, and 4. following the operations in flight

interface ChainParts {
  readonly member: Pick<LocalMember, 'sendAccepted'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'endSpeculation'>
  /** Called after a break, once nothing is in flight, with the jobs that must start again. */
  readonly restart: (jobs: readonly Job[]) => void
  /** Called whenever an operation has been applied or has failed. */
  readonly landed: () => void
}

/** These limits are below the member's own, which leaves room for all other operations. */
const inFlightMax = 8192
const bytesInFlightMax = 32 * 2 ** 20

/**
 * Proposes the operations of jobs, and follows them until they are applied.
 *
 * The runs in flight form a chain. Suppose that runs 1, 2 and 3 are in flight, each made on the writes of those before
 * it, and that run 1 is lost. Runs 2 and 3 must then have no effect either. To ensure that, each run leaves a unique
 * number on the state, its _stamp_, and names the stamp that it expects to find there. A run that finds another stamp
 * is _void_. After such a break, the chain waits until nothing is in flight, and has the jobs of the void runs started
 * again in the same order.
 */
class RunChain {
  /** While this is set, no further job may start. */
  isBroken = false
  private readonly parts: ChainParts
  /** In the order in which they were proposed. A job that has landed stays here until all earlier ones have landed. */
  private readonly inFlight = new Queue<ProposedJob>()
  private bytesInFlight = 0
  /** The jobs whose operations were void. They start again with the next chain. */
  private voided: Job[] = []

  constructor(parts: ChainParts) {
    this.parts = parts
  }

  get isEmpty(): boolean {
    return this.inFlight.length === 0
  }

  get hasCapacity(): boolean {
    return this.inFlight.length < inFlightMax && this.bytesInFlight < bytesInFlightMax
  }

  /** Returns the runs on which the next one builds, oldest first. */
  runsInFlight(): RunOperation[] {
    assert(!this.isBroken, 'no speculation begins on a broken chain')
    assert(this.voided.length === 0, 'the jobs of void runs start again before any later job')

    const runs: RunOperation[] = []
    for (const { operation, hasLanded } of this.inFlight)
      if (!hasLanded && operation.type === 'run') runs.push(operation)
    return runs
  }

  propose(job: Job, operation: JobOperation): void {
    const proposed = new ProposedJob(this, job, operation)

    this.inFlight.push(proposed)
    proposed.bytes = this.parts.member.sendAccepted(operation, proposed)
    this.bytesInFlight += proposed.bytes
  }

  /** Called directly after the job's operation was applied, so the state still shows its effect. */
  applied(proposed: ProposedJob): void {
    const { job, operation } = proposed
    const { state } = this.parts.machine

    const isVoid = isVoidAfterApplying(operation, state)
    if (isVoid) this.voided.push(job)
    else job.applied()

    if (isVoid) this.isBroken = true
    this.land(proposed)
  }

  failed(proposed: ProposedJob, failure: Failure): void {
    proposed.job.dropped(failure)
    this.isBroken = true
    this.land(proposed)
  }

  private land(proposed: ProposedJob): void {
    assert(!proposed.hasLanded, 'an operation gets one response')
    proposed.hasLanded = true
    this.bytesInFlight -= proposed.bytes
    while (this.inFlight.first?.hasLanded === true) this.inFlight.shift()

    if (this.isEmpty) this.parts.machine.endSpeculation()
    if (this.isEmpty && this.isBroken) this.startNewChain()
    this.parts.landed()
  }

  private startNewChain(): void {
    this.parts.restart(this.voided)
    this.voided = []
    this.isBroken = false
  }

  /** Gives up the jobs that are in flight or wait to start again. */
  dropAll(reason: Failure): void {
    for (const proposed of this.inFlight) if (!proposed.hasLanded) proposed.job.dropped(reason)
    for (const job of this.voided.splice(0)) job.dropped(reason)
  }
}

/** A job whose operation has been proposed. It _lands_ when the member calls `applied` or `failed`. */
class ProposedJob implements MachineContext {
  readonly job: Job
  readonly operation: JobOperation
  bytes = 0
  hasLanded = false
  private readonly chain: RunChain

  constructor(chain: RunChain, job: Job, operation: JobOperation) {
    this.chain = chain
    this.job = job
    this.operation = operation
  }

  applied(): void {
    this.chain.applied(this)
  }

  /** Part of `MachineContext`, but called only for reads. */
  readable(): void {}

  failed(failure: Failure): void {
    this.chain.failed(this, failure)
  }
}

/** Whether an operation that has just been applied has had no effect. `state` is the state right after it. */
function isVoidAfterApplying(operation: JobOperation, state: ReplicatedMachine['state']): boolean {
  // The leader sends a `repeat` instead of a run for a call that it believes has run before, to get the stored outcome.
  // If the call is new to the state after all, there is no such outcome.
  if (operation.type === 'repeat') return state.isNew(operation.command)

  // A run leaves its stamp on the state, unless it has found the wrong stamp there or its writes have failed.
  return state.stamp !== operation.stamp
}

// Errors

export function notLeading(): Rejected {
  return new Rejected('the leader changed before it ran the command', { code: 'no-leader' })
}

function overdue(): Rejected {
  return new Rejected('timed out while the command waited at the leader: it was not applied', { code: 'overloaded' })
}
