/**
 * A member that makes runs does not wait for one to be committed before it makes the next. It therefore works on a
 * _speculative_ state: the applied state plus the runs that are still in flight. If one of those runs is lost, the
 * later ones must not be applied either. For that purpose each state has a unique number, its _stamp_. A run's _basis_
 * is the stamp of the state that its command saw, and members apply the run only to that state.
 *
 * The storage holds the speculative writes in a `Draft`. For example, the applied state has the stamp 7, run A is in
 * flight, and a new command arrives:
 *
 * | Step | Run | Stamp of the speculative state |
 * |---|---|---|
 * | There is no draft, so one is opened | | 7 |
 * | `follow` repeats A's writes | A has the basis 7 and the stamp 901 | 901 |
 * | `runCall` runs the new command | B gets the basis 901 and the stamp 902 | 902 |
 * | The log commits A, and `keep` takes its writes from the draft | | 902 |
 *
 * If A is lost instead, no applied state ever has the stamp 901, so B is skipped.
 *
 * @module
 */
import { assert, present, Queue, type NodeId } from '../../core/index.ts'
import { usualCommandRules, type CommandRules } from '../log/levels.ts'
import type { CallIdentity, CommandOperation, Requested, RunOperation } from '../log/operations.ts'
import type { CommandHost } from '../apply/command-runner.ts'
import { StorageFailure } from '../contract/storage.ts'
import { clockMax } from '../system/limits.ts'
import { answerText, outcomeText } from '../system/outcome-text.ts'
import { Requests } from '../system/requests.ts'
import type { TimedRow } from '../system/row-text.ts'
import { sumOfTimer } from '../system/timer-tables.ts'
import { thrownOf } from '../values/thrown.ts'
import { randomOfRun } from '../apply/random.ts'
import { Transaction } from '../apply/transaction.ts'
import { decodeValue, encodeValue } from '../values/values.ts'
import { operatorInputIn } from './operator-command.ts'
import { rowSumChangeSince } from './write-recorder.ts'
import type { ChangeInputs, Draft, InteractiveChange, WriteRecorder } from './write-recorder.ts'
import { Writes } from './writes.ts'

/** The parts of `MachineState` that runs use. */
export interface SpeculationHost extends CommandHost {
  /** The stamp of the applied state. Setting `lastRun` changes it. */
  readonly stamp: number
  /** Records and replays writes in the storage. Undefined if the storage cannot do that. */
  readonly recorder: WriteRecorder | undefined
}

/** What the maker of new runs provides. */
export interface RunMaker {
  /** Its runs that are proposed but not yet applied, oldest first. */
  readonly inFlight: readonly RunOperation[]
  /** Its clock. */
  readonly time: number
  /**
   * The flags that the storage obeys while it runs a new command, such as how strictly it checks the command. They are
   * not the same as `state.rules`, which says which features the cluster's upgrades have turned on.
   */
  readonly rules: CommandRules
  /** Returns a stamp that no other run has. */
  readonly nextStamp: () => number
  /** Returns a new, unpredictable seed for a command's random numbers. */
  readonly nextSeed: () => string
}

/** A tentative change that stays open between calls of `enter`, for as long as its draft does. */
export interface OpenChange {
  /** The storage's object through which the change is made. */
  readonly change: InteractiveChange
  readonly writes: Writes
  readonly time: number
  readonly rowSumBefore: number
}

/** What a command has done: its outcome, its writes, and the effects, timers and events that it has requested. */
type Changes = Pick<
  RunOperation,
  'outcome' | 'writes' | 'effects' | 'requested' | 'rowSumChange' | 'seed' | 'pages' | 'maker'
>

const nothingRequested: Requested = { timers: [], events: [] }

