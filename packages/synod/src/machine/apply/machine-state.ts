/**
 * The replicated state of `replicate()`. `ReplicatedMachine` calls `MachineState.perform` for every operation, in log
 * order and on every member, so all of this is deterministic. `perform` makes the simple changes itself, and passes the
 * others on:
 *
 * - `CommandRunner` applies a command.
 * - `TimerRunner` fires timers.
 * - `RunApplier` applies a run.
 * - `Upgrader` switches to a later version of the user's machine.
 *
 * @module
 */
import type { Index } from '../../core/index.ts'
import { AgreedTime } from './agreed-time.ts'
import { CommandRunner } from './command-runner.ts'
import { databaseStorageOf, refusalOfMigrationsIn } from '../contract/database-storage.ts'
import { handlersOf, type ExecutionSetting } from '../declared/handlers.ts'
import { Deduplicator } from './deduplicator.ts'
import { addReport, type DigestSchedule } from '../digests/digest-schedule.ts'
import { extraSumsKeeperOf } from '../digests/extra-sums.ts'
import { foundingFrom, type Founding } from './founding.ts'
import type { Head } from '../log/head.ts'
import { newestLevel, rulesAt, unknownLevelMessage, usualCommandRules } from '../log/levels.ts'
import type { CommandRules, Rules } from '../log/levels.ts'
import type { ArchiveLineage, CallIdentity, CommandOperation, InputsOperation } from '../log/operations.ts'
import type { Operation, WayOfExecution } from '../log/operations.ts'
import type { MachineCode } from './machine-code.ts'
import type { Outcome, Thrown } from '../values/outcome.ts'
import { RunApplier } from '../runs/run-applier.ts'
import { Speculation } from '../runs/speculation.ts'
import { WriteLock } from '../runs/write-lock.ts'
import { isRecordingStorage, recorderOf, type WriteRecorder } from '../runs/write-recorder.ts'
import { Sessions } from './sessions.ts'
import { SignedBatches } from '../signed/signed-batches.ts'
import type { Entry, StateParts } from './state-parts.ts'
import { StorageFailure, type Storage } from '../contract/storage.ts'
import { systemLimits } from '../system/limits.ts'
import { SystemState } from '../system/system-state.ts'
import { TimerRunner } from './timer-runner.ts'
import { Upgrader } from './upgrader.ts'

/** In a new lineage, effect IDs jump to the time in milliseconds times this. See `skipEffectIds`. */
const effectIdsPerMs = 1000
/**
 * The highest ID to which they jump. Even if a clock is far ahead, that leaves 10¹⁵ safe integers for later effects.
 */
const effectJumpMax = 8e15

/** The operations that change only Synod's own records, and have no outcome. */
type Bookkeeping = Extract<Operation, { type: 'open' | 'retainKeys' | 'performed' | 'digest' | 'beginLineage' }>

