/**
 * The state machine that a member of `replicate()` runs. The member passes it each committed log entry, and asks it for
 * snapshots. An entry is a list of operations, which `MachineState` performs. A long entry is applied in several
 * _steps_, so that the member can serve its peers in between. The member calls `applyInSteps` for the first step, and
 * then `proceed` until that returns false. An unfinished step ends for one of four reasons:
 *
 * | Reason | The member calls `proceed` again |
 * |---|---|
 * | The time slice is over | After it has served its peers |
 * | The storage is busy | When the storage wakes it, or shortly if the storage cannot |
 * | The next operation is not prepared yet, as with a large run | After it has served its peers |
 * | The members must vote on a command | When the guard wakes it |
 *
 * README.md explains the terms, and follows an entry through the module.
 *
 * @module
 */
import { assert, Malformed } from '../core/index.ts'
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
import { databaseStorageOf } from './contract/database-storage.ts'
import { recordsOf } from './snapshots/head-records.ts'
import { Postponed } from './apply/command-runner.ts'
import { MachineState } from './apply/machine-state.ts'
import { readEntry } from './log/codec.ts'
import type { Head } from './log/head.ts'
import type { Operation } from './log/operations.ts'
import { OwnDigests } from './digests/own-digests.ts'
import { handlersOf } from './declared/handlers.ts'
import {
  alreadyAppliedError,
  failAll,
  misdirectedError,
  refusedError,
  stoppedError,
  unverifiedError,
  type MachineContext,
} from './machine-context.ts'
import { OpenBackups } from './snapshots/open-backups.ts'
import type { RunMaker, Speculation } from './runs/speculation.ts'
import { isRecordingStorage } from './runs/write-recorder.ts'
import { SavedState } from './snapshots/saved-state.ts'
import { deferringErrors } from './values/deferring-errors.ts'
import { lineageInBackup } from './snapshots/backup-lineage.ts'
import { MachineSink, MachineSnapshot } from './snapshots/snapshot.ts'
import type { Entry, EntryOrigin, StateParts } from './apply/state-parts.ts'
import { StorageFailure, type StorageFiles, type StorageProgress } from './contract/storage.ts'
import { SystemState } from './system/system-state.ts'

/** A log entry that may be applied. */
export interface AdmittedEntry {
  readonly operations: readonly Operation[]
  readonly origin?: EntryOrigin | undefined
}

/** Checks the entries of a log that members may have forged. */
export interface EntryFilter {
  /** Returns undefined if the entry is skipped. The result must be the same on all members. */
  admit(index: Index, entry: Uint8Array, state: MachineState): AdmittedEntry | undefined
}

export interface MachineParts extends StateParts {
  /** Stops the member. The machine applies nothing afterwards. */
  readonly halt: (reason: Halt) => void
  /** Runs a storage's callback as one of the member's own events, or drops it if the member has stopped. */
  readonly enter: (call: () => void) => void
  /**
   * Normally the constructor loads all saved timers and keys. With this option, its caller must instead call `loadMore`
   * until that returns false, before anything else.
   */
  readonly loadsInSteps?: boolean | undefined
  /**
   * Wraps each step and passes on its result. Commands must see a deterministic clock and random numbers. This can
   * replace the platform's functions once for a whole step, which is cheaper than doing so for each command.
   */
  readonly aroundStep?: (step: () => boolean) => boolean
  /** Checks each entry before it is applied. By default, all are accepted. */
  readonly filter?: EntryFilter | undefined
}

/** The entry that is being applied. */
interface InEntry extends Entry {
  readonly type: 'inEntry'
  readonly bytes: Uint8Array
  readonly operations: readonly Operation[]
  /**
   * For each operation, by position, the callbacks (its _context_) that tell its caller the outcome. Undefined unless
   * this member has proposed the entry.
   */
  readonly contexts: readonly MachineContext[] | undefined
}

/** The machine alternates between `idle` and `inEntry` until its storage has `failed` or is `closed`. */
type Stage = InEntry | { readonly type: 'idle' | 'failed' | 'closed' }

