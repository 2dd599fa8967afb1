import { membersOf, type Milliseconds, type NodeId } from '../../core/index.ts'
import type { MachineMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'

interface MissedMembersParts {
  readonly watched: Pick<MachineMember, 'status' | 'health' | 'options'>
  readonly signals: Signals
  readonly now: () => Milliseconds
}

/**
 * Measures for how long a quorum has missed each member. A voter misses a member that does not answer its health
 * queries, and says so in its own reports. Every member measures, so that a new leader need not start again.
 */
export class MissedMembers {
  private readonly parts: MissedMembersParts
  private missedSince = new Map<NodeId, Milliseconds>()

  constructor(parts: MissedMembersParts) {
    this.parts = parts
    parts.signals.healthChanged.on(() => this.update())
  }

  /** For how long a quorum has missed the member without interruption, or undefined if none misses it now. */
  durationOf(id: NodeId): Milliseconds | undefined {
    this.update()
    const since = this.missedSince.get(id)
    return since === undefined ? undefined : this.parts.now() - since
  }

  private update(): void {
    const now = this.parts.now()
    const missed = membersOf(this.parts.watched.status.membership).filter((id) => this.isMissed(id))
    this.missedSince = new Map(missed.map((id) => [id, this.missedSince.get(id) ?? now]))
  }

  private isMissed(id: NodeId): boolean {
    const { health, status, options } = this.parts.watched
    if (!health.peers.isSilent(id)) return false

    const misses = (voter: NodeId): boolean =>
      voter === options.self || health.peers.reportOf(voter)?.silent.includes(id) === true
    return health.spare(status.membership, misses) >= 0
  }
}
