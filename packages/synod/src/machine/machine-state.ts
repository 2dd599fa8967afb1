/**
 * The replicated state of `replicate()`, and what each operation in the log does to it. `ReplicatedMachine` calls
 * `MachineState.perform` for every operation, in log order and on every member, so all of this is deterministic.
 *
 * Terms:
 * - A _command_ runs the user's code against the _storage_, which holds the user's data. The change is tentative until
 *   it is committed. If the code throws, the change is rolled back, and the command is _rejected_. Commands are
 *   numbered from 1 in log order, whether they are applied or rejected.
 * - The _outcome_ of a command is what its caller gets: the code's `answer`, or for a rejection, the error (`Thrown`).
 * - A command may request _effects_, which are work outside the cluster, and may set _timers_, which run a later
 *   command.
 * - The _guard_ has the last word on whether a command is applied or rejected. Members may have different code, so a
 *   command could throw on only some of them. The guard then postpones the command until the members have voted on its
 *   outcome, or halts this member.
 * - A _run_ is a command that only the leader has executed. The log holds its writes, which every member replays.
 * - The _version_ is that of the user's machine. Version 0 is a machine that declares none. An _upgrade_ switches to a
 *   later version, and runs the user's _migration_ to convert the state.
 * - The _cluster level_ says which behaviors of Synod itself, called _rules_, are enabled. A _raise_ increases it, once
 *   all members run a release that supports the new level.
 * - Commands are normally _strict_: they may contain values beyond JSON, and are checked for mistakes in the user's
 *   code. Only the earliest releases of Synod proposed commands that are not strict.
 *
 * @module
 */
import { present, type Index } from '../core/index.ts'
import { Deduplicator } from './deduplicator.ts'
import { addReport, type DigestSchedule } from './digests/digest-schedule.ts'
import { extraSumsKeeperOf } from './digests/extra-sums.ts'
import type { Place } from './guard.ts'
import { handlersOf } from './handlers.ts'
import type { Head } from './log/head.ts'
import { newestLevel, rulesAt, unknownLevelMessage, usualCommandRules } from './log/levels.ts'
import type { CommandRules, Rules } from './log/levels.ts'
import type { CallIdentity, CommandOperation, Operation } from './log/operations.ts'
import type { Requested, RunOperation } from './log/operations.ts'
import type { MachineCode } from './machine-code.ts'
import { recorderOf, type WriteRecorder } from './runs/write-recorder.ts'
import type { Outcome, Thrown } from './outcome.ts'
import { Sessions } from './sessions.ts'
import { admit } from './signed/admission.ts'
import { readCommandBatch } from './signed/batch.ts'
import { SignedBatches } from './signed/signed-batches.ts'
import type { CommandInputs, Entry, StateParts } from './state-parts.ts'
import type { CommandContext } from './command-context.ts'
import { StorageFailure, type Storage } from './storage.ts'
import { clockMax, systemLimits } from './system/limits.ts'
import { parseOutcome } from './system/outcome-text.ts'
import { commitRequests, Requests } from './system/requests.ts'
import { SystemState } from './system/system-state.ts'
import type { TimedRow } from './system/row-text.ts'
import { sumOfTimer, type TimerChange } from './system/timer-tables.ts'
import { bareThrown, rejectionOf, thrownOf } from './thrown.ts'
import { randomOf, Transaction } from './transaction.ts'
import { decodeValue } from './values.ts'

/** After a restore from a backup, effect IDs jump to the time in milliseconds times this. See `enterLineage`. */
const effectIdsPerMs = 1000
/**
 * The highest ID to which they jump. Even if a clock is far ahead, that leaves 10¹⁵ safe integers for later effects.
 */
const effectJumpMax = 8e15

const noRecorderMessage =
  "the log has the writes of a command that ran with `execution: 'leader'`, but this machine cannot apply them: pass " +
  'a result of `sqlite` or `collections`'

/** The operation has changed nothing, and must be performed again once the guard stops waiting. */
export class Postponed extends Error {}

/** A command to apply, which comes from a caller or from a timer. `CommandRules` adds flags such as `isStrict`. */
type GivenCommand = Pick<CommandOperation, 'text' | 'time'> & CommandRules

