import type { MemberIdentity, RenewalLink } from 'synod/internal/assembly'
import type { Halt } from 'synod/internal/core'
import type { ClusterHealth, CommitRecorded, Replica } from 'synod/internal/member'
import type { RunningMember } from 'synod/internal/runtime'
import type { LeaseQueryLink, ReplicatedStore, StoreContext } from 'synod/internal/store'
import type { PeerWatch } from './cluster/peer-watch.ts'

/** A member that runs on the real disk and network, with its state machine. */
export interface OpenedMember {
  readonly identity: Pick<MemberIdentity, 'cluster' | 'self'>
  /** The consensus side of the member, which orders operations and confirms reads. */
  readonly replica: Replica<StoreContext> & {
    readonly health: {
      view(): ClusterHealth
      /** `isQuorumLost` says that no leader has confirmed a read for this member for several election timeouts. */
      readonly own?: { readonly isQuorumLost: boolean }
    }
    /** The random ID that the data directory got when it was created. */
    readonly diskId?: string | undefined
    /** Carries lease renewals from a follower to the leader. */
    readonly renewalLink?: Pick<RenewalLink, 'forward' | 'renewer'>
    /** Asks the leader to renew a lease, or for a lease's remaining time, without writing to the log. */
    readonly leaseQueries?: LeaseQueryLink
    /** What a repair of this member's data is waiting for, as text for the operator. */
    readonly repairWaitsFor?: string | undefined
    /** What keeps the cluster from recovering from restored volumes, as text for the operator. */
    readonly recoveryObstacle?: string | undefined
    /** The duration of the slowest recent disk sync, or 0 if none was slow. */
    readonly slowSyncTime?: number
    /**
     * Records on disk which entries are committed, and then calls `done`. From then on, the member can restore all that
     * it has applied so far after a restart, even if it reaches no peer.
     */
    recordCommitIndex(done: CommitRecorded): void
  }
  /** The state machine, which applies the ordered operations to the key-value store. */
  readonly machine: ReplicatedStore
  /** The index up to which the store has applied the log. */
  readonly applied: () => number
  /**
   * Whether the state restored at startup may lack a change to users or roles that this member had acknowledged, as
   * after a loss of data on its disk. The member must then catch up before it checks permissions.
   */
  readonly mayLackUsersChange?: boolean
  /** Estimates from each peer's silence how likely it is that the peer has failed. */
  readonly peers: PeerWatch
  /** The state and the byte counts of each peer's connection. */
  readonly traffic: RunningMember['peers']
  /**
   * A disk sync on the main thread would stop all timers if the disk hung. An object whose timers must keep running
   * adds itself to this set. While the set is not empty, the disk is synced on another thread.
   */
  readonly needResponsiveness: Set<object>
  /** Stops the member at once, as if it had halted by itself. */
  readonly halt: (reason: Halt) => void
  /**
   * Stops the member gracefully. It hands over leadership and completes the operations in flight, for at most
   * `graceMs`, and then releases the data directory and the ports.
   *
   * The caller resolves `drained` when no client is waiting any more. From then on, the member waits only briefly for a
   * new leader, because the whole cluster may be stopping, in which case none will come.
   */
  close(graceMs: number, drained: Promise<unknown>): Promise<void>
}