/** The replicated state, which is the user's storage with sessions, effects and a version, and its operations. */
export class MachineState {
  /** How many commands were applied or rejected. A migration counts as one. */
  commands = 0
  /** The cluster's version of the user's machine. Before the first command, this code need not support it. */
  version = 0
  /** The cluster's time: that of the latest command that was applied, unless `hasAgreedTime`. */
  clock = 0
  /** The cluster level, which selects `rules`. */
  level = 0
  /** After each start, a member's first command opens a _session_, which keeps its commands' outcomes for retries. */
  sessions: Sessions = new Sessions()
  /** Effects that are not yet performed, by ID. */
  effects: Map<number, unknown> = new Map()
  /** The ID of the newest effect. */
  lastEffect = 0
  /** Tells this cluster from an earlier one with the same ID. Undefined if it began below the rule `foundings`. */
  founding: Founding | undefined
  /** Names the cluster's history. It changes when a restore or a recovery has lost the end of that history. */
  lineage: string | undefined
  /** Where the cluster's history is archived. Undefined until a leader with the option `archive` has chosen that. */
  archiveLineage: ArchiveLineage | undefined
  /** When members next compare checksums of their states, and the checksums that they have reported. */
  schedule: DigestSchedule = { next: 1, reports: [] }
  /** The entry with the newest migration that this process has run. It is not replicated. */
  lastMigrationIndex: Index | undefined
  /** How many parts of large runs this process has staged or prepared. It is not replicated. */
  partsHandled = 0
  /** The `stamp` after the last run. Undefined if something else has changed the state since. */
  lastRun: number | undefined
  /**
   * Undefined while commands run on every member. Otherwise only the leader runs them, and no log entry after this
   * index has made a member run one. It is 0 if no entry has.
   */
  onLeaderAfter: Index | undefined
  /** The timers, idempotency keys, events and clients. */
  system: SystemState
  readonly writeLock: WriteLock = new WriteLock()
  readonly agreedTime: AgreedTime = new AgreedTime()
  readonly deduplicator: Deduplicator
  readonly signedBatches: SignedBatches
  /** Makes this member's runs. It is not replicated. */
  readonly speculation: Speculation
  readonly storage: Storage<unknown, unknown, unknown, unknown>
  /**
   * What the storage must know while it runs a command: the rules of the cluster level, and the command's own flags.
   * The storage keeps a reference to this object, and so sees every change of its two fields.
   */
  readonly inForce: { cluster: Rules; command: CommandRules } = { cluster: rulesAt(0), command: usualCommandRules }
  private readonly parts: StateParts
  private readonly commandRunner: CommandRunner
  private readonly timerRunner: TimerRunner
  private readonly runApplier: RunApplier
  private readonly upgrader: Upgrader

