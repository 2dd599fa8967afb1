import { Rejected, type DiskError, type Logger, type Milliseconds } from '../../core/index.ts'

/** While the disk is full, the leader is reminded of that at most this often. */
const reportInterval: Milliseconds = 500

/** Tracks whether this member's journal has room for new entries. Running out of file descriptors counts as no room. */
export class DiskSpace {
  /** Whether this member's own journal has room. It says nothing about the other members. */
  hasSpaceHere = true
  private lastReportAt: Milliseconds = -Infinity

  /**
   * Called when the journal runs out of room (`low`), or regains it (`ready`). Logs the change, and returns true if the
   * journal is now full.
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

  /** Limits how often the full disk is reported. If this returns true, the caller is expected to send a report now. */
  shouldReport(now: Milliseconds): boolean {
    if (now - this.lastReportAt < reportInterval) return false

    this.lastReportAt = now
    return true
  }
}

/** Returns the rejection for a write that the journal cannot store. */
export function noSpace(): Rejected {
  const message = 'cannot write to the journal: the disk is full, or too many files are open'
  return new Rejected(message, { code: 'no-space' })
}
