import { isError } from '../../core/index.ts'
import { attemptsOfOthers, commandNameIn, isAttemptedBy } from '../../machine/index.ts'
import type { Handlers, MachineState, TimedRow } from '../../machine/index.ts'
import type { ClusterClock } from '../cluster-clock.ts'
import type { LocalMember } from '../local-member.ts'
import type { Executor } from './executor.ts'
import type { JobOperation, Turn } from './job.ts'

interface TimerJobsParts {
  readonly member: Pick<LocalMember, 'submit'>
  readonly machine: Pick<MachineState, 'system' | 'clock' | 'rules'>
  readonly handlers: Handlers
  readonly clock: Pick<ClusterClock, 'reading'>
  readonly executor: Pick<Executor, 'id' | 'add'>
}

/**
 * A timer fails once this many leaders were lost with it. Two could be bad luck, and the first may have had many timers
 * at once.
 */
const attemptsMax = 3

/**
 * Lets the executor run the commands of due timers. A timer is stored, so one whose command hangs or crashes the process
 * would meet every new leader. Each attempt is therefore committed before the command runs.
 */
export class TimerJobs {
  private readonly parts: TimerJobsParts

  constructor(parts: TimerJobsParts) {
    this.parts = parts
  }

  /** Fires up to `count` due timers. Returns false if one could not be fired, so that the caller pauses and retries. */
  async fire(count: number): Promise<boolean> {
    const { member, machine, executor } = this.parts
    // The cluster level does not allow commands to run on the leader yet.
    if (!machine.rules.runs) return false

    const names = this.nextTimers(count).map(({ name }) => name)
    const attempted = await member.submit({ type: 'attemptTimers', executor: executor.id, names })
    if (isError(attempted)) return false

    const results = await Promise.all(names.map(async (name) => this.run(name)))
    return !results.includes(false)
  }

  /**
   * Returns the due timers to fire together. A _suspect_ is a timer that an earlier leader has attempted and not
   * finished. It runs alone, so that the loss of another leader counts against no other timer.
   */
  private nextTimers(count: number): TimedRow[] {
    const { machine, clock, executor } = this.parts
    const due = machine.system.timers.pending.earliest(Math.max(machine.clock, clock.reading), count)

    const suspect = due.findIndex((timer) => attemptsOfOthers(timer, executor.id) > 0)
    // Take the timers before the suspect, or only the suspect if it comes first.
    return suspect < 0 ? due : due.slice(0, Math.max(1, suspect))
  }

  /** Gives one timer to the executor. Resolves with false if that gives it up. */
  private async run(name: string): Promise<boolean> {
    return new Promise((resolve) => {
      this.parts.executor.add({
        until: Infinity,
        start: (turn) => this.start(name, turn),
        applied: () => resolve(true),
        dropped: () => resolve(false),
      })
    })
  }

  /** Runs the timer's command. Returns undefined to skip the timer, which the next `fire` then considers again. */
  private start(name: string, { state, uncommitted, speculation }: Turn): JobOperation | undefined {
    const { handlers, executor } = this.parts

    // A command may have replaced or cancelled the timer since its attempt was committed.
    const timer = state.system.timers.pending.get(name)
    if (timer === undefined || !isAttemptedBy(timer, executor.id)) return undefined
    if (timer.time > speculation.time || uncommitted.holdsBack(timer)) return undefined

    // The version may have changed too. The timer then waits for code that has its command.
    const command = commandNameIn(timer.value)
    if (command !== undefined && handlers.at(state.version)?.commands.has(command) !== true) return undefined

    const hasFailed = attemptsOfOthers(timer, executor.id) >= attemptsMax
    return speculation.runTimer(timer, hasFailed ? abandoned() : undefined)
  }
}

function abandoned(): Error {
  const message = `${attemptsMax} leaders were lost while they had this timer, so its command may block or crash them`
  return Object.assign(new Error(message), { code: 'abandoned' })
}