  constructor(parts: StateParts) {
    this.parts = parts
    this.commandRunner = new CommandRunner(this, parts)
    this.timerRunner = new TimerRunner(this, parts, this.commandRunner)
    this.runApplier = new RunApplier(this, parts, this.commandRunner, this.timerRunner)
    this.upgrader = new Upgrader(this, parts, this.commandRunner)

    this.deduplicator = new Deduplicator(this, parts.options.isByzantine)
    this.speculation = new Speculation(this, (error) => parts.observer?.thrown(error))
    this.signedBatches = new SignedBatches(this, parts.verifyBatch)
    this.storage = parts.code.machine.open({ ...parts.options, rules: this.inForce })

    const { options, limits = systemLimits, indexSeed: seed = 0 } = parts
    // A storage with its own files, such as SQLite, saves the system state in them too.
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

  /** Whether each log entry reports its proposer's clock to `agreedTime`. */
  get collectsTimeReports(): boolean {
    return this.parts.options.isByzantine && this.rules.agreedTime
  }

  /** Whether `clock` follows those reports. The times in the operations are then ignored. */
  get hasAgreedTime(): boolean {
    return this.collectsTimeReports && !this.agreedTime.isInherited
  }

  /**
   * A number that identifies the current state. A run records the stamp of the state on which it was made
   * (`basis`), and is applied only if the state still has that stamp.
   *
   * After a run, the stamp is a new number that its maker has chosen. After any other change, it is the count of
   * commands. No stamp is used twice: the count only grows, and a maker's numbers are larger than any count.
   */
  get stamp(): number {
    return this.lastRun ?? this.commands
  }

  /** Undefined unless the storage can record and replay writes at the current version. */
  get recorder(): WriteRecorder | undefined {
    return recorderOf(this.storage)
  }

  /** Where commands run, according to the log. It is `all` until the rule `loggedExecution` is in force. */
  get execution(): WayOfExecution {
    return this.onLeaderAfter === undefined ? 'all' : 'leader'
  }

  /**
   * What this member's code says about where the commands of a version run, by default those of its newest. The result
   * is `default` only if they can run on the leader.
   */
  executionSetting(version: number = Infinity): ExecutionSetting {
    const { code, options } = this.parts
    const setting = handlersOf(code.machine)?.at(version)?.execution ?? 'all'
    const isLeaderAllowed = !options.isByzantine && isRecordingStorage(this.storage)
    return isLeaderAllowed ? setting : 'all'
  }

  /** Sets where commands run after the log entry at `index`. */
  setExecution(execution: WayOfExecution, index: Index): void {
    if (execution === 'all') this.onLeaderAfter = undefined
    else this.onLeaderAfter ??= this.commands === 0 ? 0 : index
  }

  /**
   * Whether the operation must be skipped, because it would make every member run a command that is meant for the
   * leader alone. Such an operation was proposed before the way of execution changed.
   */
  isMisdirected(operation: Operation): boolean {
    if (this.execution === 'all') return false

    // A retried call that has an outcome already runs nothing, and may get that outcome as usual.
    if (operation.type === 'command') return this.isNew(operation)
    return operation.type === 'fire' || operation.type === 'fireInVersion'
  }

  /** The position of the newest event. */
  get position(): string {
    return this.system.events.position
  }

  /**
   * Whether the cluster cannot have served a client yet. Clients call declared commands and queries, which only a
   * machine with a version has. A new cluster switches to that version after it has raised its level.
   */
  get isUnused(): boolean {
    return this.commands === 0 && this.version === 0
  }

  /** Whether this code can run the cluster's version. */
  get isSupported(): boolean {
    return this.parts.code.versions.includes(this.version)
  }

  /** Whether the state has a version that this code cannot run. Nothing may read the state until it is migrated. */
  get awaitsMigration(): boolean {
    return this.commands > 0 && !this.isSupported
  }

  /** The format of the state, such as `sqlite`. Undefined at version 0, whose stored data does not name a kind. */
  get kind(): string | undefined {
    return this.version === 0 ? undefined : this.parts.code.kinds.get(this.version)
  }

  setVersion(version: number): void {
    // A cluster's first version, and a raise before its first command, leave the stamp as it is.
    this.speculation.discard()
    this.version = version
    if (this.kind !== undefined) this.parts.observer?.reachedKind(this.kind, version)
  }

  private setLevel(level: number): void {
    this.speculation.discard()
    this.level = level
    this.inForce.cluster = rulesAt(level)
  }

  /** Does a little of the work that must precede an operation. Returns true while `perform` has to wait for more. */
  prepare(operation: Operation): boolean {
    if (operation.type === 'upgrade') return databaseStorageOf(this.storage)?.delaysMigration === true

    const hasPreparedPart = operation.type === 'run' && this.runApplier.prepare(operation)
    if (hasPreparedPart) this.partsHandled++
    return hasPreparedPart
  }

  /**
   * Performs the next operation of a log entry, and returns its outcome if it has one for its caller. Throws a
   * `StorageFailure` if this member must halt.
   *
   * A command that throws is normally rejected at once. But during a replay, this member's previous code may have
   * applied it. The _guard_ then waits for the other members' votes on its outcome, and this method throws `Postponed`.
   */
  perform(operation: Operation, entry: Entry): Outcome | undefined {
    switch (operation.type) {
      case 'inputs':
        this.takeInputs(entry, operation)
        return undefined
      case 'command':
        // A command may be in the log several times. `once` runs it the first time, and later repeats its outcome.
        return this.deduplicator.once(entry.index, this.withTrustedKeyTime(operation), operation.text, () =>
          this.commandRunner.applyCommand(entry, operation),
        )
      case 'run':
        this.runApplier.apply(entry, operation)
        return undefined
      case 'part':
        if (this.runApplier.stage(operation)) this.partsHandled++
        return undefined
      case 'repeat':
        this.runApplier.repeatOutcome(entry, operation.command)
        return undefined
      case 'lock':
      case 'unlock':
        this.writeLock.perform(operation, this.stamp)
        return undefined
      case 'signedCommands':
        this.commandRunner.applySignedBatch(entry, operation.text, operation.time)
        return undefined
      case 'orderedQueries':
        this.parts.observer?.queriesOrdered?.(operation.text, entry.index)
        return undefined
      case 'attemptTimers':
        for (const name of operation.names) this.system.timers.attempt(name, operation.executor)
        return undefined
      case 'fire':
        this.timerRunner.fire(entry, operation.time, operation.isAmongDialects)
        return undefined
      case 'fireInVersion':
        // A later version may lack the timer's command.
        if (operation.version === this.version) this.timerRunner.fire(entry, operation.time, operation.isAmongDialects)
        return undefined
      case 'suspendTimers':
      case 'resumeTimers':
      case 'retryTimers':
      case 'dropTimers':
        return this.timerRunner.change(entry, operation)
      case 'open':
      case 'retainKeys':
      case 'performed':
      case 'digest':
      case 'beginLineage':
        this.keepRecords(operation)
        return undefined
      case 'upgrade':
        if (operation.version > this.version) this.upgrader.upgrade(entry, operation)
        return undefined
      case 'setExecution':
        if (operation.version === this.version) this.setExecution(operation.execution, entry.index)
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

  /** Idempotency keys expire by the time in a call's key, which is its proposer's clock. */
  private withTrustedKeyTime(command: CommandOperation): CallIdentity {
    if (command.key === undefined || !this.hasAgreedTime) return command
    return { ...command, key: { ...command.key, time: this.clock } }
  }

  private keepRecords(operation: Bookkeeping): void {
    switch (operation.type) {
      case 'open':
        this.sessions.open(operation.member, operation.opening)
        break
      case 'retainKeys':
        this.system.keys.retain(
          operation.retention,
          this.hasAgreedTime ? this.clock : Math.max(this.clock, operation.time),
        )
        break
      case 'performed':
        this.effects.delete(operation.effect)
        break
      case 'digest':
        addReport(this.schedule, operation.digest, this.commands)
        break
      case 'beginLineage':
        if (operation.replaces === this.archiveLineage?.name) this.archiveLineage = operation.lineage
        break
    }
  }

  private takeInputs(entry: Entry, inputs: InputsOperation): void {
    // Inputs count only if they come first in the entry.
    if (entry.done === 0) entry.inputs = inputs
    if (inputs.lineage !== undefined) this.enterLineage(inputs.lineage, inputs.time)

    if (this.collectsTimeReports && entry.origin !== undefined)
      this.clock = this.agreedTime.report(entry.origin, inputs.time, this.clock)
  }

  private raiseLevel({ index, inputs }: Entry, level: number): void {
    if (level > newestLevel) throw new StorageFailure(unknownLevelMessage(level), { code: 'incompatible' })

    this.countAsSuccessfulMigration(index)

    const hadTimeReports = this.collectsTimeReports
    this.lastRun = undefined
    this.setLevel(level)
    if (this.collectsTimeReports && !hadTimeReports) this.agreedTime.isInherited = !this.isUnused
    if (this.rules.foundings && this.commands === 0 && inputs !== undefined) this.beginHistory(inputs)
    this.parts.observer?.raised?.(level)
  }

  /**
   * A cluster without commands may stand in the place of one that has lost all its disks. This sets the two apart. It
   * is a part of the raise, for which all calls wait, so a new cluster serves nothing before it.
   */
  private beginHistory(inputs: InputsOperation): void {
    this.skipEffectIds(inputs.time)

    // If the cluster has served already, its clients would take a founding for a sign of another cluster.
    if (this.isUnused) this.founding ??= foundingFrom(inputs, this.level)
  }

  /**
   * Release 0.1.0 does not know raises, and must stop at one. So the log disguises a raise as a migration to a version
   * that no machine has, at which that release stops unless the migration was rejected. To stay consistent with that
   * disguise, this counts the raise at this log index as a migration that has succeeded.
   */
  private countAsSuccessfulMigration(index: Index): void {
    // A migration takes a command number, except before the first command.
    if (this.commands === 0) return
    this.commands++

    // The guard expects an outcome for each command number. A function that does not throw stands for a success.
    this.parts.guard?.outcomeOf(this.commands, () => undefined, { index, version: this.version })
  }

  /** Switches to a new lineage after a restore or a recovery. */
  private enterLineage(lineage: string, time: number): void {
    // Byzantine engines have no effects.
    if (lineage === this.lineage || this.parts.options.isByzantine) return

    this.lineage = lineage
    this.skipEffectIds(time)
  }

  /**
   * A history that was lost may have used any number of effect IDs, and those must not be used again. So the IDs jump
   * to `time * effectIdsPerMs`. The lost history cannot have got that far, because no cluster requests that many
   * effects in a millisecond.
   */
  private skipEffectIds(time: number): void {
    this.lastEffect = Math.max(this.lastEffect, Math.min(time * effectIdsPerMs, effectJumpMax))
  }

  /** Whether the command of this call would have to run: it has no outcome yet, and is not refused. */
  isNew(call: CallIdentity): boolean {
    return this.deduplicator.isNew(call)
  }

  /** Counts a call whose outcome is known without running the user's code. Returns the outcome to report. */
  conclude(index: Index, outcome: Outcome): Outcome {
    return this.commandRunner.conclude(index, outcome)
  }

  /** Returns why the switch to this version must never be proposed, or undefined if it may be. */
  refusalOfSwitch(version: number): string | undefined {
    const emptyAt = this.commands === 0 ? this.version : undefined
    return refusalOfMigrationsIn(this.storage, version, emptyAt)
  }

  /** Tests the migration to the newest version, on a state that belongs to no log. Returns its error, if any. */
  tryMigration(time: number): Thrown | undefined {
    return this.upgrader.tryMigration(time)
  }

  // Saving and restoring

  /**
   * Returns the "head", which is Synod's own part of a stored state. The caller chooses the sessions and effects in it.
   */
  headWith(sessions: Head['sessions'], effects: Head['effects']): Head {
    const { commands, lastEffect, schedule, version, clock, kind, level, lineage, lastRun, onLeaderAfter } = this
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
      ...(this.founding !== undefined && { founding: this.founding }),
      ...(lineage !== undefined && { lineage }),
      ...(keyRetention !== undefined && { keyRetention }),
      ...(lastRun !== undefined && { lastRun }),
      ...(onLeaderAfter !== undefined && { onLeaderAfter }),
      ...(this.writeLock.holder !== undefined && { lockQueue: this.writeLock.queue }),
      ...(this.archiveLineage !== undefined && { archiveLineage: this.archiveLineage }),
      ...(this.collectsTimeReports && { agreedTime: this.agreedTime.write(clock) }),
      level,
    }
  }

  /** Takes over the state of a snapshot, or of the storage's files. The caller replaces the storage's own content. */
  replace(head: Head, system: SystemState): void {
    this.system = system
    system.keys.retention = head.keyRetention
    this.setVersion(head.version ?? 0)
    this.clock = head.agreedTime?.time ?? head.clock ?? 0
    this.agreedTime.replace(head.agreedTime)
    this.setLevel(head.level)
    this.commands = head.commands
    this.sessions = Sessions.read(head.sessions, head.lastSession)
    this.lastEffect = head.lastEffect
    this.founding = head.founding
    this.lineage = head.lineage
    this.archiveLineage = head.archiveLineage
    this.lastRun = head.lastRun
    this.onLeaderAfter = head.onLeaderAfter
    this.writeLock.queue = head.lockQueue ?? []
    this.effects = new Map(head.effects)
    this.schedule = { ...head.digests }
  }
}
