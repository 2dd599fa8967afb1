// Fires timers by giving the executor a job for each.
//
// If a timer's command hangs or crashes the leader, the timer is still stored, so the next leader would run it and fail
// too, and so on forever. Therefore a leader first commits a log entry that says "I am attempting these timers". Later
// leaders count the unfinished attempts, and give up on a timer that has too many. A timer that is merely slow succeeds
// at the second attempt, for which the leader announces a pause.

import { isError, Writer } from '../../core/index.ts'
import { attemptsOfOthers, commandNameIn, isAttemptedBy } from '../../machine/index.ts'
import type { Handlers, MachineState, TimedRow } from '../../machine/index.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import { tooSlow } from './abandonment.ts'
import type { Executor } from './executor.ts'
import type { JobOperation, Turn } from './job.ts'
import { writeOverrun, type Overrun } from './messages.ts'

interface TimerJobsParts {
  readonly member: Pick<LocalMember, 'submit' | 'enter' | 'sendToPeers'>
  readonly machine: Pick<MachineState, 'system' | 'clock'>
  readonly handlers: Handlers
  readonly clock: Pick<ClusterClock, 'reading'>
  /** This leader's executor. Its `id` identifies the leader in a timer's list of attempts. */
  readonly executor: Pick<Executor, 'id' | 'add'>
  readonly signals: Signals
  readonly commandTimeLimit: number
}

/**
 * A timer fails after this many leaders were lost while they attempted it. A limit of two would be too strict: the
 * first leader may have been lost to another timer that it attempted at the same time, and the second by bad luck.
 */
const attemptsMax = 3

export class TimerJobs {
  private readonly parts: TimerJobsParts
  /** The latest timer whose command has exceeded the time limit, on this member or on another. */
  private overrun: Overrun | undefined

  constructor(parts: TimerJobsParts) {
    this.parts = parts

    // An operator may retry a failed timer, and it then gets a fresh chance.
    parts.signals.timerRejected.on(({ name }) => {
      if (name === this.overrun?.name) this.overrun = undefined
    })
  }

  noteOverrun(overrun: Overrun): void {
    this.overrun = overrun
  }

  /** Fires up to `count` timers that are due. Returns false if the caller should pause and then try again. */
  async fire(count: number): Promise<boolean> {
    const { member, executor } = this.parts

    const timers = this.chooseTimers(count)
    const names = timers.map(({ name }) => name)
    const attemptOutcome = await member.submit({ type: 'attemptTimers', executor: executor.id, names })
    if (isError(attemptOutcome)) return false

    const jobOutcomes = await Promise.all(timers.map(async (timer) => this.addJob(timer)))
    return !jobOutcomes.includes('dropped')
  }

  /**
   * Returns the due timers to attempt together, earliest first. A timer that an earlier leader has attempted but not
   * finished is a _suspect_. A suspect runs alone, so that no innocent timer is blamed if this leader is lost too.
   */
  private chooseTimers(count: number): TimedRow[] {
    const { machine, clock, executor } = this.parts

    // Time must not go back, even if this member's clock is behind.
    const now = Math.max(machine.clock, clock.reading)
    const due = machine.system.timers.pending.earliest(now, count)

    const suspectIndex = due.findIndex((timer) => attemptsOfOthers(timer, executor.id) > 0)
    // If the suspect comes first, take only the suspect. Otherwise take the timers before it, or all if there is none.
    if (suspectIndex === 0) return due.slice(0, 1)
    return suspectIndex < 0 ? due : due.slice(0, suspectIndex)
  }

  /** Queues a job for the timer. Resolves when the job has finished, or when the executor has given it up. */
  private async addJob(timer: TimedRow): Promise<'finished' | 'dropped'> {
    const { machine, executor } = this.parts
    const { name, time } = timer
    // A new leader may have chosen the timer before it had applied its predecessor's attempt.
    const attempted = machine.system.timers.pending.get(name) ?? timer

    return new Promise((resolve) => {
      executor.add({
        // The job has no deadline by which it must start.
        until: Infinity,
        text: timer.value,
        isSuspect: attemptsOfOthers(attempted, executor.id) > 0,
        start: (turn) => this.startJob(name, turn),
        // The timer's attempts are in the log, so nobody needs to be told.
        overran: (tookMs) => {
          void this.reportOverrun({ type: 'overrun', name, time, executor: executor.id, tookMs })
          return undefined
        },
        applied: () => resolve('finished'),
        dropped: () => resolve('dropped'),
      })
    })
  }

  /**
   * Makes the next attempt of the timer fail it instead of running it, on whichever member leads. If the message is
   * lost, the timer still fails after `attemptsMax` leaders.
   */
  private async reportOverrun(overrun: Overrun): Promise<void> {
    const { member, executor } = this.parts
    this.noteOverrun(overrun)

    // This is called inside the member, which must finish its event before it gets more work.
    await Promise.resolve()
    // The peers may have closed their connections. An operation that does nothing is applied once they are back.
    await member.submit({ type: 'attemptTimers', executor: executor.id, names: [] })

    const out = new Writer(64)
    writeOverrun(out, overrun)
    member.enter(() => member.sendToPeers(out.written))
  }

  /**
   * Runs the timer's command when the job's turn has come, and returns the log operation with the command's writes.
   * Returns undefined to skip the timer. If the timer is still pending, a later call of `fire` picks it up again.
   */
  private startJob(name: string, { state, uncommitted, speculation }: Turn): JobOperation | undefined {
    const { handlers, executor } = this.parts

    // Since the attempt was committed, another command may have cancelled the timer, or replaced it with a new one.
    const timer = state.system.timers.pending.get(name)
    if (timer === undefined || !isAttemptedBy(timer, executor.id)) return undefined

    // The command must not see a time before the timer's own.
    const isTooEarly = timer.time > speculation.time
    if (isTooEarly) return undefined

    // An uncommitted job may have changed this timer, or may have set another timer that must fire first.
    if (uncommitted.holdsBack(timer)) return undefined

    // The state machine may have moved to a version that lacks the timer's command. The timer then waits for code that
    // has the command. A command that has no name cannot be looked up, and is simply run.
    const commandName = commandNameIn(timer.value)
    if (commandName !== undefined && handlers.at(state.version)?.commands.has(commandName) !== true) return undefined

    return speculation.runTimer(timer, this.reasonToGiveUp(timer))
  }

  /** Returns the timer's error if its command must not run again. */
  private reasonToGiveUp(timer: TimedRow): Error | undefined {
    const { executor, commandTimeLimit } = this.parts
    const { overrun } = this

    const hasOverrun =
      overrun?.name === timer.name && overrun.time === timer.time && isAttemptedBy(timer, overrun.executor)
    if (hasOverrun) return errorWith('too-slow', tooSlow(overrun.tookMs, commandTimeLimit).message)

    if (attemptsOfOthers(timer, executor.id) < attemptsMax) return undefined
    return errorWith(
      'abandoned',
      `${attemptsMax} leaders were lost while they had this timer, so its command may crash them, or block them for ` +
        `longer than \`commandTimeLimit\`, which is ${commandTimeLimit} ms`,
    )
  }
}

function errorWith(code: string, message: string): Error {
  return Object.assign(new Error(message), { code })
}
