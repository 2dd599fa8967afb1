import type { Index } from '../../core/index.ts'
import { isHealthy } from '../../member/index.ts'
import type { MachineMember } from '../base/local-member.ts'
import type { ReplicaState } from '../base/states.ts'
import type { Transitions } from '../transitions.ts'
import type { ReplicatedEvent } from '../base/event-types.ts'

interface ReadinessParts {
  readonly watched: Pick<MachineMember, 'applied' | 'reads' | 'health' | 'status' | 'options'>
  readonly state: ReplicaState
  readonly transitions: Pick<Transitions, 'obstacle'>
  readonly joinsAutomatically?: boolean | undefined
}

/** Whether this member can serve calls, as an event: `ready`, `quorum-lost` or `unhealthy`. */
export type Readiness = Exclude<ReplicatedEvent, { type: 'leader' }>

/** Derives a member's readiness from its health and from the replica's state. */
export class ReadinessCheck {
  private readonly parts: ReadinessParts
  /**
   * After a loss of the quorum, the member must apply the log up to this index before it is ready again. The value is:
   *
   * - 0 as long as the quorum has never been lost
   * - undefined while the quorum is lost
   * - afterwards, the first commit index that a quorum has confirmed again
   */
  private readyAtIndex: Index | undefined = 0

  constructor(parts: ReadinessParts) {
    this.parts = parts
  }

  /**
   * Called whenever something may have changed. Returns undefined if the last readiness still stands, as while the
   * member waits for a quorum or catches up. `isStarting` means that no readiness has been reported yet.
   */
  update({ isStarting }: { readonly isStarting: boolean }): Readiness | undefined {
    const { watched, state, transitions } = this.parts
    const { applied, reads, health } = watched

    // `confirmations.index` is the highest commit index that a quorum has confirmed for a read.
    if (health.own.isQuorumLost) this.readyAtIndex = undefined
    else this.readyAtIndex ??= reads.confirmations.index

    if (health.own.isQuorumLost) return { type: 'quorum-lost' }
    if (health.own.problem !== undefined) return { type: 'unhealthy', reason: health.own.problem }

    const inDoubt = (): Readiness => ({ type: 'unhealthy', reason: transitions.obstacle ?? state.name })
    switch (state.name) {
      // This member's data differs from that of other members.
      case 'disputed':
      case 'repairing':
        return inDoubt()

      // The member waits for others to confirm its data. Directly after a start, that is just a part of catching up.
      case 'comparing':
        return isStarting ? undefined : inDoubt()

      // In a rolling restart, the operator stops the next member as soon as this one is `ready`. The cluster then
      // depends on this member's vote, so serving is not enough: the member must also be healthy and up to date.
      case 'serving': {
        const isUpToDate = this.readyAtIndex !== undefined && applied >= this.readyAtIndex
        return isHealthy(health.condition) && isUpToDate && !this.awaitsPromotion ? { type: 'ready' } : undefined
      }

      // All members await an upgrade at the same moment. Reporting that would take them all out of service at once.
      case 'awaitingUpgrade':
        return undefined

      case 'catchingUp':
      case 'closing':
      case 'stopped':
        return undefined
    }
  }

  /** Whether this member was added as a voter, and does not vote yet. Only `join: 'auto'` waits for that. */
  private get awaitsPromotion(): boolean {
    const { watched, joinsAutomatically = false } = this.parts
    if (!joinsAutomatically) return false

    const { self } = watched.options
    const { voters, learners, joining } = watched.status.committedMembership
    const isNonVoting = learners.includes(self) && !joining.includes(self)
    return !voters.includes(self) && !isNonVoting
  }
}
