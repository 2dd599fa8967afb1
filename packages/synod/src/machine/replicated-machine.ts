import {
  assert,
  crc32,
  encodeUtf8,
  Malformed,
  present,
  Reader,
  Unknown,
  type Failure,
  type Halt,
  type Index,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
  type StoredState,
} from '../core/index.ts'
import type { CodeSums } from './code-change.ts'
import { checkKind, checkNotTooOld, checkUsable, Unsupported } from './compatibility.ts'
import { withDialectsOf } from './dialects.ts'
import { addReport, isDue, type DigestSchedule, type OwnDigest } from './digests.ts'
import { extraSumsKeeperOf, type ExtraSums } from './extra-sums.ts'
import { HeadRecords, recordsOf } from './head-records.ts'
import { kindsOf } from './kinds.ts'
import { parseNote, type InputsNote } from './notes.ts'
import { OpenBackups } from './open-backups.ts'
import { readOperationAt, type Operation } from './operations.ts'
import type { OutcomeGuard } from './outcome-guard.ts'
import { PlainStorage, storageMachineOf, type AnyMachine } from './plain-storage.ts'
import { plainText } from './plain-value.ts'
import { Sessions, type Outcome, type Thrown } from './sessions.ts'
import { MachineSink, MachineSnapshot, type Head } from './snapshot.ts'
import {
  StorageFailure,
  type ApplyContext,
  type DigestSource,
  type Storage,
  type StorageFiles,
  type StorageOptions,
  type StorageProgress,
} from './storage.ts'
import { asLenient, isStrict } from './strict-commands.ts'
import { checkValue, decodeValue, encodeValue } from './values.ts'
import { clockMax, randomOf } from './versions.ts'

/** Represents an operation or a read on the member that accepted it. Exactly one of the methods is called, once. */
export interface MachineContext {
  /**
   * Called when the operation is applied. `outcome` is a command's outcome, or undefined if its session has expired.
   * `session` is the newest session, which this operation may have opened.
   */
  applied(outcome: Outcome | undefined, session: number): void
  /** Called when the state is recent enough for the linearizable read. */
  readable(): void
  failed(error: Failure): void
}

/** Receives a machine's events. It is called inside the member, and must not call the member. */
export interface MachineObserver<State> {
  /** Called when a command or a snapshot has changed the state. */
  changed(state: State): void
  /** Called when `apply` throws, either to reject a command or because of a bug. */
  thrown(error: unknown): void
  /** Called when the cluster has switched to a version, or with the error if the migration has thrown here. */
  migrated?(version: number, failure?: { readonly error: unknown }): void
}

/** What the platform's clock and random functions return during a command. Earlier releases send neither. */
export interface CommandInputs {
  readonly command: number
  readonly time: number | undefined
  readonly seed: string | undefined
}

/** A log entry that is being applied. */
interface Entry {
  readonly index: Index
  readonly operations: Uint8Array
  readonly contexts: readonly MachineContext[] | undefined
  /** Whether the commands of version 0 follow the rules of earlier releases, even if they are marked as strict. */
  readonly isLenient: boolean
  /** Where the next operation begins, and how many came before it. */
  offset: number
  done: number
  inputs: InputsNote | undefined
}