/** Connects a `MachineState` to a member: applies entries in steps, and saves, copies and replaces the state. */
export class ReplicatedMachine implements StateMachine<MachineContext> {
  readonly state: MachineState
  /** Computes the checksums with which members compare their states. */
  readonly digests: OwnDigests
  /** Lets the member save the state. Undefined if the storage keeps no files. */
  readonly stored: StoredState | undefined
  /** Whether a state that this process has computed may be on disk, through a save or a snapshot. */
  hasSaved = false
  /** The last entry in which this process has run a command or a migration. */
  lastCommandIndex: Index = 0
  private readonly parts: MachineParts
  /** Tracks which index and records the storage's files contain. It does the loading and saving behind `stored`. */
  private readonly saved = new SavedState()
  private readonly backups = new OpenBackups()
  private stage: Stage = { type: 'idle' }
  private appliedIndex: Index = 0
  /** Like `appliedIndex`, but an installed snapshot sets it too. */
  private stateIndex: Index = 0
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

  /** Continues from the state in the storage's files, if there is one. */
  private resume(files: StorageFiles): StoredState {
    const progress = files.saved()
    if (progress !== undefined) this.loadSaved(progress)
    return this.storedStateFor(files)
  }

  /** Loads the head and the system state from the storage's records. The storage loads the user's data by itself. */
  private loadSaved(progress: StorageProgress): void {
    const { state, parts } = this

    const head = this.saved.track(progress)
    parts.code.checkUsable(head)
    state.replace(head, state.system)

    this.saved.beginLoading(state.system, progress)
    let hasMoreToLoad = parts.loadsInSteps !== true
    while (hasMoreToLoad) hasMoreToLoad = this.loadMore()

    // A migration may have run with CRLF line endings, and have LF in this code, or the reverse. SQLite stores the text
    // of its schema, so a new member that replayed the migration would end up with a different database. Replace the
    // log with a snapshot, so that new members get a copy of this state instead. The member can take a snapshot only
    // after it has applied one more entry.
    if (databaseStorageOf(state.storage)?.hasOtherLineEnds === true) this.requestSnapshot(progress.index + 1)
  }

  /** The interface through which the member saves the state to the storage's files, and makes them durable. */
  private storedStateFor(files: StorageFiles): StoredState {
    const { saved, state, parts } = this
    return {
      get index() {
        return saved.index
      },
      save: (index) =>
        this.haltOnFailure(() => {
          this.beforeWritingState()
          saved.save(files, index, state)
        }),
      sync: (done) => files.sync((error) => parts.enter(() => done(error))),
    }
  }

  /** Notes that the current state is about to be saved, or written to a snapshot. */
  private beforeWritingState(): void {
    this.parts.guard?.snapshotAt(this.state.commands)
    this.hasSaved = true
  }

  /** Indexes some of the saved timers and keys. Returns true if more are left. */
  loadMore(): boolean {
    return this.saved.loadMore()
  }

  /**
   * Whether the machine has stopped. The state may then lack commands that it has counted, so it must never be saved.
   */
  get hasHalted(): boolean {
    return this.stage.type === 'failed' || this.stage.type === 'closed' || this.parts.guard?.hasStopped === true
  }

  /**
   * The index through which the member should replace its log with a snapshot, or 0 if there is no need. After a
   * migration, for example, the earlier entries could be replayed only with the previous version's code. The same holds
   * for the commands that ran on every member, once they run on the leader: their code may change from then on.
   *
   * With a Byzantine engine it is always 0, because all members must take their snapshots at the same indexes.
   */
  get obsoleteThrough(): Index {
    if (this.parts.options.isByzantine) return 0
    return Math.max(this.snapshotRequest, this.state.onLeaderAfter ?? 0)
  }

  /** Asks the member to replace the log up to this index with a snapshot soon. */
  requestSnapshot(index: Index): void {
    this.snapshotRequest = Math.max(this.snapshotRequest, index)
  }

  // Applying entries

  /** Applies a whole entry at once. */
  apply(index: Index, operations: Uint8Array, contexts: readonly MachineContext[] | undefined): void {
    let isUnfinished = this.applyInSteps(index, operations, contexts)
    while (isUnfinished) isUnfinished = this.proceed()
  }

