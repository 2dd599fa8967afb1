/**
 * With `execution: 'leader'`, only the leader runs commands. The other members apply the commands' writes from the log.
 *
 * The executor takes _jobs_, which are calls and timers whose commands have to be executed. It executes each command in
 * a _speculation_, a transaction that is rolled back afterwards, and proposes an operation for the log. That operation
 * is usually a _run_, which records the command's writes and its outcome. For a call that was executed before, it is a
 * `repeat`, which only asks for the stored outcome. An operation is in flight until it is applied or fails.
 *
 * The executor starts the next command without waiting for the previous run to be applied, so each run builds on those
 * in flight. `RunChain` keeps track of them. If one is lost, the chain is _broken_, and the later jobs start again.
 *
 * @module
 */
import { assert, encodeUtf8, Rejected, sha256, Unknown, type Failure } from '../../core/index.ts'
import { usualCommandRules } from '../../machine/index.ts'
import type { MachineContext, ReplicatedMachine, Speculation } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { MemberHost } from '../base/member-host.ts'
import { Queue } from '../base/queue.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import { Uncommitted, type Job, type JobOperation } from './job.ts'
import type { Pauses } from './pauses.ts'
import type { SlowCommands } from './slow-commands.ts'

interface ExecutorParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'alarm' | 'enter' | 'requestTick' | 'sendAccepted'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'canSpeculate' | 'speculate'>
  readonly host: Pick<MemberHost, 'seed'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly pauses: Pick<Pauses, 'request'>
  readonly slowCommands: SlowCommands
}

/** How long commands may run before the member gets to send their writes, and to serve its peers. */
const sliceMs = 10
/**
 * Each speculation must first replay the runs in flight, which is pure overhead. To limit it, the next speculation
 * waits this many times as long as the last replay took.
 */
const pauseFactor = 3
/** How often to check whether a busy storage has become ready. */
const busyMs = 2

/** Runs the commands of the jobs that it is given, and proposes the resulting operations. */
export class Executor {
  /** A random number that distinguishes this executor from those of other processes. `lastStamp` starts here. */
  readonly id: number
  private readonly parts: ExecutorParts
  private readonly member: ExecutorParts['member']
  /** Calls `requestTurn` later, once the member has finished the event that it is handling. */
  private readonly alarm: Alarm
  private waiting = new Queue<Job>()
  private readonly chain: RunChain
  /**
   * The last _stamp_ that was handed out. Each run leaves a new stamp on the state, and names the one that it expects
   * to find there. So a run has no effect if the run that it builds on was lost.
   */
  private lastStamp: number
  /** While runs are in flight, no speculation begins before this time. See `pauseFactor`. */
  private pausedUntil = 0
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
      // After a break, the chain hands back the jobs that must start again.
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

  add(job: Job): void {
    this.waiting.push(job)
    this.alarm.soon()
  }

  // Deciding when to run. The member works in steps, called ticks, and commands run only at the end of a tick. The
  // executor then takes a _turn_, in which the waiting jobs share one speculation. A turn comes about in three steps:
  //
  // 1. A job arrives, or something changes that may let the waiting jobs run. Either sets the alarm.
  // 2. The alarm calls `requestTurn`, which sets `isTurnDue` and asks the member for a tick.
  // 3. At the end of that tick, the member calls `endTick`, which calls `takeTurn`.

  readonly checkWaitingSoon = (): void => {
    if (this.waiting.length > 0) this.alarm.soon()
  }

  /**
   * Asks for a turn, or sets the alarm to check again later. This runs between the member's own events, so anything
   * that may call into the member is wrapped in `member.enter`, which runs it as such an event.
   */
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
    // `clock.read()` takes the time for the commands. It returns false while the clock has to be verified first.
    if (!this.mayRun || !clock.read()) return retryMs
    if (!machine.canSpeculate) return busyMs

