import { assert, encodeUtf8, Rejected, sha256, Unknown, type Failure } from '../../core/index.ts'
import {
  usualCommandRules,
  type MachineContext,
  type ReplicatedMachine,
  type Speculation,
} from '../../machine/index.ts'
import { retryMs, type Alarm } from '../alarm.ts'
import { Queue } from '../calls/queue.ts'
import type { ClusterClock } from '../cluster-clock.ts'
import type { LocalMember } from '../local-member.ts'
import type { MemberHost } from '../member-host.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import { hasDialects } from '../upgrade/libraries.ts'
import type { Job, JobOperation } from './job.ts'
import { Uncommitted } from './uncommitted.ts'

interface ExecutorParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'alarm' | 'enter' | 'requestTick' | 'sendAccepted'>
  readonly machine: Pick<ReplicatedMachine, 'state' | 'canSpeculate' | 'speculate'>
  readonly host: Pick<MemberHost, 'seed'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly state: ReplicaState
  readonly signals: Signals
}

/** How long commands may run before the member gets to send their writes, and to serve its peers. */
const sliceMs = 10
/** Each speculation first repeats the runs in flight. The next one waits this many times as long as that took. */
const pauseFactor = 3
/** These limits leave capacity within the member's own limits for all other operations. */
const inFlightMax = 8192
const bytesInFlightMax = 32 * 2 ** 20
/** How often to check whether a busy storage has become ready. */
const busyMs = 2

/** A job whose operation is _in flight_: proposed, and not yet applied. The member reports its end to this object. */
class Flight implements MachineContext {
  readonly job: Job
  readonly operation: JobOperation
  bytes = 0
  /** Whether the operation has been applied, or has failed. */
  hasLanded = false
  private readonly executor: Executor

  constructor(executor: Executor, job: Job, operation: JobOperation) {
    this.executor = executor
    this.job = job
    this.operation = operation
  }

  applied(): void {
    this.executor.applied(this)
  }

  /** Only reads are notified of this. */
  readable(): void {}

  failed(failure: Failure): void {
    this.executor.failed(this, failure)
  }
}

/**
 * On the leader, with `execution: 'leader'`: runs the command of each _job_ (a call or a timer), and proposes the
 * results.
 *
 * A command runs in a _speculation_, a transaction that is rolled back. Its _run_ records its writes and its outcome, and
 * is what all members apply from the log. Each run has a unique _stamp_, and names the stamp of the state on which it ran.
 * If the state has another stamp when the run is applied, the run is _void_, and has no effect.
 *
 * The executor does not wait for one run before it starts the next, so the runs in flight form a chain. If one of them is
 * not applied, the chain is broken, and the later ones will be void. The executor then waits until all have ended, and
 * starts their jobs again in the same order.
 */
export class Executor {
  /** Distinguishes this process from other executors. */
  readonly id: number
  private readonly parts: ExecutorParts
  private readonly member: ExecutorParts['member']
  private readonly alarm: Alarm
  private waiting = new Queue<Job>()
  /** In the order in which they were proposed. The first one has not landed. */
  private readonly flights = new Queue<Flight>()
  private bytesInFlight = 0
  /** The jobs whose operations were void. */
  private voided: Job[] = []
  private isChainBroken = false
  private lastStamp: number
  private pausedUntil = 0
  /** Whether `takeTurn` is to run commands at the end of the member's next tick. */
  private isTurnDue = false

  constructor(parts: ExecutorParts) {
    const { member, state, signals, host } = parts
    this.parts = parts
    this.member = member
    this.alarm = member.alarm(() => this.advance())
    this.id = firstStampFrom(host.seed())
    this.lastStamp = this.id

    for (const signal of [state.changed, signals.statusChanged, signals.clockChecked]) signal.on(this.wake)
    state.changed.on(() => {
      if (state.name === 'stopped') queueMicrotask(() => this.end())
    })
  }

  add(job: Job): void {
    this.waiting.push(job)
    this.alarm.soon()
  }

  private readonly wake = (): void => {
    if (this.waiting.length > 0) this.alarm.soon()
  }

  // Deciding when to run. The commands run at the end of a tick, so that all jobs of that tick share one speculation.

  /** Called outside the member. */
  private advance(): void {
    const { member } = this
    if (this.waiting.length === 0) return
    if (!member.status.leading) return member.enter(() => this.dropWaiting(notLeading()))

    const delay = this.delay()
    member.enter(() => {
      if (delay > 0) return this.dropOverdue(member.now())

      this.isTurnDue = true
      member.requestTick()
    })
    if (delay > 0) this.alarm.after(delay)
  }

  /** Returns 0 if commands may run now, and otherwise the longest time to wait before the next check. */
  private delay(): number {
    const { machine, clock } = this.parts
    if (!this.mayRun || !clock.read()) return retryMs
    if (!machine.canSpeculate) return busyMs

    return this.flights.length === 0 ? 0 : Math.max(0, this.pausedUntil - this.member.now())
  }

  private get mayRun(): boolean {
    const { state, machine } = this.parts
    const isReady = state.allows.calls && machine.state.rules.runs && machine.state.recorder !== undefined
    return isReady && this.member.status.leading && !this.isChainBroken && this.hasCapacity
  }

