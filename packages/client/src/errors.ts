import { recognizeInAllCopies } from 'synod/internal/core'

export { Rejected, Unknown } from 'synod/internal/core'

/**
 * Thrown by a watch when the changes that it needs are gone: they have been compacted, or the cluster was recovered or
 * replaced. Read the keys again, and watch from the revision after that read.
 */
export class Compacted extends Error {
  static {
    recognizeInAllCopies(this, 'Compacted')
  }

  override readonly name = 'Compacted'
  /** The oldest revision that can be watched. After a recovery, the new cluster's next revision. */
  readonly oldest: number
  constructor(wanted: number, oldest: number) {
    super(`revision ${wanted} was compacted: the oldest that can be watched is ${oldest}`)
    this.oldest = oldest
  }
}

/** The cluster no longer has the history that the client saw. Programs handle this like a compaction. */
export class ClusterReplaced extends Compacted {
  /** `revision` is the current revision of the new cluster. A watch can begin right after it. */
  constructor(why: string, revision: number) {
    super(revision, revision + 1)
    this.message = `the cluster was recovered or replaced: ${why}`
  }
}

/**
 * The reason with which the signal of a lease or lock is aborted. The lease was released or may have expired, so its
 * keys may be gone, and another client may now hold the lock or be the leader.
 */
export class LeaseLost extends Error {
  static {
    recognizeInAllCopies(this, 'LeaseLost')
  }

  override readonly name = 'LeaseLost'
  constructor(why: string) {
    super(`the lease was lost: ${why}`)
  }
}
