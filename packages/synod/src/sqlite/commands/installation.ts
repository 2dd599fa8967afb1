import { Malformed, type SnapshotSink } from '../../core/index.ts'
import type { IncomingFile } from './files/incoming-file.ts'
import type { Edit } from '../medium.ts'
import { failureOf, orFail } from '../node-sqlite.ts'

/** The member's current database, which an installation replaces. */
export interface OldDatabase {
  /** Starts copying its write-ahead log (WAL) into its file, in the background. */
  startCheckpoint(): void
  isCheckpointing(): boolean
  replaceWith(path: string): void
}

/**
 * Returns a sink that receives a snapshot in `incoming`, verifies it, edits it with `adjust`, and then replaces the old
 * database with it. The caller calls `write` for each chunk, `prepare` until that returns false, and then `finish`.
 */
export function installationSink(incoming: IncomingFile, adjust: Edit, old: OldDatabase): SnapshotSink {
  /** Set once the copy has been both verified and edited. */
  let isAdjusted = false
  /** Set if the received copy turns out to be damaged. `finish` throws it. */
  let damage: Malformed | undefined

  /** Does one step of verifying or adjusting the copy. Returns true if more steps are needed. */
  const verifyMore = (): boolean => {
    if (isAdjusted || damage !== undefined) return false

    try {
      isAdjusted = incoming.verifyAndEdit(adjust)
      if (!isAdjusted) return true

      // Without this, closing the old database would copy its WAL on this thread.
      old.startCheckpoint()
    } catch (error) {
      incoming.close()
      const failure = failureOf(error)
      if (failure.code !== 'corrupt') throw failure
      // Only the copy is damaged. That must not stop this member, as a failure of its own storage would.
      damage = new Malformed(`the copy of ${failure.message}`)
    }
    return false
  }

  return {
    // `orFail` converts any error to a failure of this member's storage.
    write: (bytes) => orFail(() => incoming.write(bytes)),
    // Three stages, in order: verify and edit the copy, sync it, and wait for the old database's checkpoint. Each call
    // returns true while its stage is unfinished, so the next stage begins only after that.
    prepare: () => verifyMore() || incoming.sync() || old.isCheckpointing(),
    finish: () => {
      // Complete any steps that `prepare` has not run.
      while (verifyMore()) continue
      if (damage !== undefined) throw damage
      orFail(() => {
        incoming.finish()
        old.replaceWith(incoming.path)
      })
    },
  }
}
