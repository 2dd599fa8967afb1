import { Compacted, Rejected } from '@synod/client'
import { settleMs } from './health.ts'
import { think, violation } from './trial.ts'
import type { Trial } from './trial.ts'
import {
  checkAcknowledgedWritesArePresent,
  checkRejectedWritesAreAbsent,
  readHistory,
  writeOf,
  type Write,
} from './write-history.ts'

// The workload of the campaign `server` that watches keys with Synod's client. Other workloads write the keys under
// `kv/`, and list their acknowledged writes in `trial.writes`. A watch counts as stuck if it has missed one of those
// for `settleMs`, the time that a failover may take.
//
// A _trial_ is the run of one seed, and holds what its workloads share. `trial.markInForce` asserts nothing. It only
// records that the seed has put a guarantee to the test.

function writeText({ revision, key, checksum }: Write): string {
  return `${key} at revision ${revision} with checksum ${checksum}`
}

/**
 * Watches `kv/` with Synod's client, across failovers and restarts of its own process. At the end, `check` verifies
 * that it has seen each change once, and that the store has kept exactly the right writes.
 */
export class ChangeWatcher {
  private readonly trial: Trial
  private readonly seen: Write[] = []
  /** The revisions that were compacted before the watch reached them. */
  private readonly skippedRevisions = new Set<number>()
  /** The watch has delivered or skipped everything up to this revision. An empty store is at revision 1. */
  private reachedRevision = 1

  constructor(trial: Trial) {
    this.trial = trial
  }

  /** The workload of the simulated process `name`. It returns once the run is ending and it has seen every write. */
  async run(name: string): Promise<void> {
    const { trial } = this
    await using client = trial.connect()
    const stop = new AbortController()
    const monitor = setInterval(() => {
      this.checkProgress(name)
      if (trial.isEnding && this.firstUnseenWrite() === undefined) stop.abort()
    }, 1000)

    while (!stop.signal.aborted) {
      try {
        const options = { from: this.reachedRevision + 1, signal: stop.signal }
        for await (const batch of client.watch({ prefix: 'kv/' }, options)) {
          this.seen.push(...batch.changes.map(writeOf))
          this.reachedRevision = batch.revision
          trial.markInForce('a watch fails as Compacted only if its changes are gone')
        }
      } catch (error) {
        // Under faults, a watch may be compacted or rejected. It is then opened again after a random pause.
        if (error instanceof Compacted) this.skipCompactedRevisions(error)
        else if (!(error instanceof Rejected)) throw error
        await think(500)
      }
    }

    clearInterval(monitor)
  }

  private firstUnseenWrite(): Trial['writes'][number] | undefined {
    return this.trial.writes.find(({ revision }) => revision > this.reachedRevision)
  }

  /**
   * If the cluster has been healthy enough to serve this process, the watch must have seen all but the latest writes.
   */
  private checkProgress(name: string): void {
    const { trial } = this
    // The writes before this time must have been seen. That holds only if the cluster "owes service" since then, which
    // means that this process had a healthy majority, and enough time to find it.
    const dueBefore = trial.now - settleMs
    if (!trial.health.owesService(name, dueBefore)) return

    if (trial.writes.some(({ at }) => at < dueBefore)) trial.markInForce("a client's watch makes progress")
    const unseen = this.firstUnseenWrite()
    if (unseen !== undefined && unseen.at < dueBefore)
      throw violation("a client's watch makes progress", `${name} has not seen revision ${unseen.revision}`)
  }

  /**
   * Moves past a compaction, which has discarded the history before the revision `oldest`. The error is justified only
   * if the run may have had a compaction, and `oldest` is beyond what the watch has seen.
   */
  private skipCompactedRevisions({ oldest, message }: Compacted): void {
    if (!this.trial.mayBeCompacted || oldest <= this.reachedRevision) {
      const details = `after ${this.reachedRevision}: ${message}`
      throw violation('a watch fails as Compacted only if its changes are gone', details)
    }

    this.trial.count('watches that missed a compaction')
    // The next watch begins after `oldest`, so that revision counts as skipped too.
    while (this.reachedRevision < oldest) {
      this.reachedRevision++
      this.skippedRevisions.add(this.reachedRevision)
    }
  }

  /** Compares the store's history with the outcomes of the writes, and with what the watch has seen. */
  async check(): Promise<void> {
    const history = await readHistory(this.trial)
    checkRejectedWritesAreAbsent(this.trial, history)
    checkAcknowledgedWritesArePresent(this.trial, history)
    this.checkSeenMatches(history)
  }

  private checkSeenMatches(history: readonly Write[]): void {
    const expected = history
      .filter(({ revision }) => revision <= this.reachedRevision && !this.skippedRevisions.has(revision))
      .map(writeText)
    const seen = this.seen.map(writeText)
    if (expected.length > 0) this.trial.markInForce('a watch delivers each change once, in order')

    // Look one write past the end of `expected`, so that a watch that has seen too much is found too.
    const differsAt = [...expected, undefined].findIndex((write, i) => write !== seen[i])
    if (differsAt >= 0)
      throw violation(
        'a watch delivers each change once, in order',
        `saw ${seen[differsAt]}, not ${expected[differsAt]}`,
      )
  }
}
