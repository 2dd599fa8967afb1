/**
 * The state machine that a member of `replicate()` runs. The member passes it each committed log entry, and asks it for
 * snapshots. An entry is a list of operations, which `MachineState` performs. A long entry is applied in several
 * _steps_, so that the member can serve its peers in between, or wait for the storage or for the other members' votes.
 *
 * @module
 */
import { assert, Malformed, present, Rejected, Unknown, type Caller } from '../core/index.ts'
import type {
  ApplyControl,
  Failure,
  Halt,
  Index,
  SnapshotSink,
  SnapshotSource,
  StateMachine,
  StoredState,
} from '../core/index.ts'
import { databaseStorageOf } from './database-storage.ts'
import { HeadRecords, recordsOf } from './head-records.ts'
import { MachineState, Postponed, type Entry, type StateParts } from './machine-state.ts'
import { readEntry } from './log/codec.ts'
import type { Head } from './log/head.ts'
import type { Operation } from './log/operations.ts'
import { OwnDigests } from './digests/own-digests.ts'
import { handlersOf } from './handlers.ts'
import { OpenBackups } from './open-backups.ts'
import { Speculation, type SpeculationParts } from './runs/speculation.ts'
import { isRecording } from './runs/write-recorder.ts'
import type { Outcome } from './sessions.ts'
import { deferringErrors, MachineSink, MachineSnapshot } from './snapshot.ts'
import { StorageFailure, type StorageFiles, type StorageProgress } from './storage.ts'
import { SystemState } from './system/system-state.ts'

/** Represents an operation or a read on the member that accepted it. Exactly one of the methods is called, once. */
export interface MachineContext {
  /** Who waits for a command. An operation without a caller is internal, and is proposed first. */
  readonly caller?: Caller
  /**
   * Called when the operation is applied. `outcome` is a command's outcome, or undefined if its session has expired.
   * `session` is the newest session, which this operation may have opened.
   */
  applied(outcome: Outcome | undefined, session: number): void
  /** Called when the state is recent enough for the linearizable read. */
  readable(): void
  failed(error: Failure): void
}

export interface EntryFilter {
  /** Returns the entry's operations, or undefined if it is skipped. The result must be the same on all members. */
  admit(index: Index, entry: Uint8Array, state: MachineState): readonly Operation[] | undefined
}

export interface MachineParts extends StateParts {
  /** Stops the member. The machine applies nothing afterwards. */
  readonly halt: (reason: Halt) => void
  /** Runs a callback of the storage inside the member, or drops it if the member has stopped. */
  readonly enter: (call: () => void) => void
  /**
   * Normally the constructor loads all saved timers and keys. With this option, its caller must instead call `loadMore`
   * until that returns false, before anything else.
   */
  readonly loadsInSteps?: boolean | undefined
  /**
   * Wraps each step and passes on its result. It can set up the platform's clock and random functions once for the step,
   * so that `withInputs` need not do it for each command.
   */
  readonly aroundStep?: (step: () => boolean) => boolean
  /** Checks each entry before it is applied. By default, all are accepted. */
  readonly filter?: EntryFilter | undefined
}

interface InEntry extends Entry {
  readonly type: 'inEntry'
  readonly operations: readonly Operation[]
  readonly contexts: readonly MachineContext[] | undefined
}

/** The machine alternates between `idle` and `inEntry` until its storage has `failed` or is `closed`. */
type Stage = InEntry | { readonly type: 'idle' | 'failed' | 'closed' }

/** Connects a `MachineState` to a member: applies entries in steps, and saves, copies and replaces the state. */
export class ReplicatedMachine implements StateMachine<MachineContext> {
  readonly state: MachineState
  readonly digests: OwnDigests
  /** Set if the storage keeps its own files. */
  readonly stored: StoredState | undefined
  /** Whether a state that this process has computed may be on disk. */
  hasSaved = false
  /** The last entry in which this process has run a command or a migration. */
  lastCommandIndex: Index = 0
  private readonly parts: MachineParts
  /** What the storage's own files contain. */
  private readonly saved = { index: 0, records: new HeadRecords() }
  private readonly backups = new OpenBackups()
  private stage: Stage = { type: 'idle' }
  /** Set while saved timers and keys are still being indexed. */
  private loading: Iterator<void> | undefined
  private appliedIndex: Index = 0
  /** The highest index passed to `requestSnapshot`, or 0. */
  private snapshotRequest: Index = 0

  /** Opens the storage, so it throws if the initial state is invalid. */
  constructor(parts: MachineParts) {
    this.parts = parts
    this.state = new MachineState(parts)
    this.digests = new OwnDigests(this.state)

    const { storage } = this.state
    try {
      checkStorage(parts, storage)
      this.stored = storage.files && this.resume(storage.files)
    } catch (error) {
      storage.close()
      throw error
    }
  }

