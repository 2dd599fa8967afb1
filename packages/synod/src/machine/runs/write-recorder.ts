import type { CommandContext } from '../storage.ts'
import type { Writes } from './writes.ts'

/**
 * What a storage offers beyond the public `Storage`, so that a command can run on the leader alone. The leader records
 * the command's writes and undoes them. Every member then replays them from the log.
 */
export interface WriteRecorder {
  /** Calls `work`, and then undoes everything that it has changed, even with `Storage.commit`. */
  speculate(work: () => void): void
  /** Like `Storage.apply`, but also adds the command's writes to `writes`. */
  record(command: unknown, context: CommandContext<unknown>, writes: Writes): unknown
  /**
   * Repeats recorded writes as a tentative change, like `Storage.apply`. `inputs` begin as those of the command's context
   * did. Throws if a write has another outcome than it had then.
   */
  replay(writes: string, inputs: Pick<CommandContext, 'now' | 'random'>): void
}

/** A storage whose early versions are of another kind has a recorder only at the later ones. */
export interface RecordingStorage {
  readonly writeRecorder: WriteRecorder | undefined
}

export function isRecording(storage: object): storage is RecordingStorage {
  return 'writeRecorder' in storage
}

export function recorderOf(storage: object): WriteRecorder | undefined {
  return isRecording(storage) ? storage.writeRecorder : undefined
}
