import { assert, type Failure } from '../../core/index.ts'
import type { MachineContext, ReplicatedMachine, Speculation } from '../../machine/index.ts'
import { Queue } from '../base/queue.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Job, JobOperation } from './job.ts'
import { isVoidAfterApplying } from './stamps.ts'
import type { Uncommitted } from './uncommitted.ts'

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
export class RunChain {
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