/** Makes runs on the speculative state. It changes nothing but the storage's draft. */
export class Speculation {
  private readonly state: SpeculationHost
  /** Called with the error of each rejected command. The log does not keep the error's stack trace, but this has it. */
  private readonly thrown: (error: unknown) => void
  private draft: Draft | undefined
  /** The runs whose writes are in the draft, oldest first. `isChanged` is false if a run has certainly written nothing. */
  private drafted = new Queue<{ readonly run: RunOperation; readonly isChanged: boolean }>()
  /** The stamp of the speculative state. */
  private stamp = 0
  /** The time of the speculative state. It never goes back, even if the maker's clock does. */
  private now = 0
  private unfinished: OpenChange | undefined
  /** Set only while `enter` runs. */
  private maker: RunMaker | undefined

  constructor(state: SpeculationHost, thrown: (error: unknown) => void) {
    this.state = state
    this.thrown = thrown
  }

  private get recorder(): WriteRecorder {
    return present(this.state.recorder, 'the storage can record its writes')
  }

  // Entering the speculative state

  /**
   * Calls `work` on the state after the maker's runs in flight. Returns false instead if members will not apply one of
   * those runs.
   */
  enter(maker: RunMaker, work: () => void): boolean {
    const isReusable = this.isDraftAfter(maker.inFlight)
    if (!isReusable) this.openDraft()

    let hasFollowed = false
    this.maker = maker
    try {
      present(this.draft, 'a draft is open').enter(() => {
        hasFollowed = isReusable || maker.inFlight.every((run) => this.follow(run))
        if (!hasFollowed) return

        this.now = Math.max(this.now, Math.min(maker.time, clockMax))
        this.state.inForce.command = maker.rules
        work()
      })
    } finally {
      this.maker = undefined
    }

    if (!hasFollowed) this.discard()
    return hasFollowed
  }

  /** Whether the draft holds exactly these runs, on top of the applied state. A stamp stands for all earlier runs. */
  private isDraftAfter(inFlight: readonly RunOperation[]): boolean {
    const { stamp: appliedStamp } = this.state
    const basis = this.drafted.first?.run.basis ?? this.stamp
    const wantedStamp = inFlight.at(-1)?.stamp ?? appliedStamp

    return this.draft?.canGrow === true && basis === appliedStamp && this.stamp === wantedStamp
  }

  private openDraft(): void {
    this.discard()

    this.draft = this.recorder.openDraft()
    this.stamp = this.state.stamp
    this.now = this.state.clock
  }

  /**
   * Repeats the writes of a run in flight, so that later commands see them. Returns false if members will not apply it:
   * it was made on another state, or for another `version` of the user's state machine, or its writes fail.
   */
  private follow(run: RunOperation): boolean {
    const { state } = this
    if (run.basis !== this.stamp || run.version !== state.version) return false

    // Pages cannot be put back into a draft. The maker waits until the run is applied or void.
    if (run.pages !== undefined) return false

    // Members replay every run with the default flags, whichever ones its command ran with, so do the same here.
    state.inForce.command = usualCommandRules
    try {
      this.recorder.replay(run.writes, { now: run.time, random: randomOfRun(run) })
    } catch (error) {
      // A local failure, such as a full disk, says nothing about the run. It must stop this member.
      if (error instanceof StorageFailure) throw error

      // The run will fail in the same way when it is applied, and its caller gets the error then.
      state.storage.rollback()
      return false
    }

    this.addToDraft(run, state.storage.commit())
    this.now = Math.max(this.now, run.time)
    return true
  }

  private addToDraft(run: RunOperation, isChanged: boolean): void {
    present(this.draft, 'a draft is open').endRun()
    this.drafted.push({ run, isChanged })
    this.stamp = run.stamp
  }

  /** The time of the commands that run now. */
  get time(): number {
    return this.now
  }

  // Commands

  /**
   * Runs a caller's command, which is encoded in `text`, and returns the run to propose. The other fields identify the
   * call. They are only copied into the run, so that members can skip a call that already has an outcome.
   */
  runCall(command: CommandOperation): RunOperation {
    return this.runCommand(subjectOf(command), command.text, undefined)
  }