/** Adapts a user's state machine to a member, and adds sessions, effects, digests and versions. */
export class ReplicatedMachine<State, Command, Result> implements StateMachine<MachineContext> {
  /** How many commands were applied or rejected. A migration counts as one. */
  commands = 0
  /** The cluster's version. Before the first command, it may be older than all that this code supports. */
  version = 0
  /** The versions that this code supports, in ascending order. */
  readonly versions: readonly number[]
  /** The kind of each of those versions. */
  readonly kinds: ReadonlyMap<number, string>
  readonly code: CodeSums
  /** A checksum of the migration to each version that has one. */
  readonly migrations: Map<number, number> = new Map()
  readonly library: string | undefined
  /** The log up to here should be replaced by a snapshot, because it needs `previous`, or has made a peer diverge. */
  obsoleteThrough: Index = 0
  /** The newest decided entry that asks for a digest. A replay skips the earlier ones. */
  compareAt: Index = 0
  /** Whether a state that this process has computed may be on disk. */
  hasSaved = false
  private hasMigrated = false
  sessions: Sessions = new Sessions()
  /** Effects that are not yet performed, by ID. */
  effects: Map<number, unknown> = new Map()
  digests: DigestSchedule = { next: 1, reports: [] }
  observer: MachineObserver<State> | undefined
  /** Keeps commands applied or rejected when `apply` changes. */
  guard: OutcomeGuard | undefined
  /** If set, a command with effects fails with this message. It must be the same on all members. */
  noEffects: string | undefined
  /** Set if the storage keeps its own files. */
  readonly stored: StoredState | undefined
  /** What the storage's own files contain. */
  private readonly saved = { index: 0, records: new HeadRecords() }
  private appliedIndex: Index = 0
  private lastEffect = 0
  /** Stops the member. The machine applies nothing afterwards. */
  onHalt: (reason: Halt) => void = ({ message }) => assert(false, message)
  /** Called when the state has reached a version above 0, through the log or a snapshot. */
  onKind: (kind: string) => void = () => undefined
  /** Asked between two operations of an entry, which may have thousands. */
  shouldPause: () => boolean = () => false
  /** Runs a callback of the storage inside the member, or drops it if the member has stopped. */
  enter: (call: () => void) => void = (call) => call()
  /** Runs `apply` or a migration. */
  withInputs: (inputs: CommandInputs, change: () => unknown) => unknown = (_inputs, change) => change()
  /** A Byzantine member must not make the others diverge by omitting the seed, which it could choose anyway. */
  private readonly defaultSeed: string | undefined
  private readonly backups = new OpenBackups()
  private entry: Entry | undefined
  private hasFailed = false
  private isClosed = false
  /** The time of the latest command that was applied. */
  clock = 0
  /** The digest computation in progress, which may be for an earlier state. */
  private digestWork:
    | {
        readonly index: Index
        readonly commands: number
        readonly source: DigestSource
        readonly extra: ExtraSums | undefined
        hasBegun: boolean
      }
    | undefined
  private readonly storage: Storage<unknown, unknown, unknown, unknown>

  /** Opens the storage, so it throws if the initial state is invalid. */
  constructor(
    given: AnyMachine<State, Command, Result, unknown, unknown>,
    options: StorageOptions = { directory: undefined, isByzantine: false, checksum: crc32 },
  ) {
    const machine = storageMachineOf(given)
    this.versions = machine.versions
    this.library = machine.library
    this.kinds = kindsOf(machine)
    const sumOf = (version: number): number => options.checksum(encodeUtf8(machine.sourceOf?.(version) ?? ''))
    this.code = Object.fromEntries(machine.versions.map((version) => [version, sumOf(version)]))
    for (const version of machine.versions) {
      const text = machine.migrationOf?.(version)
      if (text !== undefined) this.migrations.set(version, options.checksum(encodeUtf8(text)))
    }
    this.defaultSeed = options.isByzantine ? '' : undefined
    this.storage = machine.open(options)
    try {
      if (options.isByzantine && this.storage.files !== undefined)
        throw new TypeError('a storage with `files` does not work with the pbft engine: use another engine')
      this.stored = this.storage.files && this.resume(this.storage.files)
    } catch (error) {
      this.storage.close()
      throw error
    }
  }

