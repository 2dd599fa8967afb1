import { isInstance, overlay } from '../../core/index.ts'
import type { SnapshotSink, SnapshotSource } from '../../core/index.ts'
import {
  decodeValue,
  encodeValue,
  recorderOf,
  needsUpkeep,
  isRecordingStorage,
  refusalOfMigrationsIn,
  StorageFailure,
} from '../../machine/index.ts'
import type {
  CommandContext,
  DigestSource,
  Draft,
  Storage,
  StorageMachine,
  StorageOptions,
  StorageProgress,
  WriteRecorder,
  Writes,
} from '../../machine/index.ts'
import { rewindCommand } from '../../replicate/ambient/command-scope.ts'
import { nondeterminism } from './nondeterminism.ts'
import { repeatable, type Fault } from './repeatable.ts'

type AnyStorage = Storage<unknown, unknown, unknown, unknown>
type AnyStorageMachine = StorageMachine<unknown, unknown, unknown, unknown>

/** The result or the exception of one run of a change, with a text by which two runs are compared. */
type Attempt = { readonly text: string } & ({ readonly result: unknown } | { readonly error: unknown })

/**
 * Wraps a machine that has its own storage, such as SQLite, so that `simulateReplicas` checks it with `StrictStorage`.
 * `reportBug` is called if a check fails. `spendTime` is called before each command, to charge its simulated duration.
 */
export function strictStorageMachine(
  machine: AnyStorageMachine,
  reportBug: Fault,
  spendTime: () => void,
): AnyStorageMachine {
  return {
    // Everything but `open` is passed on to the original machine. The spreads add a member only if the original has it.
    ...('handlers' in machine && { handlers: machine.handlers }),
    versions: machine.versions,
    keepsAllMigrations: machine.keepsAllMigrations === true,
    sourceOf: (version) => machine.sourceOf?.(version) ?? '',
    ...(machine.kindOf && { kindOf: machine.kindOf.bind(machine) }),
    ...(machine.library !== undefined && { library: machine.library }),
    migrationOf: (version) => machine.migrationOf?.(version),
    open: (options) => new StrictStorage(machine, options, reportBug, spendTime),
  }
}

/**
 * Wraps a storage in checks. They find bugs that members would notice only much later.
 *
 * A _change_ is a command or a migration. The host runs a change, and then calls `commit` or `rollback`. This class
 * runs each change twice, with a rollback in between, and compares the runs. It also checks that the state survives a
 * snapshot.
 *
 * A machine whose commands run on the leader works differently, through `writeRecorder`. Its commands need not be
 * deterministic, so each runs once, and only the undoing and the replay are checked.
 */
class StrictStorage implements AnyStorage {
  private readonly machine: AnyStorageMachine
  private readonly options: StorageOptions
  private readonly reportBug: Fault
  private readonly spendTime: () => void
  private readonly storage: AnyStorage
  /** The version of the committed state. */
  private version: number
  /**
   * The version that the state will have once the change in progress is committed. Only a migration makes it differ.
   */
  private nextVersion: number
  private committedCommands = 0
  private drafts = 0
  /** Whether the storage is running commands whose writes will be undone. */
  private isSpeculating = false
  /** Describes the change in progress for an error message, as in "at the command …". */
  private occasion = ''

  constructor(machine: AnyStorageMachine, options: StorageOptions, reportBug: Fault, spendTime: () => void) {
    this.machine = machine
    this.options = options
    this.reportBug = reportBug
    this.spendTime = spendTime
    this.storage = machine.open(options)
    // A newly opened storage has the initial state of the oldest version.
    this.version = machine.versions[0] ?? 0
    this.nextVersion = this.version

    // Whether a storage has this field decides where commands run by default, so the wrapper must not add it.
    if (isRecordingStorage(this.storage))
      Object.defineProperty(this, 'writeRecorder', { get: () => this.checkedRecorder() })
  }