/** The replicated state, which is the user's storage with sessions, effects and a version, and its operations. */
export class MachineState {
  /** How many commands were applied or rejected. A migration counts as one. */
  commands = 0
  /** The cluster's version. Before the first command, it may be older than all that this code supports. */
  version = 0
  /** The time of the latest command that was applied. */
  clock = 0
  /** The cluster level, which selects `rules`. */
  level = 0
  sessions: Sessions = new Sessions()
  /** Effects that are not yet performed, by ID. */
  effects: Map<number, unknown> = new Map()
  /** The ID of the newest effect. */
  lastEffect = 0
  /** Names the cluster's history. It changes when a restore or a recovery has lost the end of that history. */
  lineage: string | undefined
  /** When members next compare checksums of their states, and the checksums that they have reported. */
  schedule: DigestSchedule = { next: 1, reports: [] }
  /** The entry with the newest migration that this process has run. It is not replicated. */
  lastMigrationIndex: Index | undefined
  /** The timers, idempotency keys, events and clients. */
  system: SystemState
  readonly deduplicator: Deduplicator
  readonly signedBatches: SignedBatches
  readonly storage: Storage<unknown, unknown, unknown, unknown>
  /**
   * What the storage must know while it runs a command: the rules of the cluster level, and the command's own flags.
   * The storage keeps a reference to this object, and so sees every change of its two fields.
   */
  readonly inForce: { cluster: Rules; command: CommandRules } = { cluster: rulesAt(0), command: usualCommandRules }
  private readonly parts: StateParts
  /** The `stamp` after the last run. Undefined if something else has changed the state since. */
  private lastRun: number | undefined
  /** What the last command has thrown on this member. Unlike its outcome, that has a stack trace. */
  private lastError: unknown

  constructor(parts: StateParts) {
    this.parts = parts
    this.deduplicator = new Deduplicator(this, parts.options.isByzantine)
    this.signedBatches = new SignedBatches(this, parts.verifyBatch)
    this.storage = parts.code.machine.open({ ...parts.options, rules: this.inForce, isFinalized: () => this.level > 0 })

    const { options, limits = systemLimits, indexSeed: seed = 0 } = parts
    const isSaved = this.storage.files !== undefined
    this.system = new SystemState({ isSaved, isByzantine: options.isByzantine, limits, seed })
  }

  get code(): MachineCode {
    return this.parts.code
  }

  /** The rules of the cluster level. */
  get rules(): Rules {
    return this.inForce.cluster
  }

  /**
   * A number that identifies the current state. A run records the stamp of the state on which the leader executed it
   * (`basis`), and is applied only if the state still has that stamp.
   *
   * After a run, the stamp is a new number that the leader has chosen. After any other change, it is the count of
   * commands. No stamp is used twice: the count only grows, and the leader's numbers are larger than any count.
   */
  get stamp(): number {
    return this.lastRun ?? this.commands
  }

  /** Undefined unless the storage can record and replay writes at the current version. */
  get recorder(): WriteRecorder | undefined {
    return recorderOf(this.storage)
  }

  /** The position of the newest event. */
  get position(): string {
    return this.system.events.position
  }

  /** Whether this code can run the cluster's version. */
  get isSupported(): boolean {
    return this.parts.code.versions.includes(this.version)
  }

  /** Whether the state has a version that this code can only migrate. Nothing may read it until then. */
  get awaitsMigration(): boolean {
    return this.commands > 0 && !this.isSupported
  }

  /** The format of the state, such as `sqlite`. Undefined at version 0, whose stored data does not name a kind. */
  get kind(): string | undefined {
    return this.version === 0 ? undefined : this.parts.code.kinds.get(this.version)
  }

  private setVersion(version: number): void {
    this.version = version
    if (this.kind !== undefined) this.parts.observer?.reachedKind(this.kind)
  }

  private setLevel(level: number): void {
    this.level = level
    this.inForce.cluster = rulesAt(level)
  }

