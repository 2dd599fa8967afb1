import { isInstance } from '../../core/index.ts'
import type { SnapshotSink, SnapshotSource } from '../../core/index.ts'
import { decodeValue, encodeValue, recorderOf, StorageFailure } from '../../machine/index.ts'
import type {
  CommandContext,
  DigestSource,
  Storage,
  StorageMachine,
  StorageOptions,
  StorageProgress,
  RecordingStorage,
  WriteRecorder,
  Writes,
} from '../../machine/index.ts'
import { rewindCommand } from '../../replicate/ambient/command-scope.ts'
import { nondeterminism } from './nondeterminism.ts'
import { repeatable, type Fault } from './repeatable.ts'

type AnyStorage = Storage<unknown, unknown, unknown, unknown>
type AnyStorageMachine = StorageMachine<unknown, unknown, unknown, unknown>

/**
 * Wraps a machine that has its own storage, such as SQLite, so that `simulateReplicas` checks it with `StrictStorage`.
 * `fault` reports a bug in the machine. `spendTime` is called before each command, to charge its simulated duration.
 */
export function strictStorageMachine(
  machine: AnyStorageMachine,
  fault: Fault,
  spendTime: () => void,
): AnyStorageMachine {
  return {
    ...('handlers' in machine && { handlers: machine.handlers }),
    versions: machine.versions,
    keepsAllMigrations: machine.keepsAllMigrations === true,
    sourceOf: (version) => machine.sourceOf?.(version) ?? '',
    ...(machine.kindOf && { kindOf: machine.kindOf.bind(machine) }),
    migrationOf: (version) => machine.migrationOf?.(version),
    open: (options) => new StrictStorage(machine, options, fault, spendTime),
  }
}

/**
 * Reports, through `fault`, bugs that members would notice only much later. It runs each command and migration twice,
 * with a rollback in between, and checks that the state survives a snapshot. With `execution: 'leader'`, a command need
 * not be deterministic, so it runs once, and only the replay and the undoing of its writes are checked.
 */
class StrictStorage implements AnyStorage, RecordingStorage {
  private readonly machine: AnyStorageMachine
  private readonly options: StorageOptions
  private readonly fault: Fault
  private readonly spendTime: () => void
  private readonly storage: AnyStorage
  /** The state's version, and the version that it will have when the change in progress is committed. */
  private version: number
  private nextVersion: number
  private commits = 0
  /** Whether the storage is running commands whose writes will be undone. */
  private isSpeculating = false
  /** Describes the change in progress for an error message, as in "at the command …". */
  private at = ''

  constructor(machine: AnyStorageMachine, options: StorageOptions, fault: Fault, spendTime: () => void) {
    this.machine = machine
    this.options = options
    this.fault = fault
    this.spendTime = spendTime
    this.storage = machine.open(options)
    this.version = machine.versions[0] ?? 0
    this.nextVersion = this.version
  }

  get state(): unknown {
    return this.storage.state
  }

  get writeRecorder(): WriteRecorder | undefined {
    const recorder = recorderOf(this.storage)
    if (recorder === undefined) return undefined

    return {
      speculate: (work) => this.speculate(recorder, work),
      record: (command, context, writes) => this.record(recorder, command, context, writes),
      replay: (writes, inputs) => this.replay(recorder, writes, inputs),
    }
  }

  private speculate(recorder: WriteRecorder, work: () => void): void {
    const before = checksumOf(this.storage.digest())

    this.isSpeculating = true
    try {
      recorder.speculate(work)
    } finally {
      this.isSpeculating = false
    }

    if (checksumOf(this.storage.digest()) !== before)
      this.fault('writes that are not committed have stayed in the state')
  }

  private record(recorder: WriteRecorder, command: unknown, context: CommandContext<unknown>, writes: Writes): unknown {
    this.spendTime()
    this.at = `at the command ${encodeValue(command, 'command')}`
    this.nextVersion = this.version

    try {
      return recorder.record(command, context, writes)
    } catch (error) {
      if (isInstance(error, TypeError)) this.fault(`a TypeError was thrown ${this.at}: ${error.message}`, error)
      throw error
    }
  }

