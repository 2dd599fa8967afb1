import type { CommandContext } from '../contract/command-context.ts'
import type { PageWrites } from '../log/operations.ts'
import type { Writes } from './writes.ts'

/**
 * Holds the writes of runs that are not committed yet. Outside `enter`, the storage shows only the applied state. It
 * may discard the draft for that purpose whenever it is used in any other way. Once the applied state has changed
 * otherwise than by `keepRun`, the draft may only be discarded.
 */
export interface Draft {
  /** Whether `enter` may be called. If not, the caller discards this draft, and opens another. */
  readonly canGrow: boolean
  /** Whether `keepRun` may be called. */
  readonly canKeepRun: boolean
  /** Calls `work`. Meanwhile the storage shows the draft, and its changes go there, even if they are committed. */
  enter(work: () => void): void
  /** Called inside `enter` after each run, once its change is committed or rolled back. */
  endRun(): void
  /** Makes the writes of the oldest run a part of the applied state, as a replay at this time would. */
  keepRun(time: number): void
  /** Undoes all writes that were not kept, including a tentative change. It may be called more than once. */
  discard(): void
}

/** The time and the randomness of an interactive transaction. */
export interface ChangeInputs {
  readonly now: number
  /** Returns a new, unpredictable text. A step that is repeated gets the same texts again. */
  seed(): string
  /** Asks the storage to make the change on another thread. Its steps may then return promises. */
  readonly mayBeSlow?: boolean
  /** Asks for a thread once the change has done some work, even if each step is quick. Few steps are then repeated. */
  readonly movesEarly?: boolean
  /** Makes `finish` throw if the run would need parts, or if it depends on this member's time zone. */
  readonly mustBeSmall?: boolean
}

/** A tentative change that is made step by step. Each storage adds its own methods for the steps. */
export interface InteractiveChange {
  /** Set if a step was too slow for the member's thread. The change must be rolled back, and made again with `mayBeSlow`. */
  readonly needsThread?: boolean
  /** Called before each step. */
  beginStep?(): void
  /** Does the slow part of `finish`. If it returns a promise, that must resolve first. */
  flush?(): unknown
  /** Called before the change is committed. Throws if it must be rolled back instead. */
  finish(): void
  /** Only with a `PageRecorder`, and if a page has changed. It is read after `finish`, and `commit` must then follow. */
  readonly pages?: PageWrites | undefined
  /** If this is false after `finish`, the change has had an effect that discarding its draft cannot take back. */
  readonly isRepeatable?: boolean
  /** It is read after `finish`, and called if the change's run is applied, even if the change was discarded meanwhile. */
  readonly whenApplied?: (() => void) | undefined
}

/** What a storage adds to its `WriteRecorder` if its runs have pages instead of writes. */
export interface PageRecorder {
  /** While this is false, the draft takes no further change. It becomes true once the runs in flight have landed. */
  readonly canBeginChange: boolean
  /** Whether a change that may be slow leaves the member's thread free. */
  readonly hasThreads: boolean
  /** Whether a step of a change is running on another thread. */
  readonly isRunning: boolean
  /** Discards the draft, for a run that it does not have. Returns true for as long as that run must wait for the step. */
  awaitsStatement(): boolean
  /** Returns a part of the draft's last run. */
  partAt(position: number): Uint8Array
  /** Returns how many parts of the run with this stamp are staged. */
  stagedParts(stamp: number): number
  /** Stages the next part of a run. The parts of any other run are dropped, as they are when any run is applied. */
  stage(stamp: number, bytes: Uint8Array): void
  /** Does a few milliseconds of work on the staged run, which is applied next. Returns true if more is left. */
  prepareStaged(): boolean
  /** Like `WriteRecorder.replay`. A run with parts must be prepared. */
  replay(pages: PageWrites): void
}

/**
 * What a storage offers beyond the public `Storage`, so that a command can run on one member alone. That member records
 * the command's writes in a draft. The others then replay them from the log.
 */
export interface WriteRecorder {
  /** Opens an empty draft. Any earlier one has been discarded. */
  openDraft(): Draft
  /**
   * Begins a tentative change in the draft, whose writes are added to `writes`. It may stay open from one call of
   * `Draft.enter` to the next. Undefined if the storage has no interactive transactions.
   */
  readonly beginChange?: ((inputs: ChangeInputs, writes: Writes) => InteractiveChange) | undefined
  /** Like `Storage.apply`, but also adds the command's writes to `writes`. */
  record(command: unknown, context: CommandContext<unknown>, writes: Writes): unknown
  /** Like `record`, for the input of an operator's command. Undefined if the storage cannot run SQL. */
  readonly recordSql?: ((input: unknown, context: CommandContext<unknown>, writes: Writes) => unknown) | undefined
  /**
   * Repeats recorded writes. As with `Storage.apply`, the caller then commits them or rolls them back. `inputs` has the
   * time that the command saw, and a generator that repeats its random numbers. Throws if a write has another outcome
   * than it had on the leader.
   */
  replay(writes: string, inputs: Pick<CommandContext, 'now' | 'random'>): void
  /**
   * A 32-bit checksum of the rows, including tentative changes. It must cost little, because it is read for every run.
   * Only its changes are compared, and equal writes to equal states must change it alike on every member.
   */
  rowSum(): number
  readonly pages?: PageRecorder | undefined
}

/** Returns what has been added to the recorder's row checksum since it had the value `before`. */
export function rowSumChangeSince(before: number, recorder: WriteRecorder): number {
  return (recorder.rowSum() - before) >>> 0
}

/** A storage that can record writes. */
export interface RecordingStorage {
  /** Undefined while the machine is at an early version that keeps its state in a storage without a recorder. */
  readonly writeRecorder: WriteRecorder | undefined
}

export function isRecordingStorage(storage: object): storage is RecordingStorage {
  return 'writeRecorder' in storage
}

/** Returns undefined if the storage cannot record writes, at all or at its current version. */
export function recorderOf(storage: object): WriteRecorder | undefined {
  return isRecordingStorage(storage) ? storage.writeRecorder : undefined
}