  /**
   * Performs the next operation of an entry, and returns its outcome if it has one for its caller. Throws `Postponed`,
   * or a `StorageFailure` if the member must halt.
   */
  perform(operation: Operation, entry: Entry): Outcome | undefined {
    switch (operation.type) {
      case 'open':
        this.sessions.open(operation.member, operation.opening)
        return undefined
      case 'inputs':
        // The time and the random seed for the entry's commands. They count only if they come first in the entry, that
        // is, if none of its operations is done yet.
        if (entry.done === 0) entry.inputs = operation
        if (operation.lineage !== undefined) this.enterLineage(operation.lineage, operation.time)
        return undefined
      case 'command':
        // A command may be in the log several times. `once` runs it the first time, and later repeats its outcome.
        return this.deduplicator.once(entry.index, operation, operation.text, () => this.applyCommand(entry, operation))
      case 'run':
        this.performRun(entry, operation)
        return undefined
      case 'repeat':
        this.repeatOutcome(entry, operation.command)
        return undefined
      case 'signedCommands':
        this.applyBatch(entry, operation.text, operation.time)
        return undefined
      case 'orderedQueries':
        // A client wants every member to run its queries at this point in the log. They do not change the state.
        this.parts.observer?.queriesOrdered?.(operation.text, entry.index)
        return undefined
      case 'attemptTimers':
        // A leader is about to run these timers' commands. If one crashes it, the next leader can tell from this
        // record.
        for (const name of operation.names) this.system.timers.attempt(name, operation.executor)
        return undefined
      case 'fire':
        // `isAmongDialects` is set if the members' libraries, such as SQLite, were known to behave differently.
        this.fireTimer(entry, operation.time, operation.isAmongDialects)
        return undefined
      case 'fireInVersion':
        if (operation.version === this.version) this.fireTimer(entry, operation.time, operation.isAmongDialects)
        return undefined
      case 'suspendTimers':
      case 'resumeTimers':
      case 'retryTimers':
      case 'dropTimers':
        return this.changeTimers(entry, operation)
      case 'retainKeys':
        // Sets for how long idempotency keys are kept.
        this.system.keys.retain(operation.retention, Math.max(this.clock, operation.time))
        return undefined
      case 'performed':
        // The leader reports that it has performed this effect.
        this.effects.delete(operation.effect)
        return undefined
      case 'digest':
        // A member reports the checksum of its state.
        addReport(this.schedule, operation.digest, this.commands)
        return undefined
      case 'upgrade':
        if (operation.version > this.version) this.upgrade(entry, operation.version, operation.time, operation.kind)
        return undefined
      case 'raise':
        if (operation.level > this.level) this.raiseLevel(entry, operation.level)
        return undefined
      case 'compare':
        // The members are about to compare their contents. A storage's incremental checksum may have to start afresh.
        if (operation.resetsSum) extraSumsKeeperOf(this.storage)?.resetRunningSum()
        return undefined
      // These change no state. `clock`, `votes` and `content` are messages between members, which other code reads from
      // the log. `nothing` stands for such a message that is malformed or unknown.
      case 'clock':
      case 'votes':
      case 'content':
      case 'nothing':
        return undefined
    }
  }

  private raiseLevel({ index }: Entry, level: number): void {
    if (level > newestLevel) throw new StorageFailure(unknownLevelMessage(level), { code: 'incompatible' })

    // A member of release 0.1.0 must stop at a raise. It does not know raises, so to that release, a raise is disguised
    // as a migration that it lacks. It stops there unless the command number of that migration was rejected.
    //
    // A raise must therefore be counted exactly like a successful migration. It takes a command number, and reports to
    // the guard an attempt that has not thrown. Before the first command, a migration takes no number.
    if (this.commands > 0) {
      this.commands++
      this.parts.guard?.outcomeOf(this.commands, () => undefined, { index, version: this.version })
    }

    this.lastRun = undefined
    this.setLevel(level)
    this.parts.observer?.raised?.(level)
  }

  /**
   * Switches to a new lineage after a restore or a recovery. The history that was lost may have used any number of
   * effect IDs, and those must not be used again. So the IDs jump to `time * effectIdsPerMs`. The lost history cannot
   * have got that far, because no cluster requests that many effects in a millisecond.
   */
  private enterLineage(lineage: string, time: number): void {
    // Byzantine engines have no effects.
    if (lineage === this.lineage || this.parts.options.isByzantine) return

    this.lineage = lineage
    this.lastEffect = Math.max(this.lastEffect, Math.min(time * effectIdsPerMs, effectJumpMax))
  }