    return this.chain.isEmpty ? 0 : Math.max(0, this.pausedUntil - this.member.now())
  }

  private get mayRun(): boolean {
    const { state, machine, slowCommands } = this.parts
    if (slowCommands.hasRunInFlight) return false

    // The cluster turns on the rule `runs` once all members have a release that can apply runs.
    const isEnabledInCluster = machine.state.rules.runs
    const isReady = state.allows.calls && isEnabledInCluster && this.storageRecordsWrites
    return isReady && this.member.status.leading && !this.chain.isBroken && this.chain.hasCapacity
  }

  /** A run carries a command's writes, so the storage must be able to record them. */
  private get storageRecordsWrites(): boolean {
    return this.parts.machine.state.recorder !== undefined
  }

  // Running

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
    const { machine, clock } = this.parts
    this.isTurnDue = false

    if (this.mayRun && machine.canSpeculate) {
      // Members have different _dialects_ if their libraries, such as two versions of SQLite, behave differently. The
      // storage then rejects any command whose result depends on the difference.
      const isAmongDialects = hasDialects(this.member.status.membership)
      const rules = { ...usualCommandRules, isAmongDialects }
      machine.speculate({ time: clock.reading, rules, nextStamp: this.nextStamp }, (speculation) =>
        this.startJobs(speculation),
      )
    }
    this.checkWaitingSoon()
  }

  private readonly nextStamp = (): number => ++this.lastStamp

  /** Starts waiting jobs on top of the runs in flight, until the time slice ends. */
  private startJobs(speculation: Speculation): void {
    const { member } = this
    const { slowCommands } = this.parts
    // This notes which calls and timers the runs in flight have dealt with, so that no job runs one of them again.
    const uncommitted = new Uncommitted()
    const turn = { state: this.parts.machine.state, uncommitted, speculation }

    // The last speculation was rolled back, so this one must first repeat the writes of the runs in flight.
    const replayBegan = member.now()
    this.chain.replay(speculation, uncommitted)
    if (this.chain.isBroken) return

    let now = member.now()
    const replayMs = now - replayBegan
    // After a long replay the slice is as long, so that the replay does not take up most of the turn.
    const sliceEnd = now + Math.max(sliceMs, replayMs)

    this.dropOverdue(now)
    // A slow command always ends the turn. If its run is discarded, no later command may see its writes.
    while (this.chain.hasCapacity && now < sliceEnd && !slowCommands.hasRunInFlight) {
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

    this.pausedUntil = now + pauseFactor * replayMs
  }

  /** Puts these jobs ahead of the waiting ones. */
  private queueFirst(jobs: readonly Job[]): void {
    const waiting = new Queue<Job>()
    for (const job of [...jobs, ...this.waiting]) waiting.push(job)
    this.waiting = waiting
  }

  // Giving up

  /** Drops the jobs at the front of the queue whose deadline (`until`) has passed. */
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

export function notLeading(): Rejected {
  return new Rejected('the leader changed before it ran the command', { code: 'no-leader' })
}

function overdue(): Rejected {
  return new Rejected('timed out while the command waited at the leader: it was not applied', { code: 'overloaded' })
}

interface ChainParts {
  readonly member: Pick<LocalMember, 'sendAccepted'>
  readonly machine: Pick<ReplicatedMachine, 'state'>
  /** Called after a break, once nothing is in flight, with the jobs that must start again. */
  readonly restart: (jobs: readonly Job[]) => void
  /** Called whenever an operation has been applied or has failed. */
  readonly landed: () => void
}

/** These limits are below the member's own, which leaves room for all other operations. */
const inFlightMax = 8192
const bytesInFlightMax = 32 * 2 ** 20

/** A job whose operation has been proposed. It _lands_ when the member calls `applied` or `failed`. */
class Flight implements MachineContext {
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

/**
 * With `execution: 'leader'`, each call and each due timer is a _job_. The leader executes the job's command, and
 * proposes a _run_: an operation with the command's writes and its outcome. This class proposes those operations, and
 * follows them until they are applied.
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
  /** In the order in which they were proposed. A landed flight stays here until all earlier ones have landed. */
  private readonly flights = new Queue<Flight>()
  private bytesInFlight = 0
  /** The jobs whose operations were void. They start again with the next chain. */
  private voided: Job[] = []

  constructor(parts: ChainParts) {
    this.parts = parts
  }

  get isEmpty(): boolean {
    return this.flights.length === 0
  }

  get hasCapacity(): boolean {
    return this.flights.length < inFlightMax && this.bytesInFlight < bytesInFlightMax
  }

  /**
   * Prepares a new `speculation`, the temporary transaction in which the leader executes further commands. Those must
   * see the runs in flight. So this repeats the runs' writes in it, and notes their calls and timers in `uncommitted`.
   * The chain breaks if that shows that the members will not apply one of the runs.
   */
  replay(speculation: Speculation, uncommitted: Uncommitted): void {
    this.isBroken = !this.replayFlights(speculation, uncommitted)
  }

  private replayFlights(speculation: Speculation, uncommitted: Uncommitted): boolean {
    for (const { operation, hasLanded } of this.flights) {
      // The other type, `repeat`, only asks for the outcome of an earlier call, and has no writes.
      if (hasLanded || operation.type !== 'run') continue
      if (!speculation.follow(operation)) return false
      uncommitted.add(operation)
    }
    return true
  }

  propose(job: Job, operation: JobOperation): void {
    const flight = new Flight(this, job, operation)

    this.flights.push(flight)
    // `sendAccepted` proposes the operation even while the member is closing, and returns its encoded size.
    flight.bytes = this.parts.member.sendAccepted(operation, flight)
    this.bytesInFlight += flight.bytes
  }

  /** Called directly after the flight's operation was applied, so the state still shows its effect. */
  applied(flight: Flight): void {
    const { job, operation } = flight
    const { state } = this.parts.machine

    const isVoid = isVoidAfterApplying(operation, state)
    if (isVoid) this.voided.push(job)
    else job.applied()

    if (isVoid) this.isBroken = true
    this.land(flight)
  }

  failed(flight: Flight, failure: Failure): void {
    flight.job.dropped(failure)
    this.isBroken = true
    this.land(flight)
  }

  private land(flight: Flight): void {
    assert(!flight.hasLanded, 'an operation gets one response')
    flight.hasLanded = true
    this.bytesInFlight -= flight.bytes
    while (this.flights.first?.hasLanded === true) this.flights.shift()

    if (this.flights.length === 0 && this.isBroken) this.startNewChain()
    this.parts.landed()
  }

  private startNewChain(): void {
    this.parts.restart(this.voided)
    this.voided = []
    this.isBroken = false
  }

  /** Gives up the jobs that are in flight or wait to start again. */
  dropAll(reason: Failure): void {
    for (const flight of this.flights) if (!flight.hasLanded) flight.job.dropped(reason)
    for (const job of this.voided.splice(0)) job.dropped(reason)
  }
}

// With `execution: 'leader'`, only the leader executes commands, and the log carries each command's writes as a _run_.
// Those writes are right only for the state from which they were computed. So each run leaves a unique number on the
// state, its _stamp_, and names the stamp that it expects to find there. A run that finds another stamp is _void_, and
// has no effect.
//
// For example, a leader computes run 8 on top of run 7, but run 7 is never committed. Run 8 then finds the stamp 6
// instead of 7, and is void.

/** Whether an operation that has just been applied has had no effect. `state` is the state right after it. */
function isVoidAfterApplying(operation: JobOperation, state: ReplicatedMachine['state']): boolean {
  // The leader sends a `repeat` instead of a run for a call that it believes has run before, to get the stored outcome.
  // If the call is new to the state after all, there is no such outcome.
  if (operation.type === 'repeat') return state.isNew(operation.command)

  // A run leaves its stamp on the state, unless it has found the wrong stamp there or its writes have failed.
  return state.stamp !== operation.stamp
}

/**
 * Returns a random number between 2⁵² and 2⁵² + 2⁵¹, from which the stamps of one process count up.
 *
 * A state that no run has stamped uses its count of commands as its stamp, and these numbers are larger than any such
 * count. They also leave 2⁵¹ safe integers above them, which would take a process centuries to use up.
 */
function firstStampFrom(seed: string): number {
  // 13 hexadecimal digits are 52 bits.
  const random52Bits = Number.parseInt(sha256(encodeUtf8(seed)).slice(0, 13), 16)
  return 2 ** 52 + Math.floor(random52Bits / 2)
}