  /** Continues from the state in the storage's files. */
  private resume(files: StorageFiles): StoredState {
    const { saved } = this
    const progress = files.saved()
    if (progress !== undefined) {
      const head = this.readSaved(progress)
      checkUsable(this, head)
      this.replace(head)
    }
    return {
      get index() {
        return saved.index
      },
      save: (index) =>
        this.guarded(() => {
          this.guard?.snapshotAt(this.commands)
          this.hasSaved = true
          files.save(index, saved.records.changes(this.headWith(this.sessions.takeUnsaved(), this.unsavedEffects())))
          saved.index = index
        }),
      sync: (done) => files.sync((error) => this.enter(() => done(error))),
    }
  }

  private readSaved({ index, records }: StorageProgress): Head {
    try {
      this.saved.index = index
      return this.saved.records.read(records)
    } catch (error) {
      throw error instanceof Malformed ? new StorageFailure(error.message, { code: 'corrupt', cause: error }) : error
    }
  }

  private unsavedEffects(): Head['effects'] {
    const effects: [number, unknown][] = []
    for (let id = this.saved.records.lastEffect + 1; id <= this.lastEffect; id++)
      if (this.effects.has(id)) effects.push([id, this.effects.get(id)])
    return effects
  }

  /** The state may then lack commands that it has counted, so it must never be saved. */
  get hasHalted(): boolean {
    return this.hasFailed || this.guard?.hasStopped === true
  }

  get state(): State {
    return this.storage.state as State
  }

  /** Whether this code can run the cluster's version. */
  get isSupported(): boolean {
    return this.versions.includes(this.version)
  }

  /** The kind of the state. Undefined at version 0, whose data is the same as in earlier releases. */
  get kind(): string | undefined {
    return this.version === 0 ? undefined : this.kinds.get(this.version)
  }

  private setVersion(version: number): void {
    this.version = version
    if (this.kind !== undefined) this.onKind(this.kind)
  }

  /** Whether the machine has its own `snapshot`, whose format may change while the state stays the same. */
  get hasSnapshotFormat(): boolean {
    return this.storage instanceof PlainStorage && this.storage.hasSnapshotFormat
  }

  apply(index: Index, operations: Uint8Array, contexts: readonly MachineContext[] | undefined): void {
    if (this.applyInSteps(index, operations, contexts)) while (this.proceed());
  }

  applyInSteps(
    index: Index,
    operations: Uint8Array,
    contexts: readonly MachineContext[] | undefined,
    _control?: unknown,
    isLenient = false,
  ): boolean {
    if (index <= (this.stored?.index ?? 0)) {
      this.skip(index, contexts)
      return false
    }
    this.entry = { index, operations, contexts, isLenient, offset: 0, done: 0, inputs: undefined }
    return this.proceed()
  }

  proceed(): boolean {
    const entry = present(this.entry, 'an entry is being applied')
    if (this.guard?.isWaiting() === true) return true
    if (this.storage.files?.isBusy?.() === true) return true
    try {
      if (this.performUntilPause(entry)) {
        // The callers so far get their responses before the next step, so their outcomes must be recorded now.
        this.guard?.applied(entry.index - 1, this.commands)
        return true
      }
      if (!this.hasHalted) this.finishEntry(entry.index)
    } catch (error) {
      this.haltFor(error)
    }
    this.entry = undefined
    if (this.hasHalted)
      for (const context of entry.contexts?.slice(entry.done) ?? []) context.failed(stoppedMeanwhile())
    return false
  }

  /** Returns true if operations are left for the next step. */
  private performUntilPause(entry: Entry): boolean {
    const { operations, contexts } = entry
    const view = new DataView(operations.buffer, operations.byteOffset, operations.byteLength)
    const input = new Reader(operations)
    while (entry.offset < operations.length && !this.hasHalted) {
      const end = entry.offset + 4 + view.getUint32(entry.offset, true)
      try {
        const outcome = this.perform(operationIn(input, entry.offset + 4, end))
        contexts?.[entry.done]?.applied(outcome, this.sessions.newest)
      } catch (error) {
        if (error instanceof Postponed) return true
        throw error
      }
      entry.done++
      entry.offset = end
      if (end < operations.length && this.shouldPause()) return true
    }
    return false
  }

