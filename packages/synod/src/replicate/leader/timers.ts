import { isError, type Logger, type Rejected } from '../../core/index.ts'
import type { MachineCode, MachineState, Operation } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import type { ExecutionChoice } from '../execution/choice.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import type { Events } from '../streams/events.ts'
import { suspendOrResume } from './timer-suspension.ts'

interface TimersParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'alarm' | 'submit' | 'isUnreachable'>
  readonly machine: Pick<MachineState, 'system' | 'clock' | 'version'>
  readonly execution: Pick<ExecutionChoice, 'current'>
  readonly code: MachineCode
  readonly clock: Pick<ClusterClock, 'read' | 'reading' | 'estimate'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly events: Pick<Events, 'report'>
  readonly log: Logger
}

/** Due timers are fired in groups, whose size adapts within these limits. */
const groupSize = { min: 8, max: 1024 }
/**
 * Callers' commands wait behind a group. So if a group takes this much longer than the fastest, the next is smaller.
 */
const toleratedDelayMs = 25
/** Timers follow the wall clock, which can jump without affecting an alarm. So the leader wakes at least this often. */
const sleepMaxMs = 1000

/**
 * A command can set a timer, which runs another command later. The timers are part of the replicated state, and this
 * class makes the leader fire them when they are due.
 *
 * A deployment may remove the command that a timer is to run. The leader then _suspends_ the timers with that command,
 * which moves them from the state's `pending` timers to its `waiting` ones. It _resumes_ them when all members have the
 * command again. Suspending and resuming always come before firing.
 *
 * The leader fires timers only by a clock that it has verified with the other members.
 *
 * One alarm drives all of this. It runs `advance` when the earliest timer is due, and whenever something has changed.
 */
export class Timers {
  private readonly parts: TimersParts
  private readonly alarm: Alarm
  /** Whether an operation to fire, suspend or resume timers is in progress. */
  private isBusy = false

  // What `advance` found when it last ran. After each applied entry, `hasChanges` compares the state with these.

  /** The time of the earliest pending timer. Infinity if there was none for this member to fire. */
  private awaitedTime = Infinity
  /** The machine's version, and the number of suspended timers. */
  private readonly seen = { version: 0, waiting: 0 }

  constructor(parts: TimersParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())
  }

  /** Subscribes to every change that can give the leader work. */
  start(): void {
    const { state, signals, machine } = this.parts
    for (const signal of [state.changed, signals.statusChanged, signals.clockChecked]) signal.on(this.alarm.soon)

    signals.applied.on(() => {
      if (this.hasChanges && this.mayFire) this.alarm.soon()
    })
    // A member that becomes unreachable may have been the only obstacle to resuming timers.
    signals.healthChanged.on(() => {
      if (machine.system.timers.waiting.size > 0) this.alarm.soon()
    })
    signals.timerRejected.on(({ name, command, error }) => this.reportRejection(name, command, error))
  }

  /** Whether `advance` must run again: a timer is now due earlier, or timers may have to be suspended or resumed. */
  private get hasChanges(): boolean {
    const { system, version } = this.parts.machine
    const { pending, waiting } = system.timers
    return pending.firstTime < this.awaitedTime || version !== this.seen.version || waiting.size !== this.seen.waiting
  }

  private get mayFire(): boolean {
    const { state, member } = this.parts
    return state.allows.leaderWork && member.status.leading
  }

  /** Starts the work that is due, or sets the alarm for the earliest timer. */
  private advance(): void {
    const { machine } = this.parts
    if (this.isBusy) return

    const { pending, waiting } = machine.system.timers
    this.seen.version = machine.version
    this.seen.waiting = waiting.size
    this.awaitedTime = this.mayFire ? pending.firstTime : Infinity

    // The limit of 1 is enough to learn whether any timer is due.
    if (this.neededSuspendOrResume() !== undefined || this.countDue(1) > 0) {
      void this.doDueWork()
      return
    }
    if (this.awaitedTime !== Infinity) this.alarm.after(this.timeToSleep())
  }

  /** Returns how long to wait for the earliest timer, which `countDue` has just found not to be due. */
  private timeToSleep(): number {
    const { clock } = this.parts

    // The end of a verification calls `advance` anyway, so without an estimate the longest sleep will do.
    const now = clock.estimate()
    if (now === undefined) return sleepMaxMs
    if (now < this.awaitedTime) return Math.min(this.awaitedTime - now, sleepMaxMs)

    // The timer is due after all. Either `countDue` could not read the clock, because a verification is in progress, or
    // the timer has become due since `countDue` read it.
    const isVerified = clock.read()
    return isVerified ? 0 : sleepMaxMs
  }

  /** Returns the operation that suspends or resumes timers, if one is needed. */
  private neededSuspendOrResume(): Operation | undefined {
    return this.mayFire ? suspendOrResume(this.parts) : undefined
  }

  /** Returns the number of timers that can be fired now, up to `limit`. */
  private countDue(limit: number): number {
    const { machine, clock } = this.parts
    const timers = machine.system.timers.pending
    if (timers.size === 0 || !this.mayFire) return 0

    // Reading the clock may start a verification with the other members, which an idle cluster should not need. So
    // first use the estimate, which costs nothing. `machine.clock` is the time that the state has reached.
    const estimatedNow = Math.max(machine.clock, clock.estimate() ?? 0)
    if (timers.firstTime > estimatedNow) return 0

    if (!clock.read()) return 0

    return timers.countThrough(Math.max(machine.clock, clock.reading), limit)
  }

  /** Suspends or resumes timers if that is needed, and otherwise fires the due ones. */
  private async doDueWork(): Promise<void> {
    this.isBusy = true
    const operation = this.neededSuspendOrResume()
    const hasSucceeded =
      operation === undefined ? await this.fireInGroups() : !isError(await this.parts.member.submit(operation))
    this.isBusy = false

    if (hasSucceeded) this.alarm.soon()
    else this.alarm.after(retryMs)
  }

  /**
   * Fires the due timers in groups, whose size doubles while they stay fast. Returns false if an operation has failed.
   */
  private async fireInGroups(): Promise<boolean> {
    const { member, execution } = this.parts
    let fastest = Infinity

    let count = this.countDue(groupSize.min)
    while (count > 0 && this.neededSuspendOrResume() === undefined) {
      const began = member.now()
      const hasFired = await execution.current.fire(count)
      if (!hasFired) return false

      const took = member.now() - began
      fastest = Math.min(fastest, took)
      const wasSlow = took > fastest + toleratedDelayMs
      const nextSize = wasSlow ? Math.floor(count / 2) : 2 * count
      count = this.countDue(Math.max(groupSize.min, Math.min(nextSize, groupSize.max)))
    }
    return true
  }

  private reportRejection(name: string, command: unknown, error: Rejected): void {
    const { log, events } = this.parts

    log.error('a timer’s command was rejected, and is kept as failed: see `synod replicate timers`', { name, error })
    events.report({ type: 'timer-rejected', name, command, error })
  }
}