  private get hasCapacity(): boolean {
    return this.flights.length < inFlightMax && this.bytesInFlight < bytesInFlightMax
  }

  // Running

  /** Called inside the member, before it proposes the operations of its tick. */
  takeTurn(): void {
    const { machine, clock } = this.parts
    if (!this.isTurnDue) return
    this.isTurnDue = false

    if (this.mayRun && machine.canSpeculate) {
      const isAmongDialects = hasDialects(this.member.status.membership)
      const rules = { ...usualCommandRules, isAmongDialects }
      machine.speculate({ time: clock.reading, rules, nextStamp: this.nextStamp }, (speculation) =>
        this.run(speculation),
      )
    }
    this.wake()
  }

  private readonly nextStamp = (): number => ++this.lastStamp

  /** Starts waiting jobs on top of the runs in flight, until the time slice ends. */
  private run(speculation: Speculation): void {
    const { member } = this
    const uncommitted = new Uncommitted()
    const turn = { state: this.parts.machine.state, uncommitted, speculation, member }

    const began = member.now()
    this.isChainBroken = !this.followFlights(speculation, uncommitted)
    if (this.isChainBroken) return

    let now = member.now()
    const followingMs = now - began
    const sliceEnd = now + Math.max(sliceMs, followingMs)

    this.dropOverdue(now)
    while (this.hasCapacity && now < sliceEnd) {
      const job = this.waiting.shift()
      if (job === undefined) break

      const operation = job.start(turn)
      if (operation === undefined) job.applied()
      else this.propose(job, operation)

      if (operation?.type === 'run') uncommitted.add(operation)
      now = member.now()
    }

    this.pausedUntil = now + pauseFactor * followingMs
  }

  /** Replays the runs in flight in the speculation. Returns false if one of them will not be applied. */
  private followFlights(speculation: Speculation, uncommitted: Uncommitted): boolean {
    for (const { operation, hasLanded } of this.flights) {
      if (hasLanded || operation.type !== 'run') continue
      if (!speculation.follow(operation)) return false
      uncommitted.add(operation)
    }
    return true
  }

  private propose(job: Job, operation: JobOperation): void {
    const flight = new Flight(this, job, operation)

    this.flights.push(flight)
    flight.bytes = this.member.sendAccepted(operation, flight)
    this.bytesInFlight += flight.bytes
  }

  // Results

  /** Called inside the member, directly after the operation. */
  applied(flight: Flight): void {
    const { job, operation } = flight
    const { state } = this.parts.machine

    // A `repeat` asks for the recorded outcome of a call, so it is void if the call has none. A run that has taken
    // effect leaves its stamp on the state. Otherwise it was void, or its writes have failed.
    const isVoid = operation.type === 'repeat' ? state.isNew(operation.command) : state.stamp !== operation.stamp
    if (isVoid) this.voided.push(job)
    else job.applied()

    this.land(flight, !isVoid)
  }

  failed(flight: Flight, failure: Failure): void {
    flight.job.dropped(failure)
    this.land(flight, false)
  }

  private land(flight: Flight, hasTakenEffect: boolean): void {
    assert(!flight.hasLanded, 'an operation gets one response')
    flight.hasLanded = true
    this.bytesInFlight -= flight.bytes
    while (this.flights.first?.hasLanded === true) this.flights.shift()

    if (!hasTakenEffect) this.isChainBroken = true
    if (this.flights.length === 0 && this.isChainBroken) this.startNewChain()
    this.wake()
  }

  private startNewChain(): void {
    const waiting = new Queue<Job>()
    for (const job of [...this.voided, ...this.waiting]) waiting.push(job)

    this.waiting = waiting
    this.voided = []
    this.isChainBroken = false
  }

  // Giving up

  private dropOverdue(now: number): void {
    while (this.waiting.first !== undefined && this.waiting.first.until <= now) this.waiting.shift()?.dropped(overdue())
  }

  private dropWaiting(reason: Failure): void {
    for (let job = this.waiting.shift(); job !== undefined; job = this.waiting.shift()) job.dropped(reason)
  }

  /** The member has stopped, perhaps without responding. */
  private end(): void {
    const stopped = new Unknown('this member has stopped', { code: 'stopping' })

    for (const flight of this.flights) if (!flight.hasLanded) flight.job.dropped(stopped)
    for (const job of this.voided.splice(0)) job.dropped(stopped)
    this.dropWaiting(stopped)
  }
}

export function notLeading(): Rejected {
  return new Rejected('the leader changed before it ran the command', { code: 'no-leader' })
}

function overdue(): Rejected {
  return new Rejected('timed out while the command waited at the leader: it was not applied', { code: 'overloaded' })
}

/**
 * Stamps count up from one of 2⁵¹ random numbers. They are larger than any count of commands, and a process would need
 * centuries to exhaust the safe integers above them.
 */
function firstStampFrom(seed: string): number {
  const random52Bits = Number.parseInt(sha256(encodeUtf8(seed)).slice(0, 13), 16)
  return 2 ** 52 + Math.floor(random52Bits / 2)
}