  get state(): unknown {
    return this.storage.state
  }

  /** Notes which change the checks are about, and the version that the state will have after its `commit`. */
  private beginChange(occasion: string, nextVersion = this.version): void {
    this.occasion = occasion
    this.nextVersion = nextVersion
  }

  private beginCommand(command: unknown): void {
    this.spendTime()
    this.beginChange(`at the command ${encodeValue(command, 'command')}`)
  }

  // Checks for commands that run on the leader. The leader calls `record` inside a draft, and the other members
  // later call `replay`.

  private checkedRecorder(): WriteRecorder | undefined {
    const recorder = recorderOf(this.storage)
    if (recorder === undefined) return undefined

    return {
      openDraft: () => this.openDraft(recorder),
      beginChange: recorder.beginChange,
      record: (command, context, writes) => this.record(recorder, command, context, writes),
      replay: (writes, inputs) => this.replay(recorder, writes, inputs),
      rowSum: () => recorder.rowSum(),
      pages: recorder.pages,
    }
  }

  /**
   * Every other draft is checked after its first use: the state must be as it was before. That check may discard the
   * draft, so the rest are left alone, and their runs can be kept.
   */
  private openDraft(recorder: WriteRecorder): Draft {
    this.drafts++
    let sumBefore = this.drafts % 2 === 1 ? checksumOf(this.storage.digest()) : undefined
    const draft = recorder.openDraft()

    const enter = (work: () => void): void => {
      this.isSpeculating = true
      try {
        draft.enter(work)
      } finally {
        this.isSpeculating = false
      }

      const hasLeaked = sumBefore !== undefined && checksumOf(this.storage.digest()) !== sumBefore
      if (hasLeaked) this.reportBug('writes that are not committed have stayed in the state')
      sumBefore = undefined
    }
    return overlay(draft, { enter })
  }

  /** Runs a command on the leader, and collects its writes in `writes`. */
  private record(recorder: WriteRecorder, command: unknown, context: CommandContext<unknown>, writes: Writes): unknown {
    this.beginCommand(command)

    try {
      return recorder.record(command, context, writes)
    } catch (error) {
      // A machine may throw to refuse a command, but a TypeError is taken for a bug.
      if (isInstance(error, TypeError))
        this.reportBug(`a TypeError was thrown ${this.occasion}: ${error.message}`, error)
      throw error
    }
  }

  /** Applies the writes that the leader has recorded for a command. That must never fail. */
  private replay(recorder: WriteRecorder, writes: string, inputs: Pick<CommandContext, 'now' | 'random'>): void {
    this.beginChange('after the writes of a command')

    try {
      recorder.replay(writes, inputs)
    } catch (error) {
      this.reportBug(`the writes of a command cannot be repeated: ${String(error)}`)
      throw error
    }
  }

  // Checks for the changes that every member runs itself.

  apply(command: unknown, context: CommandContext<unknown>): unknown {
    this.beginCommand(command)
    // Each run gets its own copy, since a storage may keep or freeze the command.
    return this.runTwice('apply', context, (runContext) => this.storage.apply(copyOf(command), runContext))
  }

  migrate(version: number, context: CommandContext<unknown>): void {
    this.beginChange(`in the migration to version ${version}`, version)
    this.runTwice('migrate', context, (runContext) => this.storage.migrate(version, runContext))
  }

