import type { NodeId } from '../../core/index.ts'
import type { Candidacy } from './report.ts'

/**
 * A peer's probation: for how many checks, one per election timeout, it must stay healthy before its leader priority
 * counts. The index is the number of its failures. The first failure does not lengthen the probation, because it is
 * usually a planned restart.
 */
const probations = [10, 10, 40, 160, 640]
/** The probation after more failures than the list covers. */
const probationMax = 2560
/**
 * Failures are forgotten after this many healthy checks. It exceeds `probationMax`, so that a peer must stay healthy
 * beyond its probation.
 */
const checksToForget = 3600

/**
 * One peer's record as a possible leader. `Placement` consults it, so that leadership does not keep returning to a
 * member that keeps failing. The record outlasts the peer's restarts, which is why the peer does not keep it itself.
 */
export class Candidate {
  /** What the peer said about itself as a possible leader, in its latest health report. */
  candidacy: Candidacy = { priority: 0, declines: false, wasAskedToTransfer: false }
  private healthyChecks = 0
  private failures = 0

  get priority(): number {
    return this.candidacy.priority
  }

  get probation(): number {
    return probations[this.failures] ?? probationMax
  }

  /** Whether it has failed repeatedly, and has not been healthy for long enough since. */
  get isUnreliable(): boolean {
    return this.failures > 1 && !this.hasPassedProbation()
  }

  hasPassedProbation(extraChecks = 0): boolean {
    return this.healthyChecks >= this.probation + extraChecks
  }

  /** Called once per election timeout. */
  check(isHealthy: boolean): void {
    if (!isHealthy) {
      this.restartProbation()
      return
    }

    this.healthyChecks++
    if (this.healthyChecks >= checksToForget) this.failures = 0
  }

  restartProbation(): void {
    this.healthyChecks = 0
  }

  /** Called when the peer has lost leadership, or has not taken over. */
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

  get havePriorities(): boolean {
    return [...this.records.values()].some(({ priority }) => priority > 0)
  }

  /** Called once per election timeout. It forgets removed members. */
  check(peers: readonly NodeId[], isHealthy: (id: NodeId) => boolean): void {
    this.records = new Map(peers.map((id) => [id, this.of(id)]))
    for (const [id, record] of this.records) record.check(isHealthy(id))
  }
}
