import type { EngineStatus, Index } from '../../core/index.ts'

/**
 * Tracks the replay of the log after a start. The state machine begins with a snapshot, and applies the later entries
 * again. Until it has caught up, its state is older than when the member stopped, so it must not serve local reads.
 *
 * The member reports its progress by calling `opened`, then `started`, and then `advance` repeatedly. There are two
 * milestones:
 *
 * - The replay is _settled_ once the member has applied all that it can without its peers.
 * - It is _complete_ once the state is known to be as new as before the restart.
 *
 * With an engine that stores its commit index, these usually coincide. But suppose that the log ends at 100, and the
 * engine knows only that a snapshot at 80 is committed. The replay is then settled at 80, and complete at 100.
 */
export class Replay {
  /** The replay is complete when this index is applied. It is unknown, and so Infinity, until the journal is read. */
  private completeAt: Index = Infinity
  /** The member can apply the log up to here without its peers, because its own disk says that it is committed. */
  private settledAt: Index = 0
  private applied: Index = 0
  /** Whether the member has lost records, and is still fetching them from its peers. */
  private isRepairing = false
  /** The callbacks of `whenSettled` that have not run yet. */
  private waiting: (() => void)[] = []

  /** Whether the state machine is back where it was. Commits from just before a crash may be missing. */
  get isComplete(): boolean {
    return this.applied >= this.completeAt && !this.isRepairing
  }

  /** Whether the replay is complete, and there was something to replay. */
  get hasRestoredData(): boolean {
    return this.isComplete && this.completeAt > 0
  }

  /** Called when the journal has been read. Until more is known, assume that all of its entries were applied before. */
  opened(status: EngineStatus, applied: Index): void {
    this.completeAt = status.lastIndex
    this.applied = applied
    this.isRepairing = status.repairing
  }

  /** Called when the consensus engine has started. */
  started({ decided, remembersDecided, membership }: EngineStatus): void {
    this.settledAt = decided
    // If the engine stores its commit index, the replay need only reach that, and not the end of the log. The exception
    // is a cluster with one voter. That voter is about to commit its whole log, so the goal stays at the end of the
    // log, and no stale read is served in the meantime.
    if (remembersDecided === true && membership.voters.length > 1) this.completeAt = decided
  }

  /** Called after each turn of the event loop, with the index of the last applied entry. */
  advance(status: EngineStatus, applied: Index): void {
    this.applied = applied

    // A repair keeps adding entries that the member had before, so the goal moves with the end of the log.
    if (this.isRepairing) {
      this.isRepairing = status.repairing
      this.completeAt = status.lastIndex
    }

    if (applied >= this.settledAt && this.waiting.length > 0) this.notifySettled()
  }

  /** Calls `done` once the member has applied all that it can without its peers, or has halted. */
  whenSettled(done: () => void): void {
    if (this.applied >= this.settledAt) done()
    else this.waiting.push(done)
  }

  /** Called when the member has halted. */
  stop(): void {
    // Nothing more will be applied, so later calls of `whenSettled` must not wait either.
    this.settledAt = 0
    this.notifySettled()
  }

  private notifySettled(): void {
    for (const done of this.waiting.splice(0)) done()
  }
}