  /** The time and the random seed that the user's code sees in `Date.now`, `Math.random` and the like. */
  private inputsAt({ inputs }: Entry, { version, now }: Transaction): CommandInputs {
    // An entry from an early release has no seed, and each member then uses its own random numbers. A Byzantine
    // proposer could exploit that, and omit the seed to make the others diverge. So under a Byzantine engine, a missing
    // seed counts as the empty one. That gives the proposer no new power, since it could choose any seed.
    const seed = inputs?.seed ?? (this.parts.options.isByzantine ? '' : undefined)

    // If the machine has a version, each command has a time of its own. Otherwise all share the time of their entry.
    const usesCommandTime = version > 0 && seed !== undefined
    return { command: this.commands, time: usesCommandTime ? now : inputs?.time, seed }
  }

  /** Whether the command of this call would have to run: it has no outcome yet, and is not refused. */
  isNew(call: CallIdentity): boolean {
    return this.deduplicator.isNew(call)
  }

  /**
   * Finishes a call whose outcome is known without running the user's code, such as a retry that gets the stored
   * outcome of its first attempt. The call still takes a command number and passes through the guard, so that a
   * majority confirms a repeated rejection just like the first one.
   *
   * Returns `outcome`, or the guard's error if the guard rejects the command. Throws `Postponed` if a vote begins.
   */
  conclude(index: Index, outcome: Outcome): Outcome {
    const { guard } = this.parts

    // The guard calls `attempt` to learn what the command throws, and may hold a vote if there is an error. A rejection
    // that the log itself records (`isLogged`) is the same under any code. It needs no vote, so it is not passed on.
    const needsVotes = outcome.type === 'thrown' && outcome.isLogged !== true
    const attempt = (): Thrown | undefined => (needsVotes ? outcome : undefined)

    const thrown = guard?.outcomeOf(this.commands + 1, attempt, { index, version: this.version })
    if (guard?.isWaiting === true) throw new Postponed()

    this.commands++
    return thrown ?? outcome
  }

  /** Applies the command of the earliest timer, if that is due. */
  private fireTimer(entry: Entry, time: number, isAmongDialects: boolean): void {
    const { timers } = this.system
    const timer = timers.pending.first()
    if (timer === undefined || timer.time > Math.max(this.clock, time)) return

    // `Requests` collects changes to timers, which take effect when the command commits. The timer's removal comes
    // first, so that the command can set a new timer with the same name.
    const requests = new Requests(this.system, this.rules)
    requests.cancel(timer.name)

    const outcome = this.applyCommand(entry, { text: timer.value, time, isStrict: true, isAmongDialects }, requests)
    if (outcome.type === 'thrown') this.failTimer(timer, time, outcome)
  }

  /**
   * Removes a timer whose command was rejected. If the cluster's rules allow it, the timer is kept in a list of failed
   * ones.
   */
  private failTimer(timer: TimedRow, time: number, outcome: Thrown): void {
    const { observer, guard } = this.parts
    const { timers } = this.system
    if (guard?.hasStopped === true) return

    if (this.rules.keptTimers) {
      const failedAt = Math.min(Math.max(this.clock, time), clockMax)
      // `fail` returns the older failed timers that it has dropped to make room.
      for (const { name } of timers.fail(timer, failedAt, outcome)) observer?.timerDropped?.(name)
    } else {
      timers.pending.deleteFirst()
    }

    observer?.timerRejected?.(timer.name, decodeValue(timer.value), rejectionOf(outcome, this.lastError))
  }

  /** Suspends, resumes, retries or drops timers. The result lists their names. */
  private changeTimers(entry: Entry, change: TimerChange): Outcome {
    const { timers } = this.system
    const affected = timers.affectedBy(change)
    const outcome: Outcome = { type: 'answer', answer: affected.map(({ name }) => name) }
    if (affected.length === 0) return outcome

    // The change alters the state's checksum. Members compare checksums after the same number of commands, so the
    // change must count as a command. It is made only if the guard has not replaced the outcome with a rejection.
    const finalOutcome = this.conclude(entry.index, outcome)
    if (finalOutcome === outcome) timers.change(change, affected)
    return finalOutcome
  }