  /** The storage's files contain this entry already. A caller that still waits gets its outcome by retrying. */
  private skip(index: Index, contexts: readonly MachineContext[] | undefined): void {
    this.guard?.applied(index, this.commands)
    for (const context of contexts ?? [])
      context.failed(
        new Unknown('the command was applied before this member’s state was replaced', { code: 'timeout' }),
      )
  }

  private finishEntry(index: Index): void {
    this.appliedIndex = index
    this.guard?.applied(index, this.commands)
    if (this.hasMigrated) this.obsoleteThrough = index
    const isRequested = this.hasMigrated || (index === this.compareAt && this.isSupported)
    this.hasMigrated = false
    // During a replay the newest digest replaces the earlier ones: only the newest reports are kept for comparison.
    const isScheduled = isDue(this.digests, this.commands) && this.digestWork?.hasBegun !== true
    if (isScheduled || isRequested) this.beginDigest(index)
  }

  /** Begins a digest of the current state, for `stepDigest`. */
  beginDigest(index: Index): void {
    this.endDigest()
    const extra = extraSumsKeeperOf(this.storage)?.extraSums()
    this.digestWork = { index, commands: this.commands, source: this.storage.digest(), extra, hasBegun: false }
  }

  get hasExtraSums(): boolean {
    return extraSumsKeeperOf(this.storage) !== undefined
  }

  /** Whether a part of the state cannot be compared until a `compare` note resets its checksum. */
  get lacksRunningSum(): boolean {
    return extraSumsKeeperOf(this.storage)?.lacksRunningSum === true
  }

  /** Halts for a failure of the storage or an unsupported version, and rethrows any other error. */
  private haltFor(error: unknown): void {
    if (!(error instanceof StorageFailure || error instanceof Unsupported)) throw error
    this.hasFailed = true
    this.onHalt({ code: error.code, message: error.message, cause: error })
  }

  private perform(operation: Operation): Outcome | undefined {
    switch (operation.type) {
      case 'open':
        this.sessions.open(operation.member, operation.opening)
        return undefined
      case 'command': {
        const { session, sequence, lowest, text, time } = operation
        if (session === 0) this.readNote(text)
        return this.sessions.once(session, sequence, lowest, () => this.command(text, time))
      }
      case 'performed':
        if (this.effects.delete(operation.effect)) this.saved.records.effectPerformed(operation.effect)
        return undefined
      case 'digest':
        addReport(this.digests, operation.digest, this.commands)
        return undefined
      case 'upgrade':
        if (operation.version > this.version) this.upgrade(operation.version, operation.time, operation.kind)
        return undefined
    }
  }

  private readNote(text: string): void {
    const note = parseNote(text)
    if (note?.type === 'inputs' && this.entry?.done === 0) this.entry.inputs = note
    if (note?.type === 'compare' && note.reset === true) extraSumsKeeperOf(this.storage)?.resetRunningSum()
  }

  private inputsAt(version: number, now: number): CommandInputs {
    const note = this.entry?.inputs
    const seed = note?.seed ?? this.defaultSeed
    return { command: this.commands, time: version > 0 && seed !== undefined ? now : note?.time, seed }
  }

  private command(text: string, time: number | undefined): Outcome {
    if (!this.isSupported) throw new Unsupported(this.version, this.versions)
    const command = decodeValue(text)
    const strict = this.version > 0 || (isStrict(text) && this.entry?.isLenient !== true)
    return this.transaction(this.version, time, strict, (context) =>
      this.storage.apply(command, strict ? withDialectsOf(text, context) : asLenient(context)),
    )
  }