  private replay(recorder: WriteRecorder, writes: string, inputs: Pick<CommandContext, 'now' | 'random'>): void {
    this.at = 'after the writes of a command'
    this.nextVersion = this.version

    try {
      recorder.replay(writes, inputs)
    } catch (error) {
      this.fault(`the writes of a command cannot be repeated: ${String(error)}`)
      throw error
    }
  }

  apply(command: unknown, context: CommandContext<unknown>): unknown {
    this.spendTime()
    this.at = `at the command ${encodeValue(command, 'command')}`
    this.nextVersion = this.version
    // Each run gets its own copy, since a storage may keep or freeze the command.
    return this.runTwice('apply', context, (given) => this.storage.apply(copyOf(command), given))
  }

  migrate(version: number, context: CommandContext<unknown>): void {
    this.at = `in the migration to version ${version}`
    this.nextVersion = version
    this.runTwice('migrate', context, (given) => this.storage.migrate(version, given))
  }

  /** Runs a change, rolls it back, and runs it again. Reports a fault if the two runs differ, or throw a TypeError. */
  private runTwice(
    name: string,
    context: CommandContext<unknown>,
    run: (given: CommandContext<unknown>) => unknown,
  ): unknown {
    const { storage, at } = this
    const before = checksumOf(storage.digest())
    const contexts = repeatable(context)

    const first = attempt(() => run(contexts.trial), contexts.trialRequests)
    storage.rollback()
    if (checksumOf(storage.digest()) !== before) this.fault(`a rollback does not restore the state ${at}`)

    // Let `Math.random()` and its like return the same values again.
    rewindCommand()
    const second = attempt(() => run(contexts.real), contexts.realRequests)
    if (first.text !== second.text) this.fault(nondeterminism(name, at, `gives ${first.text}, and then ${second.text}`))

    if ('result' in second) return second.result
    const { error } = second
    if (isInstance(error, TypeError)) this.fault(`\`${name}\` has thrown ${at}: ${error.message}`, error)
    throw error
  }

  commit(): boolean {
    const isChanged = this.storage.commit()
    if (this.isSpeculating) return isChanged

    const isMigration = this.nextVersion !== this.version
    this.version = this.nextVersion

    // A snapshot costs as much as the whole state, so only the 1st, 2nd, 4th … command is followed by one.
    if (!isMigration) this.commits++
    if (isMigration || Number.isInteger(Math.log2(this.commits))) this.checkSnapshot()
    return isChanged
  }

  /** Installs a snapshot in a second storage, and compares the two states. */
  private checkSnapshot(): void {
    const copy = this.machine.open(this.options)
    const source = this.storage.snapshot()
    const sink = copy.install(this.version, { index: 0, records: new Map() })

    for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
    source.close()
    let hasMoreWork = true
    while (hasMoreWork) hasMoreWork = sink.prepare?.() === true
    sink.finish()

    if (checksumOf(copy.digest()) !== checksumOf(this.storage.digest()))
      this.fault(`a snapshot changes the state ${this.at}`)
    copy.close()
  }

  rollback(): void {
    this.storage.rollback()
  }

  reset(version: number): void {
    this.storage.reset(version)
    this.version = version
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
      },
    }
  }

  close(): void {
    this.storage.close()
  }
}

/** The result or the exception of one run of a change, with a text by which two runs are compared. */
type Attempt = { readonly text: string } & ({ readonly result: unknown } | { readonly error: unknown })

function attempt(run: () => unknown, requests: readonly unknown[]): Attempt {
  try {
    const result = run()
    return { result, text: encodeValue([result ?? null, requests], 'the result') }
  } catch (error) {
    if (error instanceof StorageFailure) throw error
    return { error, text: String(error) }
  }
}

function copyOf(command: unknown): unknown {
  return decodeValue(encodeValue(command, 'command'))
}

function checksumOf(source: DigestSource): number {
  let digest = source.step()
  while (digest === undefined) digest = source.step()
  source.close?.()
  return digest.sum
}
