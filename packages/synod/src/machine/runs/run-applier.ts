/**
 * Applies runs, on every member. README.md explains stamps, and when a run is void.
 *
 * @module
 */
import { present, type NodeId } from '../../core/index.ts'
import type { CommandRunner } from '../apply/command-runner.ts'
import type { Sessions } from '../apply/sessions.ts'
import type { Deduplicator } from '../apply/deduplicator.ts'
import { usualCommandRules } from '../log/levels.ts'
import type { CallIdentity, CommandOperation, PartOperation, RunOperation, TimerSubject } from '../log/operations.ts'
import type { Outcome } from '../values/outcome.ts'
import type { Entry, StateParts } from '../apply/state-parts.ts'
import type { Place } from '../contract/guard.ts'
import { StorageFailure } from '../contract/storage.ts'
import { parseOutcome } from '../system/outcome-text.ts'
import { sumOfTimer } from '../system/timer-tables.ts'
import type { TimerRunner } from '../apply/timer-runner.ts'
import { randomOfRun } from '../apply/random.ts'
import { decodeValue } from '../values/values.ts'
import type { Speculation, SpeculationHost } from './speculation.ts'
import type { WriteLock } from './write-lock.ts'
import { rowSumChangeSince, type PageRecorder } from './write-recorder.ts'

const nothing = (): void => undefined

const noRecorderMessage =
  "the log has the writes of a command that ran with `execution: 'leader'`, but this machine cannot apply them: pass " +
  'a result of `sqlite` or `collections`'

/** The parts of `MachineState` that a run uses. */
interface RunHost extends SpeculationHost {
  readonly speculation: Speculation
  readonly writeLock: WriteLock
  readonly sessions: Sessions
  /** Stores the outcome of each call, so that a retry does not take effect again. */
  readonly deduplicator: Deduplicator
}

export class RunApplier {
  private readonly state: RunHost
  private readonly parts: StateParts
  private readonly runner: CommandRunner
  private readonly timerRunner: TimerRunner

  constructor(state: RunHost, parts: StateParts, runner: CommandRunner, timerRunner: TimerRunner) {
    this.state = state
    this.parts = parts
    this.runner = runner
    this.timerRunner = timerRunner
  }

  /** Applies what a command or a transaction did on one member. The run is void unless it was made on this very state. */
  apply(entry: Entry, run: RunOperation): void {
    if (this.isVoid(run)) return

    const { subject } = run
    if (subject.type === 'call') this.applyCallRun(entry, run, subject)
    else this.applyTimerRun(entry, run, subject)
  }

  /** The run of a timer may be void for one more reason, which `applyTimerRun` checks. */
  private isVoid({ basis, version, stamp, subject, pages, maker }: RunOperation): boolean {
    const { state } = this
    if (basis !== state.stamp || version !== state.version) return true
    if (subject.type === 'timer') return false

    // An earlier attempt may have given the call an outcome.
    if (!state.deduplicator.isNew(subject) || this.isLockedOut(subject, maker)) return true
    return pages !== undefined && pages.parts > 0 && this.pageRecorder.stagedParts(stamp) !== pages.parts
  }

  private get pageRecorder(): PageRecorder {
    return present(this.state.recorder?.pages, 'the log has pages only at a version whose storage can apply them')
  }

  /** Returns false if the part is skipped. */
  stage(part: PartOperation): boolean {
    if (part.basis !== this.state.stamp || this.isLockedOut(part)) return false
    if (part.position !== this.pageRecorder.stagedParts(part.stamp)) return false

    this.pageRecorder.stage(part.stamp, part.bytes)
    return true
  }

  /** Makes way for a run that is about to be applied, and does some of the work for a large one. Returns true if more is left. */
  prepare(run: RunOperation): boolean {
    const hasParts = run.pages !== undefined && run.pages.parts > 0
    const isRunning = this.state.recorder?.pages?.isRunning === true
    if ((!hasParts && !isRunning) || this.isVoid(run) || this.state.speculation.canKeep(run)) return false

    return this.pageRecorder.awaitsStatement() || (hasParts && this.pageRecorder.prepareStaged())
  }

  private applyCallRun(entry: Entry, run: RunOperation, subject: CallIdentity): void {
    // A run does not include the command's text. That is needed only to recognize a repeated call, and this one is new.
    const commandText = ''
    const outcome = this.state.deduplicator.once(entry.index, subject, commandText, () => this.performRun(entry, run))
    // If the caller waits at this member, this is how it gets the outcome.
    this.parts.observer?.concluded?.(subject, outcome)
  }

