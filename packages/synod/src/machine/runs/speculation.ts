/**
 * The leader does not wait for one run to be committed before it runs the next command. It therefore runs commands on a
 * _speculative_ state: the applied state plus the runs that are still in flight. If one of those runs is lost, the
 * later ones must not be applied either. For that purpose each state has a unique number, its _stamp_. A run's _basis_
 * is the stamp of the state that its command saw, and members apply the run only to that state.
 *
 * For example, the applied state has the stamp 7, run A is in flight, and a new command arrives:
 *
 * | Step | Run | Stamp of the speculative state |
 * |---|---|---|
 * | A speculation begins | | 7 |
 * | `follow` repeats A's writes | A has the basis 7 and the stamp 901 | 901 |
 * | `runCall` runs the new command | B gets the basis 901 and the stamp 902 | 902 |
 *
 * The speculation then ends, and its writes are undone. If A is lost, no state ever has the stamp 901, so B is skipped.
 *
 * @module
 */
import { present } from '../../core/index.ts'
import { usualCommandRules, type CommandRules } from '../log/levels.ts'
import type { CommandOperation, Requested, RunOperation } from '../log/operations.ts'
import type { MachineState } from '../apply/machine-state.ts'
import { StorageFailure } from '../contract/storage.ts'
import { clockMax } from '../system/limits.ts'
import { answerText, outcomeText } from '../system/outcome-text.ts'
import { Requests } from '../system/requests.ts'
import type { TimedRow } from '../system/row-text.ts'
import { sumOfTimer } from '../system/timer-tables.ts'
import { thrownOf } from '../values/thrown.ts'
import { randomOf, Transaction } from '../apply/transaction.ts'
import { decodeValue, encodeValue } from '../values/values.ts'
import { rowSumChangeSince, type WriteRecorder } from './write-recorder.ts'
import { Writes } from './writes.ts'

export interface SpeculationParts {
  /** The applied state. */
  readonly state: MachineState
  /** The leader's clock. */
  readonly time: number
  /**
   * The flags that the storage obeys while it runs a new command, such as how strictly it checks the command. They are
   * not the same as `state.rules`, which says which features the cluster's upgrades have turned on.
   */
  readonly rules: CommandRules
  /** Returns a stamp that no other run has. */
  readonly nextStamp: () => number
  /** Called with the error of each rejected command. The log does not keep the error's stack trace, but this has it. */
  readonly thrown: (error: unknown) => void
}

/** What a command has done: its outcome, its writes, and the effects, timers and events that it has requested. */
type Changes = Pick<RunOperation, 'outcome' | 'writes' | 'effects' | 'requested' | 'rowSumChange'>

const nothingRequested: Requested = { timers: [], events: [] }

/**
 * Runs commands on the speculative state, and describes each as a run. It writes to the storage, so it must be used
 * inside `WriteRecorder.speculate`, which undoes those writes afterward. It changes no other part of the state.
 */
export class Speculation {
  private readonly parts: SpeculationParts
  /** The part of the storage that can `record` the writes of a command, and `replay` recorded writes. */
  private readonly recorder: WriteRecorder
  /** The stamp of the speculative state. */
  private stamp: number
  /** The time of the speculative state. It never goes back, even if the leader's clock does. */
  private now: number

  constructor(parts: SpeculationParts) {
    const { state, time } = parts

    this.parts = parts
    this.recorder = present(state.recorder, 'the storage can record its writes')
    this.stamp = state.stamp
    this.now = Math.max(state.clock, Math.min(time, clockMax))
  }

  /**
   * Repeats the writes of a run that is proposed but not yet applied, so that later commands see them. Returns false,
   * and changes nothing, if members will not apply it: it was made on another state, or for another `version` of the
   * user's state machine, or its writes fail.
   */
  follow(run: RunOperation): boolean {
    const { state } = this.parts
    if (run.basis !== this.stamp || run.version !== state.version) return false

    // Members replay every run with the default flags, whichever ones its command ran with, so do the same here.
    state.inForce.command = usualCommandRules
    try {
      // The stamp and the time seed the random numbers, so the replay draws the same ones on every member.
      this.recorder.replay(run.writes, { now: run.time, random: randomOf(run.stamp, run.time) })
    } catch (error) {
      // A local failure, such as a full disk, says nothing about the run. It must stop this member.
      if (error instanceof StorageFailure) throw error

      // The run will fail in the same way when it is applied, and its caller gets the error then.
      state.storage.rollback()
      return false
    }

    // `commit` keeps the writes only for the rest of the speculation.
    state.storage.commit()
    this.stamp = run.stamp
    this.now = Math.max(this.now, run.time)
    return true
  }