  // Commands that every member runs

  /** Runs a command. `requests` holds changes to timers that take effect together with it. */
  private applyCommand(entry: Entry, given: GivenCommand, requests?: Requests): Outcome {
    if (!this.isSupported) throw this.parts.code.unsupported(this.version)

    // Only version 0 has commands that are not strict. Any that is still in flight after an upgrade is made strict.
    const rules = given.isStrict || this.version === 0 ? given : { ...given, isStrict: true }
    this.inForce.command = rules

    const command = decodeValue(given.text)
    const transaction = this.beginTransaction(entry, this.version, given.time, rules.isStrict)
    transaction.requests = requests
    return this.runUserCode(entry, transaction, (context) => this.storage.apply(command, context))
  }

  /** Applies the commands that a client has signed, unless the batch is forged or was applied before. */
  private applyBatch(entry: Entry, text: string, time: number): void {
    const applyCommand = (command: string, signer: string): Outcome =>
      this.applySignedCommand(entry, command, time, signer)

    const outcomes = this.signedBatches.apply(readCommandBatch(text), applyCommand)

    // If the guard has halted this member, its outcomes are rejections that the other members may not share. The client
    // must not be told of those.
    if (outcomes === undefined || this.parts.guard?.hasStopped === true) return
    this.parts.observer?.batchApplied?.(text, outcomes)
  }

  private applySignedCommand(entry: Entry, text: string, time: number, signer: string): Outcome {
    const { code } = this.parts
    if (!this.isSupported) throw code.unsupported(this.version)

    // A machine without a version has no time.
    const commandTime = this.version === 0 ? undefined : time
    const transaction = this.beginTransaction(entry, this.version, commandTime)
    transaction.signer = signer
    this.inForce.command = usualCommandRules

    return this.runUserCode(entry, transaction, (context) => {
      // The command comes straight from a client, so `admit` first checks that clients may call it with this input.
      const { name, input } = admit(handlersOf(code.machine)?.at(this.version), 'commands', decodeValue(text))
      return this.storage.apply(input === undefined ? [name] : [name, input], context)
    })
  }

  // Commands that the leader has run

  /** Applies what a command did on the leader. The run is ignored unless the leader ran it on exactly this state. */
  private performRun(entry: Entry, run: RunOperation): void {
    if (run.basis !== this.stamp || run.version !== this.version) return

    // The subject says whose command it was: a caller's or a timer's.
    const { subject } = run
    if (subject.type === 'call') this.performCallRun(entry, run, subject)
    else this.performTimerRun(entry, run, subject)
  }

  /** Applies the run of a caller's command, unless an earlier attempt has given that call an outcome. */
  private performCallRun(entry: Entry, run: RunOperation, subject: CallIdentity): void {
    if (!this.isNew(subject)) return

    // A run does not include the command's text. That is needed only to recognize a repeated call, and this one is new.
    const commandText = ''
    const outcome = this.deduplicator.once(entry.index, subject, commandText, () => this.replayRun(entry, run))
    this.parts.observer?.concluded?.(subject, outcome)
  }

  /** Applies the run of a timer's command, unless the timer has been cancelled or replaced since the leader ran it. */
  private performTimerRun(
    entry: Entry,
    run: RunOperation,
    subject: Exclude<RunOperation['subject'], CallIdentity>,
  ): void {
    const timer = this.system.timers.pending.get(subject.name)
    if (timer?.time !== subject.time || sumOfTimer(timer) !== subject.sum) return

    const outcome = this.replayRun(entry, run)
    if (outcome.type === 'thrown') this.failTimer(timer, run.time, outcome)
  }

