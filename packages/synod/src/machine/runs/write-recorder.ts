import type { CommandContext } from '../contract/command-context.ts'
import type { Writes } from './writes.ts'

/**
 * What a storage offers beyond the public `Storage`, so that a command can run on the leader alone. The leader records
 * the command's writes and undoes them. Every member then replays them from the log.
 */
export interface WriteRecorder {
  /** Calls `work`, and then undoes all its changes, including those that `work` has committed with `Storage.commit`. */
  speculate(work: () => void): void
  /** Like `Storage.apply`, but also adds the command's writes to `writes`. */
  record(command: unknown, context: CommandContext<unknown>, writes: Writes): unknown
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