  /**
   * Begins an entry, and performs its first step. Returns true if `proceed` must be called for more. If the entry is
   * skipped, `failAll` gives an error to each waiting caller, and returns false.
   */
  applyInSteps(index: Index, bytes: Uint8Array, contexts: InEntry['contexts'], control?: ApplyControl): boolean {
    assert(this.stage.type !== 'inEntry', 'an entry begins only when the previous one is complete')
    if (this.hasHalted) return failAll(contexts, stoppedError)

    // The storage's files contain this entry already. A caller that still waits gets its outcome by retrying.
    if (index <= (this.stored?.index ?? 0)) {
      this.parts.guard?.applied(index, this.state.commands)
      this.parts.observer?.entryEnded?.({ index, bytes, operations: readTrustedEntry(bytes), wasSaved: true })
      return failAll(contexts, alreadyAppliedError)
    }

    const { filter } = this.parts
    const admitted: AdmittedEntry | undefined =
      filter === undefined ? { operations: readTrustedEntry(bytes) } : filter.admit(index, bytes, this.state)
    if (admitted === undefined) return failAll(contexts, refusedError)

    const { operations, origin } = admitted
    assert(contexts === undefined || contexts.length === operations.length, 'each operation has its own context')
    this.stage = { type: 'inEntry', index, origin, bytes, operations, contexts, done: 0, inputs: undefined }
    return this.proceed(control)
  }

  /** Performs the next step of the current entry. Returns true if it is still unfinished, and false after a halt. */
  proceed(control?: ApplyControl): boolean {
    const entry = this.stage
    assert(entry.type === 'inEntry', 'an entry is being applied')

    const isUnfinished = this.haltOnFailure(() => this.step(entry, control)) === true
    this.parts.observer?.applied?.()

    if (isUnfinished && !this.hasHalted) {
      const { guard } = this.parts
      // If the members are voting on a command, pause until they have decided.
      if (guard?.isWaiting === true && control !== undefined) guard.whenDecided(control.block('verdict'))
      return true
    }

    // The entry is finished, or the machine has halted. If the stage has become `failed` meanwhile, it must stay so.
    if (this.stage === entry) this.stage = { type: 'idle' }
    if (this.hasHalted) failAll(entry.contexts?.slice(entry.done), stoppedError)
    return false
  }

  /** Performs some operations, or none while the storage is busy. Returns true if the entry is unfinished. */
  private step(entry: InEntry, control: ApplyControl | undefined): boolean {
    const { aroundStep } = this.parts
    const performUnlessBusy = (): boolean => this.checkStorageBusy(control) || this.performOperations(entry, control)
    return aroundStep === undefined ? performUnlessBusy() : aroundStep(performUnlessBusy)
  }

  /** Returns whether the storage is busy, and if so asks it to wake the member. */
  private checkStorageBusy(control: ApplyControl | undefined): boolean {
    const { files } = this.state.storage
    if (files?.isBusy?.() !== true) return false

    if (files.whenReady !== undefined && control !== undefined) {
      const wake = control.block('storage')
      files.whenReady(() => this.parts.enter(wake))
    }
    return true
  }

  /**
   * Performs the entry's operations until the time slice ends, one of them is postponed, or the machine halts. Returns
   * true if the entry is unfinished, which it always is after a halt.
   */
  private performOperations(entry: InEntry, control: ApplyControl | undefined): boolean {
    const { state } = this
    const { index, operations } = entry
    const commandsBefore = state.commands

    try {
      while (entry.done < operations.length && !this.hasHalted) {
        if (state.prepare(operations[entry.done] as Operation)) break

        this.performNext(entry)
        if (entry.done < operations.length && control?.isSliceOver === true) break
      }
    } catch (error) {
      // A postponed operation is waiting for a vote. It has changed nothing, and is performed again in a later step.
      if (!(error instanceof Postponed)) throw error
      assert(this.parts.guard?.isWaiting === true, 'an operation is postponed only while the members vote')
    }

    const hasMigrated = index === state.lastMigrationIndex
    if (state.commands > commandsBefore || hasMigrated) this.lastCommandIndex = index

    // Tell the guard even in the middle of an entry. The callers of the commands so far get their responses before the
    // next step, and the guard must know of those commands by then.
    const isUnfinished = entry.done < operations.length
    const lastFinishedIndex = isUnfinished ? index - 1 : index
    this.parts.guard?.applied(lastFinishedIndex, state.commands)
    if (isUnfinished || this.hasHalted) return true

    this.appliedIndex = index
    this.stateIndex = index
    if (hasMigrated) this.requestSnapshot(index)
    if (hasMigrated && this.awaitsSaveAfterMigration) this.saveNow()
    this.digests.applied(index)
    this.parts.observer?.entryEnded?.({ index, bytes: entry.bytes, operations, wasSaved: false })
    return false
  }