  /**
   * Runs a caller's command, which is encoded in `text`, and returns the run to propose. The other fields identify the
   * call. They are only copied into the run, so that members can skip a call that already has an outcome.
   */
  runCall({ session, sequence, lowest, key, client, text }: CommandOperation): RunOperation {
    const stamp = this.parts.nextStamp()
    const changes = this.record(stamp, text, undefined)
    return this.append({ type: 'call', session, sequence, lowest, key, client }, stamp, changes)
  }

  /** Runs a timer's command, and returns the run to propose. If `failure` is given, the run only reports that error. */
  runTimer(timer: TimedRow, failure?: Error): RunOperation {
    const { system, rules: clusterRules } = this.parts.state
    const { name, time, value: encodedCommand } = timer

    // A timer fires once, so the run cancels it. That request comes first, so that the command can set it again.
    const requests = new Requests(system, clusterRules)
    requests.cancel(name)

    const stamp = this.parts.nextStamp()
    const changes = failure === undefined ? this.record(stamp, encodedCommand, requests) : rejection(failure)

    // The timer may be set again, with the same name and time, before the run is applied. A hash of its command lets
    // the members tell the two timers apart.
    const commandHash = sumOfTimer(timer)
    return this.append({ type: 'timer', name, time, sum: commandHash }, stamp, changes)
  }

  /** The time of the commands that run now. */
  get time(): number {
    return this.now
  }

  /**
   * Runs an encoded command. Unless it throws, its writes stay for the rest of the speculation. `requests` is set only
   * for a timer's command. It already holds the timer's cancellation, and the command's own requests are added to it.
   */
  private record(stamp: number, text: string, requests: Requests | undefined): Changes {
    const { state, rules: commandFlags, thrown } = this.parts
    const command = decodeValue(text)

    // The command has no log index yet.
    const index = 0
    // Only commands in the log format of the earliest releases are not strict.
    const isStrict = true
    const transaction = new Transaction(state, index, state.version, this.now, isStrict)
    transaction.requests = requests
    state.inForce.command = commandFlags

    try {
      const writes = new Writes()
      const rowSumBefore = this.recorder.rowSum()
      const answer = this.recorder.record(command, transaction.contextFor(stamp), writes)

      const rowSumChange = state.rules.checkedRuns ? rowSumChangeSince(rowSumBefore, this.recorder) : undefined
      const changes = changesOf(transaction, answer, writes, rowSumChange)
      state.storage.commit()
      return changes
    } catch (error) {
      if (error instanceof StorageFailure) throw error

      state.storage.rollback()
      thrown(error)
      return rejection(error)
    } finally {
      transaction.isClosed = true
    }
  }

  /** Describes the changes as the run that follows all earlier ones. `subject` names its call or timer. */
  private append(subject: RunOperation['subject'], stamp: number, changes: Changes): RunOperation {
    const { outcome, writes, effects, requested, rowSumChange } = changes
    const { version } = this.parts.state
    const basis = this.stamp

    this.stamp = stamp
    const time = this.now
    return { type: 'run', basis, version, stamp, subject, time, outcome, writes, effects, requested, rowSumChange }
  }
}

/** Collects what a command has done. Throws if that cannot be encoded, or does not fit into a log entry. */
function changesOf(
  transaction: Transaction,
  answer: unknown,
  writes: Writes,
  rowSumChange: number | undefined,
): Changes {
  const outcome = answerText(answer)
  const effects = transaction.effects?.map((effect) => encodeValue(effect, 'effect')) ?? []
  const requested = transaction.requests ?? nothingRequested

  // These texts share the log entry with the writes. A timer that is only a name is a cancellation.
  const otherTexts = [outcome, ...effects, ...requested.events]
  for (const timer of requested.timers) otherTexts.push(typeof timer === 'string' ? timer : timer.name + timer.value)

  const encodedWrites = writes.textIfFitsWith(otherTexts)
  return { outcome, writes: encodedWrites, effects, requested, rowSumChange }
}

/**
 * The changes of a rejected command: none, apart from its outcome. Members usually vote on a rejection, since a command
 * may throw on only some of them. `isLogged` says that this error comes from the log, and needs no vote.
 */
function rejection(error: unknown): Changes {
  const outcome = outcomeText({ ...thrownOf(error), isLogged: true })
  return { outcome, writes: '', effects: [], requested: nothingRequested }
}
