import type { CommandHost, CommandRunner } from './command-runner.ts'
import type { Outcome, Thrown } from '../values/outcome.ts'
import type { Entry, StateParts } from './state-parts.ts'
import { clockMax } from '../system/limits.ts'
import { Requests } from '../system/requests.ts'
import type { TimedRow } from '../system/row-text.ts'
import type { TimerChange } from '../system/timer-tables.ts'
import { rejectionOf } from '../values/thrown.ts'
import { decodeValue } from '../values/values.ts'

/**
 * Performs the log's operations on timers, for `MachineState`. A _timer_ is a command that is scheduled for later. In
 * its row, `value` is the encoded command.
 *
 * In the methods below, `entry` is the log entry that holds the operation, and `time` is the clock of the member that
 * has proposed it. `state.clock` is the cluster's time so far. It never goes back, so the later of the two counts.
 */
export class TimerRunner {
  private readonly state: CommandHost
  private readonly parts: StateParts
  private readonly runner: CommandRunner

  constructor(state: CommandHost, parts: StateParts, runner: CommandRunner) {
    this.state = state
    this.parts = parts
    this.runner = runner
  }

  /** Applies the command of the earliest timer, if that is due. */
  fire(entry: Entry, time: number, isAmongDialects: boolean): void {
    const { timers } = this.state.system
    const timer = timers.pending.first()
    if (timer === undefined || timer.time > Math.max(this.state.clock, time)) return

    // The timer's removal comes first, so that the command can set a new timer with the same name.
    const requests = new Requests(this.state.system, this.state.rules)
    requests.cancel(timer.name)

    const command = { text: timer.value, time, isStrict: true, isAmongDialects }
    const outcome = this.runner.applyCommand(entry, command, requests)

    // A rejected command does not commit, so its timer is still pending, and has to be removed now.
    if (outcome.type === 'thrown') this.fail(timer, time, outcome)
  }

  /**
   * Removes a timer whose command was rejected, and keeps it in a list of failed ones. Earlier releases have no such
   * list. So until an upgrade of the cluster turns on `rules.keptTimers`, the timer is simply deleted.
   */
  fail(timer: TimedRow, time: number, outcome: Thrown): void {
    const { observer, guard } = this.parts
    const { timers } = this.state.system
    if (guard?.hasStopped === true) return

    if (this.state.rules.keptTimers) {
      const failedAt = Math.min(Math.max(this.state.clock, time), clockMax)
      for (const { name } of timers.fail(timer, failedAt, outcome)) observer?.timerDropped?.(name)
    } else {
      timers.pending.deleteFirst()
    }

    observer?.timerRejected?.(timer.name, decodeValue(timer.value), rejectionOf(outcome, this.runner.lastError))
  }

  /** Suspends, resumes, retries or drops timers. The result lists their names. */
  change(entry: Entry, change: TimerChange): Outcome {
    const { timers } = this.state.system
    const affected = timers.affectedBy(change)
    const outcome: Outcome = { type: 'answer', answer: affected.map(({ name }) => name) }
    if (affected.length === 0) return outcome

    // The change alters the state's checksum. Members compare checksums after the same number of commands, so the
    // change must count as a command. `conclude` counts it, and returns the same outcome unless the guard rejects it.
    const finalOutcome = this.runner.conclude(entry.index, outcome)
    const isAccepted = finalOutcome === outcome
    if (isAccepted) timers.change(change, affected)
    return finalOutcome
  }
}
