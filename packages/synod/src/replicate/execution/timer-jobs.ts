// Fires timers in a cluster that uses `execution: 'leader'`. A timer is a command that is stored in the replicated
// state until its time comes. In this mode only the leader runs commands, one _job_ at a time in its _executor_, and
// then replicates their writes.
//
// That creates a danger. If a timer's command hangs or crashes the leader, the timer is still stored, so the next
// leader would run it and fail too, and so on forever. Therefore a leader first commits a log entry that says "I am
// attempting these timers". Later leaders count the unfinished attempts, and give up on a timer that has too many.

import { isError } from '../../core/index.ts'
import { attemptsOfOthers, commandNameIn, isAttemptedBy } from '../../machine/index.ts'
import type { Handlers, MachineState, TimedRow } from '../../machine/index.ts'
import type { ClusterClock } from '../cluster-clock.ts'
import type { LocalMember } from '../local-member.ts'
import type { Executor } from './executor.ts'
import type { JobOperation, Turn } from './job.ts'

interface TimerJobsParts {
  readonly member: Pick<LocalMember, 'submit'>
  /** The replicated state, which holds the timers. */
  readonly machine: Pick<MachineState, 'system' | 'clock' | 'rules'>
  /** The commands that this member's code defines, for each version of the application's state machine. */
  readonly handlers: Handlers
  readonly clock: Pick<ClusterClock, 'reading'>
  /** This leader's executor. Its `id` identifies the leader in a timer's list of attempts. */
  readonly executor: Pick<Executor, 'id' | 'add'>
}

/**
 * A timer fails after this many leaders were lost while they attempted it. A limit of two would be too strict: the
 * first leader may have been lost to another timer that it attempted at the same time, and the second by bad luck.
 */
const attemptsMax = 3

export class TimerJobs {
  private readonly parts: TimerJobsParts

  constructor(parts: TimerJobsParts) {
    this.parts = parts
  }

  /** Fires up to `count` timers that are due. Returns false if the caller should pause and then try again. */
  async fire(count: number): Promise<boolean> {
    const { member, machine, executor } = this.parts

    // `rules.runs` says that all members can apply a leader's writes. It is false until the cluster has finalized its
    // upgrade from a release that cannot.
    const mayRunOnLeader = machine.rules.runs
    if (!mayRunOnLeader) return false

    const names = this.chooseTimers(count).map(({ name }) => name)
    const attemptOutcome = await member.submit({ type: 'attemptTimers', executor: executor.id, names })
    if (isError(attemptOutcome)) return false

    const jobOutcomes = await Promise.all(names.map(async (name) => this.addJob(name)))
    return !jobOutcomes.includes('dropped')
  }

  /**
   * Returns the due timers to attempt together, earliest first. A timer that an earlier leader has attempted but not
   * finished is a _suspect_. A suspect runs alone, so that no innocent timer is blamed if this leader is lost too.
   */
  private chooseTimers(count: number): TimedRow[] {
    const { machine, clock, executor } = this.parts

    // `machine.clock` is the time of the latest command. Time must not go back, even if this member's clock is behind.
    const now = Math.max(machine.clock, clock.reading)
    const due = machine.system.timers.pending.earliest(now, count)

    const suspectIndex = due.findIndex((timer) => attemptsOfOthers(timer, executor.id) > 0)
    // If the suspect comes first, take only the suspect. Otherwise take the timers before it, or all if there is none.
    if (suspectIndex === 0) return due.slice(0, 1)
    return suspectIndex < 0 ? due : due.slice(0, suspectIndex)
  }

  /** Queues a job for the timer. Resolves when the job has finished, or when the executor has given it up. */
  private async addJob(name: string): Promise<'finished' | 'dropped'> {
    return new Promise((resolve) => {
      this.parts.executor.add({
        // The job has no deadline by which it must start.
        until: Infinity,
        start: (turn) => this.startJob(name, turn),
        applied: () => resolve('finished'),
        dropped: () => resolve('dropped'),
      })
    })
  }

  /**
   * Runs the timer's command when the job's turn has come, and returns the log operation with the command's writes.
   * Returns undefined to skip the timer. If the timer is still pending, a later call of `fire` picks it up again.
   *
   * The executor does not wait for one job's writes to be committed before it starts the next. `speculation` runs a
   * command on top of such writes, and `uncommitted` knows what the earlier jobs have done.
   */
  private startJob(name: string, { state, uncommitted, speculation }: Turn): JobOperation | undefined {
    const { handlers, executor } = this.parts

    // Since the attempt was committed, another command may have cancelled the timer, or replaced it with a new one.
    const timer = state.system.timers.pending.get(name)
    if (timer === undefined || !isAttemptedBy(timer, executor.id)) return undefined

    // `speculation.time` is the time that the command would see. It must not be before the timer's own time.
    const isTooEarly = timer.time > speculation.time
    if (isTooEarly) return undefined

    // An uncommitted job may have changed this timer, or may have set another timer that must fire first.
    if (uncommitted.holdsBack(timer)) return undefined

    // The state machine may have moved to a version that lacks the timer's command. The timer then waits for code that
    // has the command. A command that has no name cannot be looked up, and is simply run.
    const commandName = commandNameIn(timer.value)
    if (commandName !== undefined && handlers.at(state.version)?.commands.has(commandName) !== true) return undefined

    // When `runTimer` is given an error, it rejects the command with that error instead of running it.
    const hasTooManyAttempts = attemptsOfOthers(timer, executor.id) >= attemptsMax
    return speculation.runTimer(timer, hasTooManyAttempts ? abandonedError() : undefined)
  }
}

function abandonedError(): Error {
  const message = `${attemptsMax} leaders were lost while they had this timer, so its command may block or crash them`
  return Object.assign(new Error(message), { code: 'abandoned' })
}
