import type { EngineStatus, FaultModel, Milliseconds, NodeId } from '../../core/index.ts'
import type { MemberOptions } from '../options.ts'

/** How slow one member's disk is. A sync that takes less than a tenth of the election timeout counts as 0. */
export interface SyncTime {
  /** How long the sync in progress has taken so far. */
  readonly current: Milliseconds
  /** How long the slowest of its recent syncs took. */
  readonly usual: Milliseconds
}

interface Core {
  readonly options: Pick<MemberOptions, 'self' | 'electionTimeout'>
  readonly status: Pick<EngineStatus, 'membership'>
  readonly faultModel: Pick<FaultModel, 'quorum'>
}

const fast: SyncTime = { current: 0, usual: 0 }

/** The syncs that a request may have to wait for: in PBFT, four for the command before it, and four for its own. */
const requestSyncsMax = 8

/** Timeouts grow with the sync time only up to this limit, so that disks that hang are still noticed. */
export function syncTimeMax({ electionTimeout }: Pick<MemberOptions, 'electionTimeout'>): Milliseconds {
  return Math.max(5000, 5 * electionTimeout)
}

/** The time that a disk can be expected to need for its next sync. */
export function expectedSyncTime({ current, usual }: SyncTime): Milliseconds {
  return Math.max(current, usual)
}

/**
 * The sync times of all members. They distinguish two cases: if only one disk is slow, another leader can avoid it, and
 * if a quorum's disks are slow, everyone must wait longer. They decide only how long to wait, so safety does not depend
 * on them.
 */
export class SyncTimes {
  /** This member's time, as measured by `SyncWatch`. */
  own: SyncTime = fast
  /** Whether `own` has ever been above 0. Until then, the peers need no reports of it. */
  hasBeenSlow = false
  /** The members that cannot be part of a quorum now, however fast their disks are. */
  absent: readonly NodeId[] = []
  private readonly core: Core
  /** Only the peers whose disks are slow. */
  private readonly peers = new Map<NodeId, SyncTime>()

  constructor(core: Core) {
    this.core = core
  }

  of(id: NodeId): SyncTime {
    return id === this.core.options.self ? this.own : (this.peers.get(id) ?? fast)
  }

  /** Called with this member's own time. Returns whether it has changed. */
  measured(time: SyncTime): boolean {
    if (time.current === this.own.current && time.usual === this.own.usual) return false

    this.own = time
    this.hasBeenSlow = true
    return true
  }

  /** Called with the time that a peer has reported. */
  reported(id: NodeId, { current, usual }: SyncTime): void {
    if (current === 0 && usual === 0) this.peers.delete(id)
    else this.peers.set(id, { current, usual })
  }

  /** The peer reports its times again when it reconnects. */
  disconnected(id: NodeId): void {
    this.peers.delete(id)
  }

  /** The time within which a quorum can be expected to sync. It grows while their disks hang. */
  get ofQuorum(): Milliseconds {
    return this.isAnySlow ? this.quorumTime(expectedSyncTime) : 0
  }

  /** Like `ofQuorum`, but judged only by syncs that have ended. Disks that hang do not raise it. */
  get usualOfQuorum(): Milliseconds {
    return this.isAnySlow ? this.quorumTime(({ usual }) => usual) : 0
  }

  /** How much time to add to a request's timeout (`patience` in the options), because the disks are slow. */
  get extraPatience(): Milliseconds {
    return requestSyncsMax * this.usualOfQuorum
  }

  private get isAnySlow(): boolean {
    return this.peers.size > 0 || expectedSyncTime(this.own) > 0
  }

  /** The fastest quorum sets the pace. Byzantine members therefore cannot raise it above an honest member's time. */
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