  private performNext(entry: InEntry): void {
    const { state } = this
    const operation = entry.operations[entry.done] as Operation
    const context = entry.contexts?.[entry.done]

    if (state.isMisdirected(operation)) {
      context?.failed(misdirectedError())
      entry.done++
      return
    }

    // The next save must delete the record of an effect that is done.
    if (operation.type === 'performed' && state.effects.has(operation.effect))
      this.saved.effectPerformed(operation.effect)

    const outcome = state.perform(operation, entry)

    // A repeated call gets the outcome that is stored under its client's ID. But a Byzantine member can forge a call
    // with any client's ID. If the stored outcome may belong to such a forged call, `mayReport` is false, and the real
    // caller is told that the outcome of its call is unknown.
    if (state.deduplicator.mayReport(operation, outcome)) context?.applied(outcome, state.sessions.newest)
    else context?.failed(unverifiedError())
    entry.done++
  }

  /** Whether `speculate` can run commands now. It cannot while the storage is busy, or after a halt. */
  get canSpeculate(): boolean {
    return !this.hasHalted && this.state.storage.files?.isBusy?.() !== true
  }

  private get awaitsSaveAfterMigration(): boolean {
    return databaseStorageOf(this.state.storage)?.awaitsSaveAfterMigration === true
  }

  /**
   * Lets `work` run commands ahead of the log, after the maker's runs in flight. Their writes take effect only when the
   * log commits them. Returns false instead if one of those runs will not be applied, or if the machine has halted.
   */
  speculate(maker: RunMaker, work: (speculation: Speculation) => void): boolean {
    const { speculation } = this.state
    return this.haltOnFailure(() => speculation.enter(maker, () => work(speculation))) === true
  }

  /** Lets `select` look at the storage's state. Returns undefined if the machine has halted. */
  inspect<Value>(select: (state: unknown) => Value): Value | undefined {
    return this.haltOnFailure(() => select(this.state.storage.state))
  }

  /** Returns a part of the large run that the draft holds, or undefined if the machine has halted. */
  partOfDraft(position: number): Uint8Array | undefined {
    return this.haltOnFailure(() => this.state.recorder?.pages?.partAt(position))
  }

  /** Undoes the speculative writes that are left. A member that has no runs in flight should not hold a draft. */
  endSpeculation(): void {
    this.haltOnFailure(() => this.state.speculation.discard())
  }

  /** Called when the state is recent enough for a linearizable read. */
  read(context: MachineContext): void {
    context.readable()
  }

  fail(context: MachineContext, error: Failure): void {
    context.failed(error)
  }

  // Snapshots and backups

  snapshot(): SnapshotSource {
    const source = this.openSnapshot()
    return {
      next: (isBorrowed) => {
        const chunk = this.haltOnFailure(() => source.next(isBorrowed))
        // Undefined would mean that the snapshot is complete, and the member would publish it. After a halt it is not,
        // so return empty chunks until the member closes it.
        return this.hasHalted ? new Uint8Array(0) : chunk
      },
      close: () => source.close(),
    }
  }

  /** Checks a part of the storage's files, and halts if they are damaged. Called periodically, inside the member. */
  verify(): void {
    this.haltOnFailure(() => this.state.storage.files?.verify?.())
  }

  /**
   * A snapshot from which a new cluster can start. The sessions, the reported checksums and the clock belong to the old
   * members, so they are reset. If `scratch` names a directory for temporary files, a database leaves out its deleted
   * data.
   */
  backup(scratch?: string): SnapshotSource {
    // After a restart, the files may be ahead of the entries that this process has applied.
    const index = Math.max(this.stateIndex, this.stored?.index ?? 0)

    const overrides = {
      sessions: [],
      // Drop the old members' reports, and restart the schedule at the next command.
      digests: { next: this.state.commands + 1, reports: [] },
      // Only a machine with a version has a clock.
      ...(this.state.version > 0 && { clock: 0 }),
      agreedTime: undefined,
      // The new cluster has a log of its own, in which it records where its commands run.
      onLeaderAfter: undefined,
      lockQueue: undefined,
      // Its history begins a new lineage, even if it gets the ID of a cluster that was restored before.
      archiveLineage: lineageInBackup(this.state.archiveLineage, index),
    }
    return this.backups.add(this.openSnapshot(overrides, scratch))
  }

