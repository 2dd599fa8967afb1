import { isError, type Logger, type Rejected } from '../../core/index.ts'
import { handlersOf } from '../../machine/index.ts'
import type { MachineCode, MachineState, Operation } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../alarm.ts'
import type { ClusterClock } from '../cluster-clock.ts'
import type { ExecutionChoice } from '../execution/choice.ts'
import type { LocalMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'
import type { Events } from '../streams/events.ts'
import { membersWithOtherCommands } from './published.ts'

interface TimersParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'alarm' | 'submit' | 'isUnreachable'>
  readonly machine: Pick<MachineState, 'system' | 'clock' | 'rules' | 'version'>
  readonly execution: Pick<ExecutionChoice, 'current'>
  readonly code: MachineCode
  readonly clock: Pick<ClusterClock, 'read' | 'reading' | 'estimate'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly events: Pick<Events, 'report'>
  readonly log: Logger
}

/** Limits on the number of timers in flight. */
const batch = { min: 8, max: 1024 }
/** A batch shrinks if it takes this much longer than the fastest one, since callers' commands wait behind it. */
const delayMs = 25
/** An alarm follows the monotonic clock, so the leader checks this often whether its wall clock has jumped. */
const sleepMaxMs = 1000

/**
 * Lets the leader fire the timers that are due. Before that, it suspends the timers whose command its code lacks, and
 * resumes those whose command all members have. In the replicated state, a suspended timer is `waiting`, and one that
 * fires at its time is `pending`.
 */
export class Timers {
  private readonly parts: TimersParts
  private readonly alarm: Alarm
  private isFiring = false
  /** The time of the earliest timer when the alarm was last set. */
  private awaited = Infinity
  /** The machine's version and the number of waiting timers when the alarm was last set. */
  private readonly seen = { version: 0, waiting: 0 }

  constructor(parts: TimersParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())
  }

  start(): void {
    const { state, signals, machine } = this.parts
    for (const signal of [state.changed, signals.statusChanged, signals.clockChecked]) signal.on(this.alarm.soon)

    signals.applied.on(() => {
      if (this.hasChanges && this.mayFire) this.alarm.soon()
    })
    signals.healthChanged.on(() => {
      if (machine.system.timers.waiting.size > 0) this.alarm.soon()
    })
    signals.timerDropped.on((name) => {
      this.parts.log.error('too many timers have failed, so the oldest failure was dropped', { name })
    })
    signals.timerRejected.on(({ name, command, error }) => this.rejected(name, command, error))
  }

  /** Whether the timers have changed in a way that the alarm does not cover. */
  private get hasChanges(): boolean {
    const { system, version } = this.parts.machine
    const { pending, waiting } = system.timers
    return pending.firstTime < this.awaited || version !== this.seen.version || waiting.size !== this.seen.waiting
  }

  private get mayFire(): boolean {
    const { state, member } = this.parts
    return state.allows.leaderWork && member.status.leading
  }

  private advance(): void {
    const { machine, clock } = this.parts
    if (this.isFiring) return

    const { pending, waiting } = machine.system.timers
    this.seen.version = machine.version
    this.seen.waiting = waiting.size
    this.awaited = this.mayFire ? pending.firstTime : Infinity

    if (this.suspendOrResume() !== undefined || this.countDue(1) > 0) {
      void this.fire()
      return
    }
    if (this.awaited === Infinity) return

    // There is no estimate while the clock is being checked. The end of that check calls `advance` again.
    const timeLeft = this.awaited - (clock.estimate() ?? -Infinity)
    this.alarm.after(timeLeft > 0 ? Math.min(timeLeft, sleepMaxMs) : sleepMaxMs)
  }

  /** Returns the operation that suspends or resumes timers, if one is needed. */
  private suspendOrResume(): Operation | undefined {
    const { machine, code } = this.parts
    if (!machine.rules.keptTimers || !this.mayFire) return undefined

    // `declared` is undefined for a machine with an `apply`, which takes any command.
    const declared = handlersOf(code.machine)?.at(machine.version)?.commands
    const { pendingCommands, waitingCommands } = machine.system.timers
    if (declared !== undefined) {
      for (const command of pendingCommands.keys())
        if (!declared.has(command)) return { type: 'suspendTimers', command }
    }

    const command = [...waitingCommands.keys()].find((name) => declared?.has(name) ?? true)
    return command !== undefined && this.allHaveSameCommands() ? { type: 'resumeTimers', command } : undefined
  }

  /** A deployment can bring a command back without a new version. A member that still lacks it would have to stop. */
  private allHaveSameCommands(): boolean {
    const { member, machine, code } = this.parts
    const { committedMembership } = member.status
    const others = membersWithOtherCommands(committedMembership, code, machine.version)

    // As in a switch of the version, a non-voting member that is gone delays nobody.
    return others.every((other) => !committedMembership.voters.includes(other) && member.isUnreachable(other))
  }

  /** Returns the number of timers that can be fired now, up to `limit`. */
  private countDue(limit: number): number {
    const { machine, clock } = this.parts
    const timers = machine.system.timers.pending
    if (timers.size === 0 || !this.mayFire) return 0

    // The estimate comes first, because `read` may begin a check of the clock, which an idle cluster should not need.
    if (timers.firstTime > Math.max(machine.clock, clock.estimate() ?? 0) || !clock.read()) return 0
    return timers.countThrough(Math.max(machine.clock, clock.reading), limit)
  }

  private async fire(): Promise<void> {
    this.isFiring = true
    const operation = this.suspendOrResume()
    const hasSucceeded =
      operation === undefined ? await this.fireBatches() : !isError(await this.parts.member.submit(operation))
    this.isFiring = false

    if (hasSucceeded) this.alarm.soon()
    else this.alarm.after(retryMs)
  }

  /** Fires the due timers in batches, whose size doubles while they stay fast. Returns false if an operation has failed. */
  private async fireBatches(): Promise<boolean> {
    const { member, execution } = this.parts
    let fastest = Infinity

    let count = this.countDue(batch.min)
    while (count > 0 && this.suspendOrResume() === undefined) {
      const began = member.now()
      const hasFired = await execution.current.fire(count)
      if (!hasFired) return false

      const took = member.now() - began
      fastest = Math.min(fastest, took)
      const next = took > fastest + delayMs ? count >> 1 : 2 * count
      count = this.countDue(Math.max(batch.min, Math.min(next, batch.max)))
    }
    return true
  }

  private rejected(name: string, command: unknown, error: Rejected): void {
    const { machine, log, events } = this.parts

    const fate = machine.rules.keptTimers ? 'is kept as failed: see `synod replicate timers`' : 'will not be retried'
    log.error(`a timer’s command was rejected, and ${fate}`, { name, error })
    events.report({ type: 'timer-rejected', name, command, error })
  }
}