  /** Runs a timer's command, and returns the run to propose. If `failure` is given, the run only reports that error. */
  runTimer(timer: TimedRow, failure?: Error): RunOperation {
    const { system, rules: clusterRules } = this.state
    const { name, time, value: encodedCommand } = timer

    // The timer may be set again, with the same name and time, before the run is applied. A hash of its command lets
    // the members tell the two timers apart.
    const subject = { type: 'timer', name, time, sum: sumOfTimer(timer) } as const
    if (failure !== undefined) return this.append(subject, this.nextStamp(), this.now, rejection(failure), false)

    // A timer fires once, so the run cancels it. That request comes first, so that the command can set it again.
    const requests = new Requests(system, clusterRules)
    requests.cancel(name)
    return this.runCommand(subject, encodedCommand, requests)
  }

  /**
   * Runs an encoded command. Unless it throws, its writes stay in the draft. `requests` is set only for a timer's
   * command. It already holds the timer's cancellation, and the command's own requests are added to it.
   */
  private runCommand(subject: RunOperation['subject'], text: string, requests: Requests | undefined): RunOperation {
    const { state, recorder } = this
    const stamp = this.nextStamp()
    const operatorInput = operatorInputIn(text)
    const command = operatorInput ?? decodeValue(text)

    // The command has no log index yet.
    const index = 0
    // Only commands in the log format of the earliest releases are not strict.
    const isStrict = true
    const transaction = new Transaction(state, index, state.version, this.now, isStrict)
    transaction.requests = requests

    let changes: Changes
    let isChanged = false
    try {
      const writes = new Writes()
      const rowSumBefore = recorder.rowSum()
      // The run needs a seed only if the command draws a random number.
      let seed: string | undefined
      const context = transaction.contextFor(stamp, () => (seed ??= this.currentMaker.nextSeed()))
      const answer =
        operatorInput !== undefined && recorder.recordSql !== undefined
          ? recorder.recordSql(command, context, writes)
          : recorder.record(command, context, writes)

      const rowSumChange = rowSumChangeSince(rowSumBefore, recorder)
      changes = changesOf(transaction, answer, writes, { rowSumChange, seed })
      isChanged = state.storage.commit()
    } catch (error) {
      if (error instanceof StorageFailure) throw error

      state.storage.rollback()
      this.thrown(error)
      changes = rejection(error)
    } finally {
      transaction.isClosed = true
    }

    return this.append(subject, stamp, this.now, changes, isChanged)
  }

  private get currentMaker(): RunMaker {
    return present(this.maker, 'runs are made inside `enter`')
  }

  private nextStamp(): number {
    return this.currentMaker.nextStamp()
  }

  /** Describes the changes as the run that follows all earlier ones. `subject` names its call or timer. */
  private append(
    subject: RunOperation['subject'],
    stamp: number,
    time: number,
    { outcome, writes, effects, requested, rowSumChange, seed, pages, maker }: Changes,
    isChanged: boolean,
  ): RunOperation {
    assert(this.unfinished === undefined, 'a run ends outside any open change')
    const { version } = this.state
    const basis = this.stamp

    const run = {
      type: 'run',
      basis,
      version,
      stamp,
      subject,
      time,
      outcome,
      writes,
      effects,
      requested,
      rowSumChange,
      seed,
      pages,
      maker,
    } as const
    this.addToDraft(run, isChanged)
    return run
  }

  // Interactive transactions

  /** The change that `beginChange` has returned, unless it has ended, or its draft was replaced. */
  get openChange(): OpenChange | undefined {
    return this.unfinished
  }

  beginChange(inputs: ChangeInputs): OpenChange {
    assert(this.unfinished === undefined, 'only one change is open at a time')
    const { recorder } = this

    const writes = new Writes()
    const rowSumBefore = recorder.rowSum()
    const change = present(recorder.beginChange?.(inputs, writes), 'the storage has interactive transactions')

    this.unfinished = { change, writes, time: inputs.now, rowSumBefore }
    return this.unfinished
  }