  /** Continues from the state in the storage's files. */
  private resume(files: StorageFiles): StoredState {
    const { saved, state, parts } = this

    const progress = files.saved()
    if (progress !== undefined) {
      const head = this.readSaved(progress)
      parts.code.checkUsable(head)
      state.replace(head, state.system)
      this.loading = state.system.loadRecords(progress.records)
      if (parts.loadsInSteps !== true) while (this.loadMore());

      // A migration's text had other line ends when it ran, so a new member that replayed it would differ. It must get a
      // copy of this state instead of the log. A snapshot can be taken only after one more entry.
      if (databaseStorageOf(state.storage)?.hasOtherLineEnds === true) this.requestSnapshot(progress.index + 1)
    }

    return {
      get index() {
        return saved.index
      },
      save: (index) =>
        this.guarded(() => {
          parts.guard?.snapshotAt(state.commands)
          this.hasSaved = true
          files.save(index, saved.records.changes(state))
          saved.index = index
        }),
      sync: (done) => files.sync((error) => parts.enter(() => done(error))),
    }
  }

  private readSaved({ index, records }: StorageProgress): Head {
    this.saved.index = index
    return unlessCorrupt(() => this.saved.records.read(records))
  }

  /** Indexes some of the saved timers and keys. Returns true if more are left. */
  loadMore(): boolean {
    const isDone = unlessCorrupt(() => this.loading?.next().done) === true
    if (isDone) this.loading = undefined
    return this.loading !== undefined
  }

  /**
   * Whether the machine has stopped. The state may then lack commands that it has counted, so it must never be saved.
   */
  get hasHalted(): boolean {
    return this.stage.type === 'failed' || this.stage.type === 'closed' || this.parts.guard?.hasStopped === true
  }

  /**
   * The index through which the member should replace its log with a snapshot, for example because the entries before a
   * migration need the previous version's code. It is 0 if there is no such request. Byzantine members must agree on
   * their snapshots, so none asks for one.
   */
  get obsoleteThrough(): Index {
    return this.parts.options.isByzantine ? 0 : this.snapshotRequest
  }

  /** Asks the member to replace the log up to this index with a snapshot soon. */
  requestSnapshot(index: Index): void {
    this.snapshotRequest = Math.max(this.snapshotRequest, index)
  }

  apply(index: Index, operations: Uint8Array, contexts: readonly MachineContext[] | undefined): void {
    let isUnfinished = this.applyInSteps(index, operations, contexts)
    while (isUnfinished) isUnfinished = this.proceed()
  }

  /** Begins an entry, and performs its first step. Returns true if `proceed` must be called for more. */
  applyInSteps(index: Index, entry: Uint8Array, contexts: InEntry['contexts'], control?: ApplyControl): boolean {
    assert(this.stage.type !== 'inEntry', 'an entry begins only when the previous one is complete')
    if (this.hasHalted) return failAll(contexts, stopped)

    // The storage's files contain this entry already. A caller that still waits gets its outcome by retrying.
    if (index <= (this.stored?.index ?? 0)) {
      this.parts.guard?.applied(index, this.state.commands)
      return failAll(contexts, alreadyApplied)
    }

    const { filter } = this.parts
    const operations = filter === undefined ? readTrustedEntry(entry) : filter.admit(index, entry, this.state)
    if (operations === undefined) return failAll(contexts, refused)

    this.stage = { type: 'inEntry', index, operations, contexts, done: 0, inputs: undefined }
    return this.proceed(control)
  }

  /** Performs the next step of the current entry. Returns true if it is still unfinished. */
  proceed(control?: ApplyControl): boolean {
    const entry = this.stage
    assert(entry.type === 'inEntry', 'an entry is being applied')

    const { aroundStep } = this.parts
    const step = (): boolean => this.waitsForStorage(control) || this.step(entry, control)
    const isUnfinished = this.guarded(aroundStep === undefined ? step : () => aroundStep(step)) === true
    this.parts.observer?.applied?.()

    if (isUnfinished && !this.hasHalted) {
      const { guard } = this.parts
      if (guard?.isWaiting === true && control !== undefined) guard.whenDecided(control.block('verdict'))
      return true
    }

    if (this.stage === entry) this.stage = { type: 'idle' }
    if (this.hasHalted) failAll(entry.contexts?.slice(entry.done), stopped)
    return false
  }

  /** Returns whether the storage is busy, and if so asks it to wake the member. */
  private waitsForStorage(control: ApplyControl | undefined): boolean {
    const { files } = this.state.storage
    if (files?.isBusy?.() !== true) return false

    if (files.whenReady !== undefined && control !== undefined) {
      const wake = control.block('storage')
      files.whenReady(() => this.parts.enter(wake))
    }
    return true
  }

