import { Rejected, type DiskError, type Logger, type Milliseconds } from '../../core/index.ts'

const reportInterval: Milliseconds = 500

/** Tracks whether this member has disk space for new entries. `DiskManager` reports each change. */
export class DiskSpace {
  /** Whether the local journal has space. */
  hasSpaceHere = true
  private reportedAt: Milliseconds = -Infinity

  /**
   * Called when the journal runs out of space or file descriptors (`low`), or regains them (`ready`). Returns true if
   * the journal cannot grow now, so that the caller must check again later.
   */
  journalChanged(state: 'ready' | 'low', cause: DiskError | undefined, log: Logger): boolean {
    this.hasSpaceHere = state === 'ready'
    if (this.hasSpaceHere) {
      log.info('the journal can grow again: accepting writes')
    } else if (cause?.lacks === 'file descriptor') {
      log.error('too many open files: rejecting writes until a file can be opened', { error: cause.message })
    } else {
      log.error('the disk is full: rejecting writes until space is freed', { error: cause?.message })
    }

    return !this.hasSpaceHere
  }

  /** Whether to report the full disk to the leader again. A result of true counts as a report. */
  shouldReport(now: Milliseconds): boolean {
    if (now - this.reportedAt < reportInterval) return false

    this.reportedAt = now
    return true
  }
}

/** Returns the rejection for a write that the journal cannot store. */
export function noSpace(): Rejected {
  const message = 'cannot write to the journal: the disk is full, or too many files are open'
  return new Rejected(message, { code: 'no-space' })
}
