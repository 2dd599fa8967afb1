import { recognizeInAllCopies } from '../../core/index.ts'
import type { Checksum, Logger, SnapshotSink, SnapshotSource } from '../../core/index.ts'
import type { ApplyContext } from './command-context.ts'
import type { RulesInForce } from '../log/levels.ts'

/**
 * A state machine that manages its own storage. Implement this interface to use another storage engine with
 * `replicate`.
 */
export interface StorageMachine<State, Command, Result, Effect = never> {
  /**
   * The versions that this code can run, as positive integers in ascending order. The cluster runs one version at a
   * time, and switches to the next once all voters support it. A new cluster starts at the newest.
   */
  readonly versions: readonly number[]
  /**
   * Returns the source text of a version's `apply`, so that a member can notice that its code has changed since its
   * previous start. When the member replays its log, changed code could throw for a command that was acknowledged as
   * applied. A member that knows of the change does not take such an error as a rejection of the command.
   */
  sourceOf?(version: number): string
  /** Returns the text of the migration to a version. The cluster does not switch while voters have different texts. */
  migrationOf?(version: number): string | undefined
  /**
   * Names the format of a version's state in lowercase letters, digits and hyphens, such as `sqlite`. A member refuses a
   * directory, snapshot or backup of another kind, so the name must never change. Default: `custom`.
   */
  kindOf?(version: number): string
  /**
   * The name and version of a library on which the results of `apply` depend, such as `SQLite 3.50.4`. Members report
   * it to each other. If their states diverge, they name a difference in it as a likely cause.
   *
   * If some behavior is known to differ between versions of the library, describe it in parentheses, as in
   * `SQLite 3.50.4 (15-digit floats)`. Migrations wait while the members have different texts in the parentheses.
   */
  readonly library?: string
  /**
   * Set this if `install` and `migrate` also accept a state that is older than all of `versions`. A cluster can have
   * such a state if it was restored from an old backup, or if all its members were closed before this code was
   * deployed. It then migrates the state before it serves any call.
   */
  readonly keepsAllMigrations?: boolean
  /**
   * @internal Set if the machine has no commands. Its log then holds only writes that one member has made, and none of
   * the user's code runs when they are applied.
   */
  readonly withoutCommands?: {
    /** What those writes consist of, for the cluster's status. */
    readonly replicates: string
    /** What to do if the members' states differ, as one or more sentences without the last period. */
    readonly divergenceAdvice: string
  }
  /**
   * @internal A version before all of `versions`, whose snapshots and runs the storage can still read, and then migrate.
   * A member can thus catch up on a log that begins with that version, but it serves nothing before the migration.
   */
  readonly retired?: {
    readonly version: number
    /** Why a member stops if its peers go on running that version, and what to do. */
    readonly refusal: string
  }
  /**
   * @internal Called before a backup is restored. If it has an outdated format, this writes one in the current format
   * to `target`, and returns true. Unless `isOnlyCopy`, other members do the same, and may get other bytes.
   */
  readonly convertBackup?: (file: string, target: string, options: { isOnlyCopy: boolean }) => Promise<boolean>
  /**
   * Called once per start of a member, while its directory is locked. Returns a storage with the initial state of the
   * oldest version. Throwing fails the start.
   */
  open(options: StorageOptions): Storage<State, Command, Result, Effect>
}

/** The argument of `StorageMachine.open`. */
export interface StorageOptions {
  /** The member's data directory. It is undefined in a simulation, where nothing may be kept on disk. */
  readonly directory: string | undefined
  /** Whether the engine is `pbft`, which needs snapshots with identical bytes on all members. */
  readonly isByzantine: boolean
  /** The fastest available CRC-32. */
  readonly checksum: Checksum
  /** The member's log. It is absent while a backup is restored or recovered. */
  readonly log?: Logger
  /**
   * @internal Which of Synod's newer behaviors are enabled. Read the object anew for each command, because Synod
   * updates its fields. They are the same on all members while a command runs.
   */
  readonly rules?: RulesInForce
}

/**
 * One member's copy of the state. All methods are synchronous, and must have the same outcome on every member.
 *
 * `apply` and `migrate` are tentative. Exactly one call of `commit` or `rollback` follows each, even if it threw,
 * before any other call. Even a command that has succeeded here is rolled back if the other members have rejected it.
 */