  /** Performs operations until the time slice ends or one is postponed. Returns true if some are left, or after a halt. */
  private step(entry: InEntry, control: ApplyControl | undefined): boolean {
    const { state } = this
    const { index, operations } = entry
    const commandsBefore = state.commands

    try {
      while (entry.done < operations.length && !this.hasHalted) {
        this.performNext(entry)
        if (entry.done < operations.length && control?.isSliceOver === true) break
      }
    } catch (error) {
      if (!(error instanceof Postponed)) throw error
    }

    if (state.commands > commandsBefore || index === state.lastMigrationIndex) this.lastCommandIndex = index
    const isUnfinished = entry.done < operations.length
    // The callers so far get their responses before the next step, so their outcomes must be recorded now.
    this.parts.guard?.applied(isUnfinished ? index - 1 : index, state.commands)
    if (isUnfinished || this.hasHalted) return true

    this.appliedIndex = index
    if (index === state.lastMigrationIndex) this.requestSnapshot(index)
    this.digests.applied(index)
    return false
  }

  private performNext(entry: InEntry): void {
    const { state } = this
    const operation = entry.operations[entry.done] as Operation
    if (operation.type === 'performed' && state.effects.has(operation.effect))
      this.saved.records.effectPerformed(operation.effect)

    const outcome = state.perform(operation, entry)

    const context = entry.contexts?.[entry.done]
    if (state.deduplicator.mayReport(operation, outcome)) context?.applied(outcome, state.sessions.newest)
    else context?.failed(unverified())
    entry.done++
  }

  /** Whether commands can run now. Otherwise the storage is busy for a moment, or the machine has halted. */
  get canSpeculate(): boolean {
    return !this.hasHalted && this.state.storage.files?.isBusy?.() !== true
  }

  /**
   * Lets `work` run commands on the leader, and undoes their writes before it returns. Nothing else ever sees those.
   */
  speculate(parts: Omit<SpeculationParts, 'state' | 'thrown'>, work: (speculation: Speculation) => void): void {
    const { state } = this
    const recorder = present(state.recorder, 'the storage can record its writes')
    const thrown = (error: unknown): void => this.parts.observer?.thrown(error)

    const speculation = new Speculation({ ...parts, state, thrown })
    this.guarded(() => recorder.speculate(() => work(speculation)))
  }

  read(context: MachineContext): void {
    context.readable()
  }

  fail(context: MachineContext, error: Failure): void {
    context.failed(error)
  }

  snapshot(): SnapshotSource {
    const source = this.snapshotWith()
    return {
      next: (isBorrowed) => {
        const chunk = this.guarded(() => source.next(isBorrowed))
        // A snapshot of a failed storage must never end, or it would be published.
        return this.hasHalted ? new Uint8Array(0) : chunk
      },
      close: () => source.close(),
    }
  }

  /** Checks a part of the storage's files, and halts if they are damaged. Called periodically, inside the member. */
  verify(): void {
    this.guarded(() => this.state.storage.files?.verify?.())
  }

  /**
   * A snapshot from which a new cluster can start. Sessions, digests and the clock belong to the old members. Given a
   * directory for temporary files, a database leaves out its deleted data.
   */
  backup(scratch?: string): SnapshotSource {
    const overrides = {
      sessions: [],
      digests: { next: this.state.commands + 1, reports: [] },
      ...(this.state.version > 0 && { clock: 0 }),
    }
    return this.backups.add(this.snapshotWith(overrides, scratch))
  }

  /** `backupOverrides` is set for a backup, and replaces these fields of the head. */
  private snapshotWith(backupOverrides?: Partial<Head>, scratch?: string): SnapshotSource {
    const { state } = this
    // A storage with files takes a snapshot only directly after a save.
    this.stored?.save(Math.max(this.appliedIndex, this.stored.index))
    assert(!this.hasHalted, 'a machine that has halted takes no snapshot')

    this.parts.guard?.snapshotAt(state.commands)
    this.hasSaved = true

    const head = { ...state.headWith(state.sessions.write(), [...state.effects]), ...backupOverrides }
    return new MachineSnapshot(
      head,
      this.storageSnapshot(scratch),
      state.system.snapshot(backupOverrides !== undefined),
    )
  }

  /** Returns undefined if there is no state yet: no command was applied, and this code lacks the cluster's version. */
  private storageSnapshot(scratch: string | undefined): SnapshotSource | undefined {
    const { storage, isSupported, commands } = this.state
    if (!isSupported && commands === 0) return undefined

    const database = databaseStorageOf(storage)
    return scratch === undefined || database === undefined ? storage.snapshot() : database.compactedSnapshot(scratch)
  }

