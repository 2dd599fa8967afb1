/**
 * The checks of a membership change that all engines with a leader share. Each protocol decides for itself when a
 * change may be proposed, and when it takes effect.
 */
import type { ChangeRefused, Membership, MembershipChange, NodeId } from './contract.ts'
import { applyMembershipSteps, type MembershipStep } from './membership-steps.ts'
import { membersOf } from './membership.ts'
import { majority, voteResult, type Electorate } from './quorum.ts'

/** Returns a message that says how far a learner (a member without a vote) lags, or undefined if it has caught up. */
type LagOf = (learner: NodeId) => string | undefined

export function refused(code: ChangeRefused['code'], message: string): ChangeRefused {
  return { code, message }
}

/**
 * Checks each change against the membership that the changes before it produce. Returns the first refusal, if there is
 * one. Otherwise returns one step for each change, which says what its member becomes, and the final membership.
 */
export function planChanges(
  membership: Membership,
  changes: readonly MembershipChange[],
  lagOf: LagOf,
): { steps: MembershipStep[]; result: Membership } | ChangeRefused {
  const steps: MembershipStep[] = []
  let result = membership
  for (const change of changes) {
    const reason = reasonToRefuse(result, change, lagOf)
    if (reason !== undefined) return reason

    const step = stepOf(result, change)
    steps.push(step)
    result = applyMembershipSteps(result, [step])
  }
  return { steps, result }
}

/** Returns undefined if the change is allowed. */
function reasonToRefuse(
  membership: Membership,
  { type, id }: MembershipChange,
  lagOf: LagOf,
): ChangeRefused | undefined {
  const isMember = membersOf(membership).includes(id)
  if (type === 'addVoter' || type === 'addLearner') {
    return isMember ? refused('exists', `${id} is already a member`) : undefined
  }

  if (!isMember) return refused('unknown-member', `${id} is not a member`)
  if (type !== 'promote') return undefined

  if (!membership.learners.includes(id)) return refused('not-learner', `${id} is already a voter`)
  const lag = lagOf(id)
  return lag === undefined ? undefined : refused('not-caught-up', lag)
}

/** Translates a requested change into what its member becomes right now. */
function stepOf({ voters }: Membership, change: MembershipChange): MembershipStep {
  const { id } = change
  switch (change.type) {
    case 'addVoter':
      // The first voter of an empty cluster has no log to catch up with.
      if (voters.length === 0) return { id, become: 'voter', contact: change.contact }

      // Any other new voter would delay decisions while it catches up. So it starts as a learner, and `joining` marks
      // it for automatic promotion (Ongaro's dissertation, §4.2.1).
      return { id, become: 'learner', joining: true, contact: change.contact }
    case 'addLearner':
      return { id, become: 'learner', contact: change.contact }
    case 'promote':
      return { id, become: 'voter', contact: change.contact }
    case 'demote':
      return { id, become: 'learner' }
    case 'remove':
      return { id, become: 'gone' }
    case 'update':
      return { id, become: 'same', contact: change.contact }
  }
}

/**
 * Refuses a change if the leader does not hear from a quorum of the `next` voters. After such a change, the cluster
 * could not decide anything more.
 */
export function refuseWithoutQuorum(next: Electorate, isHeard: (id: NodeId) => boolean): ChangeRefused | undefined {
  // Count as in an election, in which each reachable voter votes yes and every other votes no.
  const heard = Object.fromEntries([...next.voters, ...next.outgoing].map((id) => [id, isHeard(id)]))
  if (voteResult(next, heard) === 'won') return undefined

  // While the voters change, a majority of both the new and the old (`outgoing`) ones is needed. Describe each group.
  const groups = [next.voters, next.outgoing].filter((group) => group.length > 0)
  const counts = groups.map((group) => {
    const reachable = group.filter(isHeard)
    return `of ${group.length} voters (${group.join(', ')}) ${majority(group.length)} are needed for a quorum, but only ${reachable.length} can be reached`
  })
  return refused('loses-quorum', counts.join('; '))
}
