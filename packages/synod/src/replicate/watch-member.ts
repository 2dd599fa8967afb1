import type { MachineMember } from './local-member.ts'
import type { Signals } from './signals.ts'

/** Emits `statusChanged` and `healthChanged` at the end of the member's tick in which they have changed. */
export function watchMember(member: MachineMember, signals: Signals): void {
  let known: Status | undefined
  let healthRevision = member.health.revision

  signals.ticked.on(() => {
    const status = statusOf(member)
    if (known === undefined || !isSame(status, known)) {
      known = status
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
  readonly condition: string
  readonly isQuorumLost: boolean
  /** Whether the member had data before this start, and has finished replaying it. */
  readonly hasReplayed: boolean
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
    hasReplayed: replay.hasRestoredData,
  }
}

/** Compares the fields by name, which is faster than a loop over them: this runs in every tick. */
function isSame(a: Status, b: Status): boolean {
  const hasSameLeader = a.leader === b.leader && a.leading === b.leading && a.term === b.term
  const hasSameMembers = a.membership === b.membership && a.committedMembership === b.committedMembership
  const hasSameHealth = a.condition === b.condition && a.isQuorumLost === b.isQuorumLost
  return hasSameLeader && hasSameMembers && hasSameHealth && a.hasReplayed === b.hasReplayed
}