  /** A migration is guarded like a command, so one that has failed is not revived by a replay with fixed code. */
  private upgrade(version: number, time: number, kind: string): void {
    const hasFailed = this.commands > 0 && this.guard?.isRejected(this.commands + 1) === true
    if (!hasFailed) checkKind(this, 'the log', version, kind)
    if (this.commands === 0) return this.beginAt(version, time)
    const isKnown = this.kinds.get(version) === kind
    if (!isKnown && !hasFailed) throw new Unsupported(version, this.versions)
    const outcome = this.transaction(version, time, true, (context) => {
      if (!isKnown) throw new Error(`the migration to version ${version} has failed`)
      try {
        return this.storage.migrate(version, context)
      } catch (error) {
        if (!(error instanceof StorageFailure)) this.observer?.migrated?.(version, { error })
        throw error
      }
    })
    if (outcome.type === 'thrown') return
    this.setVersion(version)
    this.hasMigrated = true
    this.observer?.migrated?.(version)
  }

  /** A cluster without commands has nothing to migrate, so its members need not know any earlier version. */
  private beginAt(version: number, time: number): void {
    checkNotTooOld(this, version)
    this.setVersion(version)
    this.clock = Math.min(time, clockMax)
    if (!this.isSupported) return
    this.storage.reset(version)
    this.observer?.changed(this.state)
  }

  /** Runs a tentative change of the storage as the next command, and then commits it or rolls it back. */
  private transaction(
    version: number,
    time: number | undefined,
    strict: boolean,
    change: (context: ApplyContext<unknown>) => unknown,
  ): Outcome {
    this.commands++
    const now = Math.max(this.clock, Math.min(time ?? 0, clockMax))
    const effects: unknown[] = []
    let answer: unknown
    let isAttempted = false
    const attempt = (): Thrown | undefined => {
      isAttempted = true
      try {
        answer = this.withInputs(this.inputsAt(version, now), () => change(this.contextFor(now, strict, effects)))
        return undefined
      } catch (error) {
        if (error instanceof StorageFailure) throw error
        this.observer?.thrown(error)
        return error instanceof Error
          ? { type: 'thrown', name: error.name, message: error.message }
          : { type: 'thrown', name: 'Error', message: String(error) }
      }
    }
    const place = { index: this.entry?.index ?? 0, version }
    const thrown = this.guard === undefined ? attempt() : this.guard.outcomeOf(this.commands, attempt, place)
    if (thrown !== undefined) {
      if (isAttempted) this.storage.rollback()
      if (this.guard?.isWaiting() !== true) return thrown
      this.commands--
      throw new Postponed()
    }
    const isChanged = this.storage.commit()
    this.clock = now
    for (const effect of effects) this.effects.set(++this.lastEffect, effect)
    if (isChanged) this.observer?.changed(this.state)
    return strict ? { type: 'answer', answer, strict } : { type: 'answer', answer }
  }

  private contextFor(now: number, strict: boolean, effects: unknown[]): ApplyContext<unknown> {
    return {
      now,
      random: randomOf(this.commands, now),
      effect: (effect) => {
        // Snapshots store effects for the next leader.
        if (strict) checkValue(effect, 'effect')
        else plainText(effect, 'effect')
        if (this.noEffects !== undefined) throw new TypeError(this.noEffects)
        // A copy, because it may be part of a state that changes in place.
        effects.push(decodeValue(encodeValue(effect, 'effect')))
      },
    }
  }

  read(context: MachineContext): void {
    context.readable()
  }

  fail(context: MachineContext, error: Failure): void {
    context.failed(error)
  }

  snapshot(): SnapshotSource {
    const source = this.snapshotWith({})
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
    this.guarded(() => this.storage.files?.verify?.())
  }

  /** A snapshot from which a new cluster can start. Sessions, digests and the clock belong to the old members. */
  backup(): SnapshotSource {
    return this.backups.add(
      this.snapshotWith({
        sessions: [],
        digests: { next: this.commands + 1, reports: [] },
        ...(this.version > 0 && { clock: 0 }),
      }),
    )
  }