  /** Writes the applied state to the storage's files, if it has any. */
  saveNow(): void {
    // Just after a restart, this process has applied nothing yet, and the files have the higher index.
    this.stored?.save(Math.max(this.appliedIndex, this.stored.index))
  }

  /** Both arguments are only for a backup. `backupOverrides` replaces fields of the head. */
  private openSnapshot(backupOverrides?: Partial<Head>, scratch?: string): SnapshotSource {
    const { state } = this
    // A storage with files takes a snapshot only directly after a save.
    this.saveNow()
    assert(!this.hasHalted, 'a machine that has halted takes no snapshot')
    this.beforeWritingState()

    const head = { ...state.headWith(state.sessions.write(), [...state.effects]), ...backupOverrides }
    const isBackup = backupOverrides !== undefined
    return new MachineSnapshot(head, this.storageSnapshot(scratch), state.system.snapshot(isBackup))
  }

  /** Returns undefined if there is no state yet: no command was applied, and this code lacks the cluster's version. */
  private storageSnapshot(scratch: string | undefined): SnapshotSource | undefined {
    const { storage, version, commands } = this.state
    if (!this.parts.code.canRead(version) && commands === 0) return undefined

    const database = databaseStorageOf(storage)
    return scratch === undefined || database === undefined ? storage.snapshot() : database.compactedSnapshot(scratch)
  }

  /** Returns a sink that replaces the whole state with a snapshot. The old state remains until the sink is finished. */
  install(index: Index = 0): SnapshotSink {
    const system = new SystemState(this.state.system.options)
    // For a storage with files, the pages and the head are also collected as records, which it saves with its data.
    const records = new Map<string, string>()

    const onPage = (name: string, text: string): void => {
      system.load(name, text)
      if (this.stored !== undefined) records.set(name, text)
    }
    // A snapshot has the head and the pages first, and then the storage's part. So `onPage` fills `system` and
    // `records` first, and `sinkFor` is called only when both are complete.
    const sink = new MachineSink((head) => this.sinkFor(head, system, index, records), onPage)

    // The member expects errors about a damaged snapshot only from `finish`, so earlier ones are kept until then.
    return deferringErrors(sink, (step) => this.haltOnFailure(step))
  }

  /**
   * Returns the sink for the storage's part of a snapshot, once the head and the pages have arrived.
   *
   * If this code cannot use the snapshot's version, that is a `StorageFailure`, which halts the member. It must not be
   * reported as `Malformed`, because the member would then discard a good snapshot as damaged.
   */
  private sinkFor(head: Head, system: SystemState, index: Index, records: Map<string, string>): SnapshotSink {
    const { code, guard, observer } = this.parts
    const { version = 0 } = head
    code.checkUsable(head)

    const headRecords = this.stored === undefined ? new Map<string, string>() : recordsOf(head)
    for (const [key, text] of headRecords) records.set(key, text)

    // There is no user data to install if no command has been applied and this code lacks the snapshot's version.
    const hasState = head.commands > 0 || code.canRead(version)
    const storageSink = hasState ? this.state.storage.install(version, { index, records }) : undefined

    // The member calls these in order: `write` for each chunk, `prepare` until it returns false, and then `finish`.
    return {
      write: (bytes) => storageSink?.write(bytes),
      prepare: () => storageSink?.prepare?.() === true,
      finish: () => {
        this.backups.interrupt('this member had fallen behind, and received a snapshot during the backup: try again')

        this.state.speculation.discard()
        storageSink?.finish()
        const hasReplacedFiles = storageSink !== undefined && this.stored !== undefined
        if (hasReplacedFiles) this.saved.track({ index, records: headRecords })
        this.state.replace(head, system)
        this.stateIndex = index

        this.digests.cancel()
        guard?.snapshotAt(head.commands)
        observer?.changed()
        observer?.replaced?.()
      },
    }
  }

  /**
   * Runs an action that uses the storage. A `StorageFailure` halts the member, and any other error is rethrown. Returns
   * the action's result, or undefined if the machine has halted, before or during it.
   */
  private haltOnFailure<Value>(action: () => Value): Value | undefined {
    try {
      return this.hasHalted ? undefined : action()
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
  if (!isRecordingStorage(storage))
    throw new TypeError("`execution: 'leader'` needs the storage of `sqlite` or `collections`, without a wrapper")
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