  /**
   * Keeps the open change in the draft, and returns the run to propose. `answer` gives its result, once the change is
   * finished. If that throws, or the storage refuses the change, or it is too large, this throws and leaves it open.
   */
  commitChange(call: CallIdentity, answer: () => unknown, maker?: NodeId): RunOperation {
    const { change, writes, time, rowSumBefore } = present(this.unfinished, 'a change is open')
    change.finish()

    const outcome = answerText(answer())
    const text = writes.textIfFitsWith([outcome])
    const rowSumChange = rowSumChangeSince(rowSumBefore, this.recorder)
    const changes = {
      outcome,
      writes: text,
      effects: [],
      requested: nothingRequested,
      rowSumChange,
      pages: change.pages,
      maker,
    }

    this.unfinished = undefined
    const isChanged = this.state.storage.commit()
    return this.append(subjectOf(call), this.nextStamp(), time, changes, isChanged)
  }

  /** Undoes the open change, if there is one. */
  rollBackChange(): void {
    if (this.unfinished === undefined) return

    this.unfinished = undefined
    this.state.storage.rollback()
  }

  /** Returns a run that writes nothing. If members apply it, the speculative state has really existed at that point. */
  emptyRun(call: CallIdentity, answer: number): RunOperation {
    const changes = { outcome: answerText(answer), writes: '', effects: [], requested: nothingRequested }
    return this.append(subjectOf(call), this.nextStamp(), this.now, changes, false)
  }

  /** Whether the draft still has this run. */
  holds(run: RunOperation): boolean {
    if (this.draft?.canKeepRun !== true || this.drafted.first?.run.basis !== this.state.stamp) return false

    // A maker's stamps increase.
    return run.stamp >= this.drafted.first.run.stamp && run.stamp <= this.stamp
  }

  // Applying runs

  /** Whether the writes of this run, which is about to be applied, are the oldest ones in the draft. */
  canKeep(run: RunOperation): boolean {
    return this.drafted.first?.run.stamp === run.stamp && this.draft?.canKeepRun === true
  }

  /** Makes the oldest run's writes a part of the applied state. Returns false if that is certainly unchanged. */
  keep(): boolean {
    const { run, isChanged } = present(this.drafted.shift(), 'the draft has a run')
    present(this.draft, 'a draft is open').keepRun(run.time)
    return isChanged
  }

  /** Undoes the writes of the runs that are not applied, and those of the open change. */
  discard(): void {
    const { draft } = this
    if (draft === undefined) return

    this.draft = undefined
    this.unfinished = undefined
    if (this.drafted.length > 0) this.drafted = new Queue()
    draft.discard()
  }
}

function subjectOf({ session, sequence, lowest, key, client }: CallIdentity): RunOperation['subject'] {
  return { type: 'call', session, sequence, lowest, key, client }
}

/** Collects what a command has done. Throws if that cannot be encoded, or does not fit into a log entry. */
function changesOf(
  transaction: Transaction,
  answer: unknown,
  writes: Writes,
  { rowSumChange, seed }: Pick<Changes, 'rowSumChange' | 'seed'>,
): Changes {
  const outcome = answerText(answer)
  const effects = transaction.effects?.map((effect) => encodeValue(effect, 'effect')) ?? []
  const requested = transaction.requests ?? nothingRequested

  // These texts share the log entry with the writes. A timer that is only a name is a cancellation.
  const otherTexts = [outcome, seed ?? '', ...effects, ...requested.events]
  for (const timer of requested.timers) otherTexts.push(typeof timer === 'string' ? timer : timer.name + timer.value)

  const encodedWrites = writes.textIfFitsWith(otherTexts)
  return { outcome, writes: encodedWrites, effects, requested, rowSumChange, seed }
}

/**
 * The changes of a rejected command: none, apart from its outcome. Members usually vote on a rejection, since a command
 * may throw on only some of them. `isLogged` says that this error comes from the log, and needs no vote.
 */
function rejection(error: unknown): Changes {
  const outcome = outcomeText({ ...thrownOf(error), isLogged: true })
  return { outcome, writes: '', effects: [], requested: nothingRequested }
}