  private snapshotWith(replaced: Partial<Head>): SnapshotSource {
    this.stored?.save(Math.max(this.appliedIndex, this.stored.index))
    assert(!this.hasHalted, 'a machine that has halted takes no snapshot')
    this.guard?.snapshotAt(this.commands)
    this.hasSaved = true
    const head = { ...this.headWith(this.sessions.write(), [...this.effects]), ...replaced }
    return new MachineSnapshot(head, this.isSupported ? this.storage.snapshot() : undefined)
  }

  private headWith(sessions: Head['sessions'], effects: Head['effects']): Head {
    const { commands, lastEffect, digests, version, clock, kind } = this
    return {
      commands,
      lastSession: this.sessions.newest,
      sessions,
      lastEffect,
      effects,
      digests: { ...digests },
      ...(version > 0 && { version, clock }),
      ...(kind !== undefined && { kind }),
    }
  }

  install(index: Index = 0): SnapshotSink {
    return new MachineSink((head) => {
      const progress = { index, records: this.stored === undefined ? new Map() : recordsOf(head) }
      const sink = this.guarded(() => this.sinkFor(head, progress))
      return {
        write: (bytes) => this.guarded(() => sink?.write(bytes)),
        prepare: () => this.guarded(() => sink?.prepare?.()) === true,
        finish: () =>
          this.guarded(() => {
            this.backups.interrupt(
              'this member had fallen behind, and received a snapshot during the backup: try again',
            )
            sink?.finish()
            if (sink !== undefined && this.stored !== undefined) this.readSaved(progress)
            this.replace(head)
          }),
      }
    })
  }

  /** Returns undefined if the snapshot has no state, because it precedes the first command and the first version. */
  private sinkFor(head: Head, progress: StorageProgress): SnapshotSink | undefined {
    const { version = 0 } = head
    checkUsable(this, head)
    return this.versions.includes(version) ? this.storage.install(version, progress) : undefined
  }

  /** An unsupported snapshot is not `Malformed`: the member would discard it as damaged. */
  private guarded<Value>(step: () => Value): Value | undefined {
    try {
      return this.hasHalted ? undefined : step()
    } catch (error) {
      this.haltFor(error)
      return undefined
    }
  }

  private replace(head: Head): void {
    this.setVersion(head.version ?? 0)
    this.clock = head.clock ?? 0
    this.commands = head.commands
    this.sessions = Sessions.read(head.sessions, head.lastSession)
    this.lastEffect = head.lastEffect
    this.effects = new Map(head.effects)
    this.digests = { ...head.digests }
    this.endDigest()
    this.guard?.snapshotAt(head.commands)
    this.observer?.changed(this.state)
  }

  get isDigesting(): boolean {
    return this.digestWork !== undefined
  }

  /** Runs one step of the digest computation, and returns the digest once it is complete. */
  stepDigest(): (OwnDigest & { readonly commands: number }) | undefined {
    const work = this.digestWork
    if (work === undefined) return undefined
    work.hasBegun = true
    const digest = work.source.step()
    if (digest === undefined) return undefined
    this.endDigest()
    return { ...digest, ...(work.extra && { extra: work.extra }), index: work.index, commands: work.commands }
  }

  private endDigest(): void {
    this.digestWork?.source.close?.()
    this.digestWork = undefined
  }

  /** Frees the storage, once the member has stopped. */
  close(): void {
    if (this.isClosed) return
    this.isClosed = true
    this.endDigest()
    this.backups.interrupt('this member has stopped during the backup')
    this.storage.close()
  }
}

/** The current operation has changed nothing, and is performed again once the guard stops waiting. */
class Postponed extends Error {}

function stoppedMeanwhile(): Failure {
  return new Unknown('this member has stopped', { code: 'stopping' })
}

/** Members validate what they put in the log, so an unreadable operation must come from another version. */
function operationIn(input: Reader, start: number, end: number): Operation {
  try {
    return readOperationAt(input, start, end)
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    assert(false, `this release can read every operation in the log: ${error.message}`)
  }
}