  /** Replays a run's writes, and returns the outcome that the command had on the leader. */
  private replayRun(entry: Entry, run: RunOperation): Outcome {
    const { recorder } = this
    if (!this.isSupported) throw this.parts.code.unsupported(this.version)
    if (recorder === undefined) throw new StorageFailure(noRecorderMessage, { code: 'incompatible' })

    // Replaying fails only if this member's state or library differs from the leader's. The guard then has the members
    // vote.
    const inputs = { now: run.time, random: randomOf(run.stamp, run.time) }
    const place = { index: entry.index, version: this.version }
    this.inForce.command = usualCommandRules
    const failure = this.attemptChange(place, () => recorder.replay(run.writes, inputs))
    if (failure !== undefined) return failure

    // The guard has accepted the replay. The command itself may still have thrown on the leader, which the run records.
    const outcome = parseOutcome(run.outcome)
    if (outcome.type === 'thrown') this.storage.rollback()
    else this.commit(run.time, run.effects.map(decodeValue), run.requested)

    this.lastRun = run.stamp
    return outcome
  }

  /**
   * With `execution: 'leader'`, handles a call whose command need not run: reports the stored outcome of a retried
   * call, or the call's refusal.
   */
  private repeatOutcome(entry: Entry, command: CommandOperation): void {
    if (this.isNew(command)) return

    // `once` needs a function that runs the command, but will not call it. If it did, `present` would fail.
    const apply = (): Outcome => present<Outcome>(undefined, 'a call that is not new has an outcome')
    const outcome = this.deduplicator.once(entry.index, command, command.text, apply)
    this.parts.observer?.concluded?.(command, outcome)
  }

  // Upgrades of the user's machine

  /**
   * Switches to a later version of the user's machine, whose state has the format `kind`.
   *
   * The migration takes a command number, and passes through the guard like a command. If it throws, the cluster stays
   * at its version. The guard remembers that, so the migration fails in every replay too, even after its code has been
   * fixed or removed.
   */
  private upgrade(entry: Entry, version: number, time: number, kind: string): void {
    const { code, guard, observer } = this.parts

    // This code need not support the version of a migration that is known to fail, so the checks are skipped for it.
    const isKnownToFail = this.commands > 0 && guard?.isRejected(this.commands + 1) === true
    if (!isKnownToFail) code.checkKind('the log', version, kind)
    if (this.commands === 0) {
      this.startEmptyAt(version, time)
      return
    }

    const hasMigration = code.kinds.get(version) === kind
    if (!hasMigration && !isKnownToFail) throw code.unsupported(version)

    const transaction = this.beginTransaction(entry, version, time)
    const outcome = this.runUserCode(entry, transaction, (context) => {
      // After the check above, the migration can be missing only if it is known to fail.
      if (!hasMigration) throw new Error(`the migration to version ${version} has failed`)

      try {
        return this.storage.migrate(version, context)
      } catch (error) {
        if (!(error instanceof StorageFailure)) observer?.migrated(version, { error })
        throw error
      }
    })
    if (outcome.type === 'thrown') return

    this.setVersion(version)
    this.lastMigrationIndex = entry.index
    observer?.migrated(version)
  }

  /**
   * Tests the migration to the newest version, on a copy of the state that belongs to no log. Returns its error, if
   * any.
   */
  tryMigration(time: number): Thrown | undefined {
    const version = Math.max(...this.parts.code.versions)
    const entry = { index: 0, done: 0, inputs: undefined }
    const transaction = this.beginTransaction(entry, version, time)

    const outcome = this.runUserCode(entry, transaction, (context) => this.storage.migrate(version, context))
    return outcome.type === 'thrown' ? outcome : undefined
  }

  /**
   * Upgrades a cluster that has had no command. There is nothing to migrate, so no earlier version's code is needed.
   */
  private startEmptyAt(version: number, time: number): void {
    const { code, observer } = this.parts
    if (code.isOlderThan(version)) throw code.unsupported(version)

    this.setVersion(version)
    this.clock = Math.min(time, clockMax)
    // This code may be newer than that version. It then waits for a further upgrade.
    if (!this.isSupported) return

    this.storage.reset(version)
    observer?.changed()
  }

  // Running the user's code, for commands and migrations alike

  private beginTransaction({ index }: Entry, version: number, time: number | undefined, isStrict = true): Transaction {
    // The time never goes backward, and a command without a time keeps the current one.
    const now = Math.max(this.clock, Math.min(time ?? 0, clockMax))
    return new Transaction(this, index, version, now, isStrict)
  }