  install(index: Index = 0): SnapshotSink {
    const system = new SystemState(this.state.system.options)
    const records = new Map<string, string>()
    const sink = new MachineSink(
      (head) => this.sinkFor(head, system, index, records),
      (name, text) => {
        system.load(name, text)
        if (this.stored !== undefined) records.set(name, text)
      },
    )
    return deferringErrors(sink, (step) => this.guarded(step))
  }

  /**
   * Returns the sink for the storage's part of a snapshot, once the head has arrived. An unsupported snapshot throws a
   * `StorageFailure` and not `Malformed`, because the member would discard it as damaged.
   */
  private sinkFor(head: Head, system: SystemState, index: Index, records: Map<string, string>): SnapshotSink {
    const { code, guard, observer } = this.parts
    const { version = 0 } = head
    code.checkUsable(head)

    const progress = { index, records: this.stored === undefined ? new Map() : recordsOf(head) }
    for (const [key, text] of progress.records) records.set(key, text)

    // A snapshot has no state if it precedes the first command and the first version.
    const hasState = head.commands > 0 || code.versions.includes(version)
    const sink = hasState ? this.state.storage.install(version, { index, records }) : undefined

    return {
      write: (bytes) => sink?.write(bytes),
      prepare: () => sink?.prepare?.() === true,
      finish: () => {
        this.backups.interrupt('this member had fallen behind, and received a snapshot during the backup: try again')

        sink?.finish()
        if (sink !== undefined && this.stored !== undefined) this.readSaved(progress)
        this.state.replace(head, system)

        this.digests.cancel()
        guard?.snapshotAt(head.commands)
        observer?.changed()
        observer?.replaced?.()
      },
    }
  }

  /**
   * Returns the result of `step`, or undefined if the machine has halted, before or during it. Halts for a
   * `StorageFailure`, and rethrows any other error.
   */
  private guarded<Value>(step: () => Value): Value | undefined {
    try {
      return this.hasHalted ? undefined : step()
    } catch (error) {
      if (!(error instanceof StorageFailure)) throw error

      this.stage = { type: 'failed' }
      this.parts.halt({ code: error.code, message: error.message, cause: error })
      return undefined
    }
  }

  /** Frees the storage, once the member has stopped. */
  close(): void {
    if (this.stage.type === 'closed') return

    this.stage = { type: 'closed' }
    this.digests.cancel()
    this.backups.interrupt('this member has stopped during the backup')
    this.state.storage.close()
  }
}

/** Throws a `TypeError` if the storage, the engine and the `execution` option do not work together. */
function checkStorage({ code, options }: MachineParts, storage: MachineState['storage']): void {
  if (options.isByzantine && storage.files !== undefined)
    throw new TypeError('a storage with `files` does not work with the pbft engine: use another engine')
  if (handlersOf(code.machine)?.runsOnLeader !== true) return

  if (options.isByzantine)
    throw new TypeError(
      "`execution: 'leader'` does not work with the pbft engine, because a faulty leader could write anything: remove " +
        'the option, or use another engine',
    )
  if (!isRecording(storage))
    throw new TypeError("`execution: 'leader'` needs the storage of `sqlite` or `collections`, without a wrapper")
}

const stopped = (): Failure => new Unknown('this member has stopped', { code: 'stopping' })
const alreadyApplied = (): Failure =>
  new Unknown('the command was applied before this member’s state was replaced', { code: 'timeout' })
const unverified = (): Failure =>
  new Unknown(
    'the command may have been applied: this member no longer knows its outcome, or a faulty member has used the client’s ID',
    { code: 'forgotten' },
  )
const refused = (): Failure =>
  new Rejected('this member has too many sessions, or another member does not support its operation', {
    code: 'overloaded',
  })

/** Turns `Malformed` into a `StorageFailure`, which halts the member. */
function unlessCorrupt<Value>(read: () => Value): Value {
  try {
    return read()
  } catch (error) {
    throw error instanceof Malformed ? new StorageFailure(error.message, { code: 'corrupt', cause: error }) : error
  }
}

/** Fails the callers of operations that will not be performed. Returns false, as a finished entry does. */
function failAll(contexts: InEntry['contexts'], failure: () => Failure): false {
  for (const context of contexts ?? []) context.failed(failure())
  return false
}

/** Members validate what they put in the log, so an unreadable operation must come from another release of Synod. */
function readTrustedEntry(entry: Uint8Array): Operation[] {
  try {
    return readEntry(entry)
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    assert(false, `this release can read every operation in the log: ${error.message}`)
  }
}
