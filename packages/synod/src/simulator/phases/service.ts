import type { NodeId } from '../../core/index.ts'

// Some simulated runs end with an _outage_ (lasting faults at a minority of the nodes) or a _slowdown_ (all disks
// become slow). The cluster must keep serving, which the simulator checks through this interface. The system under
// test, which is called the _subject_, implements it.

/** A running cluster, as its clients and its monitoring see it during an outage or a slowdown. */
export interface Service {
  /** The voters that are running, undamaged and honest. */
  readonly members: readonly NodeId[]
  /** How many of them may fail while the others still form a quorum. */
  readonly spare: number
  /** The member that was the leader when this object was created. */
  readonly leader: NodeId | undefined
  /**
   * Submits a write at this member, and calls `done` once with the outcome. The subject chooses the size of the write,
   * which may be large enough to fill disks. `isSmall` asks for a small one.
   */
  write(id: NodeId, done: (isAcknowledged: boolean) => void, isSmall?: boolean): void
  /** The index of the last entry that this member has applied. */
  applied(id: NodeId): number
  /** Runs this member's health check. Called about once per election timeout (the subject's `pace`). */
  checkHealth(id: NodeId): void
  /** The problem that this member's health check reports, apart from a missing leader. Undefined if it is healthy. */
  problem(id: NodeId): string | undefined
  /** Whether this member knows of a leader. */
  hasLeader(id: NodeId): boolean
  /** False if this run's limits or delays leave no time for slower disks. The simulator then skips the slowdown. */
  readonly hasTimeToSpare?: boolean
  /**
   * Whether this member still follows the leader in the field `leader` above, and in the same term. Omit this function
   * if leadership may move without a fault, for example to a member with a higher priority.
   */
  readonly followsFirstLeader?: ((id: NodeId) => boolean) | undefined
}