  /** Runs the user's code as the next command, and commits its change unless that is rejected. */
  private runUserCode(
    entry: Entry,
    transaction: Transaction,
    change: (context: CommandContext<unknown>) => unknown,
  ): Outcome {
    const { withInputs } = this.parts

    let answer: unknown
    const thrown = this.attemptChange(transaction, () => {
      const context = transaction.contextFor(this.commands)
      try {
        if (withInputs === undefined) answer = change(context)
        else answer = withInputs(this.inputsAt(entry, transaction), () => change(context))
      } finally {
        transaction.isClosed = true
      }
    })
    if (thrown !== undefined) return thrown

    this.commit(transaction.now, transaction.effects, transaction.requests)
    return transaction.isStrict ? { type: 'answer', answer, strict: true } : { type: 'answer', answer }
  }

  /**
   * Makes a tentative change to the storage as the next command, and lets the guard decide on it.
   *
   * - If the command is accepted, this returns undefined, and the caller must commit or roll back.
   * - If it is rejected, the change is rolled back, and this returns the error.
   * - If the members must vote first, the change is rolled back, and this throws `Postponed`.
   */
  private attemptChange(place: Place, change: () => void): Thrown | undefined {
    const { guard, observer } = this.parts
    this.commands++
    this.lastError = undefined

    // The guard does not attempt a command that it knows to be rejected. There is then nothing to roll back.
    let isAttempted = false
    const attempt = (): Thrown | undefined => {
      isAttempted = true
      try {
        change()
        return undefined
      } catch (error) {
        if (error instanceof StorageFailure) throw error

        this.lastError = error
        observer?.thrown(error)
        // The error's code and data are stored only once the cluster's rules allow it.
        return this.rules.errorDetails ? thrownOf(error) : bareThrown(error)
      }
    }

    const thrown = guard === undefined ? attempt() : guard.outcomeOf(this.commands, attempt, place)
    if (thrown !== undefined && isAttempted) this.storage.rollback()

    if (thrown !== undefined && guard?.isWaiting === true) {
      this.commands--
      throw new Postponed()
    }

    this.lastRun = undefined
    return thrown
  }

  private commit(now: number, effects: readonly unknown[] | undefined, requested: Requested | undefined): void {
    const { observer } = this.parts
    const isChanged = this.storage.commit()

    this.clock = now
    if (effects !== undefined) {
      for (const effect of effects) {
        this.lastEffect++
        this.effects.set(this.lastEffect, effect)
      }
    }
    if (requested !== undefined) commitRequests(this.system, requested, now)

    if (requested !== undefined && requested.events.length > 0) observer?.emitted?.()
    if (isChanged) observer?.changed()
  }

  // Saving and restoring

  /**
   * Returns the "head", which is Synod's own part of a stored state. The caller chooses the sessions and effects in it.
   */
  headWith(sessions: Head['sessions'], effects: Head['effects']): Head {
    const { commands, lastEffect, schedule, version, clock, kind, level, lineage, lastRun } = this
    const keyRetention = this.system.keys.retention
    return {
      commands,
      lastSession: this.sessions.newest,
      sessions,
      lastEffect,
      effects,
      digests: { ...schedule },
      ...(version > 0 && { version, clock }),
      ...(kind !== undefined && { kind }),
      ...(lineage !== undefined && { lineage }),
      ...(keyRetention !== undefined && { keyRetention }),
      ...(lastRun !== undefined && { lastRun }),
      level,
    }
  }

  /** Takes over the state of a snapshot, or of the storage's files. The caller replaces the storage's own content. */
  replace(head: Head, system: SystemState): void {
    this.system = system
    system.keys.retention = head.keyRetention
    this.setVersion(head.version ?? 0)
    this.clock = head.clock ?? 0
    this.setLevel(head.level)
    this.commands = head.commands
    this.sessions = Sessions.read(head.sessions, head.lastSession)
    this.lastEffect = head.lastEffect
    this.lineage = head.lineage
    this.lastRun = head.lastRun
    this.effects = new Map(head.effects)
    this.schedule = { ...head.digests }
  }
}
