import type { MemberIdentity } from 'synod/internal/assembly'
import type { Halt } from 'synod/internal/core'
import type { ClusterHealth, CommitRecorded, Replica } from 'synod/internal/member'
import type { RunningMember } from 'synod/internal/runtime'
import type { LeaseQueryLink, ReplicatedStore, StoreContext } from 'synod/internal/store'
import type { PeerWatch } from './cluster/peer-watch.ts'

/** A member that runs on the real disk and network, with its state machine. */
export interface OpenedMember {
  readonly identity: Pick<MemberIdentity, 'cluster' | 'self'>
  readonly replica: Replica<StoreContext> & {
    readonly health: { view(): ClusterHealth }
    /** Sends questions about leases to the leader without the log. */
    readonly leaseQueries?: LeaseQueryLink
    /** What a repair of this member's data is waiting for, as text for the operator. */
    readonly repairWaitsFor?: string | undefined
    readonly slowSyncTime?: number
    /** Calls `done` once a restart without peers would replay everything that is applied now. */
    recordCommitIndex(done: CommitRecorded): void
  }
  readonly machine: ReplicatedStore
  /** The index up to which the store has applied the log. */
  readonly applied: () => number
  /** Whether the permissions restored at startup may be older than a change that this member has acknowledged. */
  readonly mayLackUsersChange?: boolean
  /** The φ suspicion level of each peer. */
  readonly peers: PeerWatch
  /** The state and the byte counts of each peer's connection. */
  readonly traffic: RunningMember['peers']
  /** While this set is not empty, the disk is synced off the main thread. Whatever must run if it hangs adds itself. */
  readonly needResponsiveness: Set<object>
  /** Stops the member at once, as if it had halted by itself. */
  readonly halt: (reason: Halt) => void
  /**
   * Hands over leadership and completes the operations in flight, for at most `graceMs`, then releases the directory
   * and the ports. `drained` resolves when no client is waiting. After that, the member waits only briefly for a new
   * leader, because all members may be stopping.
   */
  close(graceMs: number, drained: Promise<unknown>): Promise<void>
}
