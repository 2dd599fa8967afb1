import type { EngineStatus, Index } from '../../core/index.ts'

/**
 * Tracks the log replay after a start. Until the replay is complete, the state machine is older than it was when the
 * member stopped, and must not serve local reads.
 *
 * `Member` reports its progress by calling `opened`, `started` and then `advance`. The host program asks for the
 * result.
 */
export class Replay {
  /**
   * The index that the state machine must reach. It is Infinity until the journal has been read, and 0 if the member
   * started with an empty log.
   */
  private target: Index = Infinity
  /** The member knows from its own disk that entries up to here are committed. */
  private committed: Index = 0
  private applied: Index = 0
  /** Whether the member is still fetching lost records from its peers. */
  private isRepairing = false
  /** The callbacks of `whenSettled`. */
  private waiting: (() => void)[] = []

  /** Whether the state machine is back where it was. Commits from just before a crash may be missing. */
  get isComplete(): boolean {
    return this.applied >= this.target && !this.isRepairing
  }

  /** Whether the replay is complete, and the member had data before this start. */
  get hasRestoredData(): boolean {
    return this.isComplete && this.target > 0
  }

  /** Called when the journal has been read. As far as is known yet, any of its entries may have been applied before. */
  opened(status: EngineStatus, applied: Index): void {
    this.target = status.lastIndex
    this.applied = applied
    this.isRepairing = status.repairing
  }

  /** Called when the engine has started, and has reported the entries that it knows to be committed. */
  started({ decided, remembersDecided, membership }: EngineStatus): void {
    this.committed = decided
    // An engine that stores its commit index (`remembersDecided`) need only replay up to it. A sole voter is the
    // exception: it commits its whole log right away, so it waits for that instead of serving a stale read.
    if (remembersDecided === true && membership.voters.length > 1) this.target = decided
  }

  /** Called at the end of each tick. */
  advance(status: EngineStatus, applied: Index): void {
    this.applied = applied

    // A repair still extends the log.
    if (this.isRepairing) {
      this.isRepairing = status.repairing
      this.target = status.lastIndex
    }

    if (applied >= this.committed && this.waiting.length > 0) this.release()
  }

  /** Calls `done` once the member has applied all that it can without its peers, or has halted. */
  whenSettled(done: () => void): void {
    if (this.applied >= this.committed) done()
    else this.waiting.push(done)
  }

  /** Called when the member has halted. */
  stop(): void {
    // Nothing more will be applied, so later calls of `whenSettled` must not wait either.
    this.committed = 0
    this.release()
  }

  private release(): void {
    for (const done of this.waiting.splice(0)) done()
  }
}
