import type { MachineMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'

/**
 * Turns changes in the member into signals. After each tick, this compares the member with how it was before, and emits
 * `statusChanged` or `healthChanged` if it differs.
 */
export function watchMember(member: MachineMember, signals: Signals): void {
  let lastStatus: Status | undefined
  // The revision is a counter that rises whenever the health of some member may have changed.
  let healthRevision = member.health.revision

  signals.ticked.on(() => {
    const status = statusOf(member)
    if (lastStatus === undefined || !isSame(status, lastStatus)) {
      lastStatus = status
      signals.statusChanged.emit()
    }

    if (member.health.revision !== healthRevision) {
      healthRevision = member.health.revision
      signals.healthChanged.emit()
    }
  })
}

/** The facts about a member whose change emits `statusChanged`. */
interface Status extends Pick<
  MachineMember['status'],
  'leader' | 'leading' | 'term' | 'membership' | 'committedMembership'
> {
  /** This member's own health. */
  readonly condition: string
  readonly isQuorumLost: boolean
  /** Whether the member had data before this start, and has finished replaying it. */
  readonly hasRestoredData: boolean
}

function statusOf({ status, health, replay }: MachineMember): Status {
  const { leader, leading, term, membership, committedMembership } = status
  const { condition, isQuorumLost } = health.own
  return {
    leader,
    leading,
    term,
    membership,
    committedMembership,
    condition,
    isQuorumLost,
    hasRestoredData: replay.hasRestoredData,
  }
}

/**
 * This runs in every tick, so it names each field instead of looping over them, which is slower. Memberships are
 * compared by identity.
 */
function isSame(a: Status, b: Status): boolean {
  const hasSameLeader = a.leader === b.leader && a.leading === b.leading && a.term === b.term
  const hasSameMembers = a.membership === b.membership && a.committedMembership === b.committedMembership
  const hasSameHealth = a.condition === b.condition && a.isQuorumLost === b.isQuorumLost
  return hasSameLeader && hasSameMembers && hasSameHealth && a.hasRestoredData === b.hasRestoredData
}