  /** Whether a member other than the run's maker holds the write lock. By default, the call's own member has made it. */
  private isLockedOut({ session }: Pick<CallIdentity, 'session'>, maker?: NodeId): boolean {
    const { writeLock, sessions } = this.state
    const { holder } = writeLock
    return holder !== undefined && holder.member !== (maker ?? sessions.owners.get(session)?.member)
  }

  /** Applies the run of a timer's command, unless the timer has been cancelled or replaced since the leader ran it. */
  private applyTimerRun(entry: Entry, run: RunOperation, subject: TimerSubject): void {
    // The hash tells the timer from a replacement with the same name and time.
    const timer = this.state.system.timers.pending.get(subject.name)
    if (timer?.time !== subject.time || sumOfTimer(timer) !== subject.sum) return

    const outcome = this.performRun(entry, run)
    if (outcome.type === 'thrown') this.timerRunner.fail(timer, run.time, outcome)
  }

  /** Makes a run's writes, and returns the outcome that its command had. */
  private performRun(entry: Entry, run: RunOperation): Outcome {
    if (!this.parts.code.canRead(this.state.version)) throw this.parts.code.unsupported(this.state.version)

    const place = { index: entry.index, version: this.state.version }
    return this.state.speculation.canKeep(run) ? this.keepRun(place, run) : this.replayRun(place, run)
  }

  /** This member has made the run, and still has its writes. */
  private keepRun(place: Place, run: RunOperation): Outcome {
    const { speculation } = this.state

    // The guard may reject the run all the same, if the replay has failed on the other members.
    const failure = this.runner.attemptChange(place, nothing, () => speculation.discard())
    if (failure !== undefined) return failure

    const isChanged = speculation.keep()
    return this.finishRun(run, parseOutcome(run.outcome), isChanged)
  }

  private replayRun(place: Place, run: RunOperation): Outcome {
    const { recorder, storage } = this.state
    if (recorder === undefined) throw new StorageFailure(noRecorderMessage, { code: 'incompatible' })

    // The replay sees the same time and the same random numbers as the command did on the leader.
    const inputs = { now: run.time, random: randomOfRun(run) }
    // A run gets the default flags.
    this.state.inForce.command = usualCommandRules

    // The writes are rejected only if a member's state or library differs from the leader's, and the members then vote
    // on whether the run counts as applied or as rejected.
    const rowSumBefore = recorder.rowSum()
    const { writes, pages } = run
    const replay = (): void => (pages === undefined ? recorder.replay(writes, inputs) : this.pageRecorder.replay(pages))
    const failure = this.runner.attemptChange(place, replay)
    if (failure !== undefined) return failure

    // A replay that differs from the command is kept all the same, because the caller may already have its result from
    // another member. The difference is reported before the commit, so that nothing is served from the new state.
    const isChecked = run.rowSumChange !== undefined
    if (isChecked && rowSumChangeSince(rowSumBefore, recorder) !== run.rowSumChange)
      this.parts.observer?.replayDiffered?.(place.index)

    // The replay is accepted. The command itself may still have thrown on the leader, which the run records.
    const outcome = parseOutcome(run.outcome)
    if (outcome.type === 'thrown') storage.rollback()
    const isChanged = outcome.type !== 'thrown' && storage.commit()
    return this.finishRun(run, outcome, isChanged)
  }

  /** Adds the command's effects, and its timers and events (`requested`), and gives the state the run's stamp. */
  private finishRun(run: RunOperation, outcome: Outcome, isChanged: boolean): Outcome {
    if (outcome.type !== 'thrown')
      this.runner.complete(isChanged, run.time, run.effects.map(decodeValue), run.requested)

    this.state.lastRun = run.stamp
    return outcome
  }

  /**
   * Handles a call whose command need not run: reports the stored outcome of a retried call, or the call's refusal.
   */
  repeatOutcome(entry: Entry, command: CommandOperation): void {
    if (this.state.deduplicator.isNew(command)) return

    // `once` needs a function that runs the command, but will not call it. If it did, `present` would fail.
    const apply = (): Outcome => present<Outcome>(undefined, 'a call that is not new has an outcome')
    const outcome = this.state.deduplicator.once(entry.index, command, command.text, apply)
    this.parts.observer?.concluded?.(command, outcome)
  }
}