export interface Storage<State, Command, Result, Effect = never> {
  /** The value that a member's `read` and `changes` give to callers. Writing through it outside `apply` must throw. */
  readonly state: State
  /**
   * Applies a command as the current version does, and returns the caller's result, which later commands must not
   * modify. Throwing rejects the command, except that a `StorageFailure` stops the member.
   */
  apply(command: Command, context: ApplyContext<Effect>): Result
  /** Converts the state to any later one of `versions`. If it throws, the cluster stays on its current version. */
  migrate(version: number, context: ApplyContext<Effect>): void
  /** Keeps the tentative change. Returns false if the state is certainly unchanged. Throwing stops the member. */
  commit(): boolean
  /** Undoes the tentative change, including a change of the version. Throwing stops the member. */
  rollback(): void
  /** Replaces the state with the initial state of one of `versions`. Called only before the cluster's first command. */
  reset(version: number): void
  /** Starts a checksum of the current state, with which members detect divergence. Later commands must not affect it. */
  digest(): DigestSource
  /** Returns the current state as bytes. Later commands must not affect them. PBFT needs the same bytes everywhere. */
  snapshot(): SnapshotSource
  /** Returns a sink that replaces the state and its version with a snapshot. It may be abandoned before `finish`. */
  install(version: number, progress: StorageProgress): SnapshotSink
  /** Set this if the state survives a restart in the storage's own files. Not supported with PBFT. */
  readonly files?: StorageFiles | undefined
  /** Frees the storage's resources. Called once, after the member has stopped. */
  close(): void
}

/**
 * The files of a storage. A member restarts from them, and discards old log entries once the files are durable. It
 * therefore needs a snapshot only for a peer or a backup. Beside the user's state, the files must hold a
 * `StorageProgress`: the index of the last applied log entry, and some text records that belong to Synod.
 *
 * The files may change at only two times: in `save`, and when the sink that `Storage.install` returned is finished.
 * Each change must be atomic, and must include the `StorageProgress` that was passed with it. `Storage.snapshot` is
 * called only directly after `save`.
 */
export interface StorageFiles {
  /** Returns the progress that the files contain, or undefined if they are empty. Called once, at startup. */
  saved(): StorageProgress | undefined
  /**
   * Writes everything that was committed since the last save, together with the new progress. `index` is the last
   * applied log entry. `changes` has those of Synod's records that have changed, with undefined for a record to delete.
   *
   * It is called up to 20 times a second, and need not wait for the disk.
   */
  save(index: number, changes: ReadonlyMap<string, string | undefined>): void
  /** While this returns true, the member applies no commands, but keeps serving its peers and local reads. */
  isBusy?(): boolean
  /**
   * Called when `isBusy` has returned true. Call `wake` once that may have changed, also after a failure. Without this
   * method, the member calls `isBusy` again about every millisecond.
   */
  whenReady?(wake: () => void): void
  /**
   * Checks a small part of the files, and throws a `StorageFailure` if they are damaged. It is called about 20 times a
   * second, between commands.
   */
  verify?(): void
  /** Makes everything saved so far durable, without blocking. */
  sync(done: (error: Error | undefined) => void): void
}

/** How much of the log a state contains. Only a storage with `files` needs to keep it. */
export interface StorageProgress {
  /** The index of the last applied log entry. */
  readonly index: number
  /** Synod's own state at that index, such as the sessions that make commands exactly-once, as texts by key. */
  readonly records: ReadonlyMap<string, string>
}

/** Computes a checksum of one state. */
export interface DigestSource {
  /** Does at most a few milliseconds of work. Returns the checksum once it is complete. */
  step(): StateDigest | undefined
  /** Frees the source's resources. Called once, even if the checksum is not complete. */
  close?(): void
}

/** A checksum of a state. */
export interface StateDigest {
  /** An unsigned 32-bit integer that is the same for equal states. */
  readonly sum: number
  /**
   * About how many bytes were read to compute it. Members take costly checksums less often. Report 0 for a checksum
   * that is kept up to date with every change, and so costs nothing.
   */
  readonly length: number
}

/** Thrown by a `Storage` for a local failure, such as a full disk. It stops the member, and never rejects a command. */
export class StorageFailure extends Error {
  static {
    recognizeInAllCopies(this, 'StorageFailure')
  }

  /** The class name, which identifies the error in logs. */
  override readonly name = 'StorageFailure'
  /** The code with which the member stops. Default: `disk`. */
  readonly code: 'disk' | 'corrupt' | 'incompatible'

  /** Takes the options of an `Error`, and the code. */
  constructor(message: string, options: ErrorOptions & { readonly code?: StorageFailure['code'] } = {}) {
    super(message, options)
    this.code = options.code ?? 'disk'
  }
}
