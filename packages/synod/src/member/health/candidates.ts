import type { NodeId } from '../../core/index.ts'
import type { Candidacy } from './report.ts'

/**
 * The length of a peer's probation, by how often it has failed: 10 checks after no failure or one, 40 after two, and so
 * on. The first failure costs nothing, because it is usually a planned restart.
 */
const probationByFailures = [10, 10, 40, 160, 640]
/** The length of the probation after more failures than that list covers. */
const probationMax = 2560
/** A peer's failures are forgotten after this many healthy checks in a row, which is more than any probation. */
const checksToForget = 3600

/**
 * One peer's track record as a possible leader.
 *
 * Leadership moves to the voter with the highest priority, but it must not keep returning to a member that keeps
 * failing. So a peer's priority counts only after a probation: a number of consecutive checks at which it was healthy.
 * There is one check per election timeout. The record must outlast the peer's restarts, which is why the other members
 * keep it.
 */
export class Candidate {
  /** What the peer said about itself as a possible leader, in its latest health report. */
  candidacy: Candidacy = { priority: 0, declines: false, wasAskedToTransfer: false }
  private healthyChecksInRow = 0
  private failures = 0

  get priority(): number {
    return this.candidacy.priority
  }

  /** How many healthy checks in a row the peer needs. */
  get probation(): number {
    return probationByFailures[this.failures] ?? probationMax
  }

  /** Whether the peer has failed more than once, and has not been healthy for long enough since. */
  get isUnreliable(): boolean {
    return this.failures > 1 && !this.hasPassedProbation()
  }

  /** `extraChecks` lengthens the probation for this one question. */
  hasPassedProbation(extraChecks = 0): boolean {
    return this.healthyChecksInRow >= this.probation + extraChecks
  }

  /** Records the result of one check. */
  check(isHealthy: boolean): void {
    if (!isHealthy) {
      this.restartProbation()
      return
    }

    this.healthyChecksInRow++
    if (this.healthyChecksInRow >= checksToForget) this.failures = 0
  }

  restartProbation(): void {
    this.healthyChecksInRow = 0
  }

  /** Called when the peer has lost leadership, or did not take over when it was asked to. */
  failed(): void {
    this.failures++
    this.restartProbation()
  }
}

/** The records of all peers. Followers keep them too, because any of them may be the next leader. */
export class Candidates {
  private records = new Map<NodeId, Candidate>()

  /** Returns the peer's record, which is created if necessary. */
  of(id: NodeId): Candidate {
    const record = this.records.get(id) ?? new Candidate()
    this.records.set(id, record)
    return record
  }

  /** Whether any peer has a leader priority. */
  get havePriorities(): boolean {
    return [...this.records.values()].some(({ priority }) => priority > 0)
  }

  /**
   * Records one check for each of `peers`. The records of all other members are dropped, because those were removed.
   */
  check(peers: readonly NodeId[], isHealthy: (id: NodeId) => boolean): void {
    this.records = new Map(peers.map((id) => [id, this.of(id)]))
    for (const [id, record] of this.records) record.check(isHealthy(id))
  }
}
