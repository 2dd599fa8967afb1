import type { EngineStatus, FaultModel, Milliseconds, NodeId } from '../../core/index.ts'
import type { MemberOptions } from './options.ts'

/** How slow one member's disk is. Any time below a tenth of the election timeout is fast, and is given as 0. */
export interface SyncTime {
  /** How long the sync in progress has taken so far. */
  readonly current: Milliseconds
  /** What to expect of this disk as a rule. To be cautious, it is the time of the slowest recent sync. */
  readonly usual: Milliseconds
}

interface Core {
  readonly options: Pick<MemberOptions, 'self' | 'electionTimeout'>
  readonly status: Pick<EngineStatus, 'membership'>
  readonly faultModel: Pick<FaultModel, 'quorum'>
}

const fast: SyncTime = { current: 0, usual: 0 }

/**
 * The most syncs in a row that a client request may have to wait for. PBFT needs the most: four to decide the batch
 * that is ahead of the request, and four to decide the request's own batch.
 */
const requestSyncsMax = 8

/** Timeouts grow with the sync time, but only up to this sync time. Otherwise a hanging disk would never be noticed. */
export function syncTimeMax({ electionTimeout }: Pick<MemberOptions, 'electionTimeout'>): Milliseconds {
  return Math.max(5000, 5 * electionTimeout)
}

/** The time that a disk can be expected to need for its next sync. */
export function expectedSyncTime({ current, usual }: SyncTime): Milliseconds {
  return Math.max(current, usual)
}

/**
 * Keeps track of how slow each member's disk is. If only the leader's disk is slow, another member should lead. If a
 * quorum's disks are slow, no election can help, and all timeouts must be longer instead.
 *
 * These times decide only how long to wait, so safety does not depend on them.
 */
export class SyncTimes {
  /** The time of this member's own disk. */
  own: SyncTime = fast
  /** Whether this member's disk has ever been slow. Until then, the peers need no reports about it. */
  hasBeenSlow = false
  /**
   * The members that cannot be part of a quorum now, such as unreachable ones. The health check keeps this up to date.
   */
  absent: readonly NodeId[] = []
  private readonly core: Core
  private readonly slowPeers = new Map<NodeId, SyncTime>()

  constructor(core: Core) {
    this.core = core
  }

  of(id: NodeId): SyncTime {
    return id === this.core.options.self ? this.own : (this.slowPeers.get(id) ?? fast)
  }

  /** Called with this member's own time. Returns whether it has changed. */
  measured(time: SyncTime): boolean {
    if (time.current === this.own.current && time.usual === this.own.usual) return false

    this.own = time
    // The time starts out as 0, so any change means that the disk is slow now, or was slow before.
    this.hasBeenSlow = true
    return true
  }

  /** Called with the time that a peer has reported. */
  reported(id: NodeId, { current, usual }: SyncTime): void {
    if (current === 0 && usual === 0) this.slowPeers.delete(id)
    else this.slowPeers.set(id, { current, usual })
  }

  /** The peer reports its times again when it reconnects. */
  disconnected(id: NodeId): void {
    this.slowPeers.delete(id)
  }

  /**
   * The time within which a quorum can be expected to sync. It counts syncs in progress, so it grows while they hang.
   */
  get ofQuorum(): Milliseconds {
    return this.isAnySlow ? this.quorumTime(expectedSyncTime) : 0
  }

  /** Like `ofQuorum`, but judged only by syncs that have ended. Disks that hang do not raise it. */
  get usualOfQuorum(): Milliseconds {
    return this.isAnySlow ? this.quorumTime(({ usual }) => usual) : 0
  }

  /** How much time to add to the timeout of a client request, because the disks are slow. */
  get extraPatience(): Milliseconds {
    return requestSyncsMax * this.usualOfQuorum
  }

  private get isAnySlow(): boolean {
    return this.slowPeers.size > 0 || expectedSyncTime(this.own) > 0
  }

  /**
   * Returns the time of the slowest member in the fastest quorum. With sync times of 0, 200 and 900 ms, that is 200 ms.
   * A Byzantine member that claims to be slow therefore cannot raise the result above an honest member's time.
   */
  private quorumTime(timeOf: (time: SyncTime) => Milliseconds): Milliseconds {
    const { status, faultModel, options } = this.core
    const { voters, outgoing } = status.membership

    let slowest = 0
    // During a membership change, the new voters and the outgoing ones each need a quorum.
    for (const group of [voters, outgoing]) {
      const times = group.filter((id) => !this.absent.includes(id)).map((id) => timeOf(this.of(id)))
      const fastestQuorum = times.toSorted((a, b) => a - b).slice(0, faultModel.quorum(group.length))
      slowest = Math.max(slowest, ...fastestQuorum)
    }
    return Math.min(slowest, syncTimeMax(options))
  }
}