  /**
   * Runs a change, rolls it back, and runs it again. Returns or throws what the second run did. Reports a bug if the
   * rollback is incomplete, if the runs differ, or if they throw a TypeError. `name` is the user's function.
   */
  private runTwice(
    name: string,
    context: CommandContext<unknown>,
    run: (runContext: CommandContext<unknown>) => unknown,
  ): unknown {
    const { storage, occasion } = this
    const before = checksumOf(storage.digest())
    // Each run gets its own context. Both give the same random numbers, and each lists the effects, timers and events
    // that its run requests, so that those are compared too.
    const [firstRun, secondRun] = repeatable(context)

    const first = attempt(() => run(firstRun.context), firstRun.requests)
    storage.rollback()
    if (checksumOf(storage.digest()) !== before) this.reportBug(`a rollback does not restore the state ${occasion}`)

    // Let `Math.random()` and its like return the same values again.
    rewindCommand()
    const second = attempt(() => run(secondRun.context), secondRun.requests)
    if (first.text !== second.text)
      this.reportBug(nondeterminism(name, occasion, `gives ${first.text}, and then ${second.text}`))

    if ('result' in second) return second.result
    const { error } = second
    if (isInstance(error, TypeError)) this.reportBug(`\`${name}\` has thrown ${occasion}: ${error.message}`, error)
    throw error
  }

  commit(): boolean {
    const isChanged = this.storage.commit()
    // A commit during speculation will be undone, so it is neither counted nor checked.
    if (this.isSpeculating) return isChanged

    const isMigration = this.nextVersion !== this.version
    this.version = this.nextVersion

    // Check a snapshot after each migration. A snapshot costs as much as the whole state, so of the commands only the
    // 1st, 2nd, 4th, 8th and so on are followed by one.
    if (!isMigration) this.committedCommands++
    const isPowerOfTwo = Number.isInteger(Math.log2(this.committedCommands))
    if (isMigration || isPowerOfTwo) this.checkSnapshot()
    return isChanged
  }

  /** Installs a snapshot in a second storage, and compares the two states. */
  private checkSnapshot(): void {
    const copy = this.machine.open(this.options)
    const source = this.storage.snapshot()
    // The second argument says how far the log has been applied. Only the states are compared, so it is left empty.
    const sink = copy.install(this.version, { index: 0, records: new Map() })

    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
    source.close()

    // A sink may need several calls of `prepare` before it can finish.
    let hasMoreWork = true
    while (hasMoreWork) hasMoreWork = sink.prepare?.() === true
    sink.finish()

    if (checksumOf(copy.digest()) !== checksumOf(this.storage.digest()))
      this.reportBug(`a snapshot changes the state ${this.occasion}`)
    copy.close()
  }

  // The remaining methods check nothing. They only pass the call on, and keep `version` up to date.

  rollback(): void {
    this.storage.rollback()
  }

  reset(version: number): void {
    this.storage.reset(version)
    this.version = version
    this.nextVersion = version
  }

  refusalOfMigrations(version: number, emptyAt?: number): string | undefined {
    return refusalOfMigrationsIn(this.storage, version, emptyAt)
  }

  get needsUpkeep(): boolean {
    return needsUpkeep(this.storage)
  }

  digest(): DigestSource {
    return this.storage.digest()
  }

  snapshot(): SnapshotSource {
    return this.storage.snapshot()
  }

  install(version: number, progress: StorageProgress): SnapshotSink {
    const sink = this.storage.install(version, progress)
    return {
      write: (bytes) => sink.write(bytes),
      prepare: () => sink.prepare?.() === true,
      finish: () => {
        sink.finish()
        this.version = version
        this.nextVersion = version
      },
    }
  }

  close(): void {
    this.storage.close()
  }
}

function attempt(run: () => unknown, requests: readonly unknown[]): Attempt {
  try {
    const result = run()
    return { result, text: encodeValue([result ?? null, requests], 'the result') }
  } catch (error) {
    // A failure of the storage itself is not an outcome of the change, and so is not compared.
    if (error instanceof StorageFailure) throw error
    return { error, text: String(error) }
  }
}

function copyOf(command: unknown): unknown {
  return decodeValue(encodeValue(command, 'command'))
}

/** Computes a state's checksum in one go. The source works in steps, and returns undefined until the last one. */
function checksumOf(source: DigestSource): number {
  let digest = source.step()
  while (digest === undefined) digest = source.step()
  source.close?.()
  return digest.sum
}
