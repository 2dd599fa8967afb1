/**
 * The checks of a membership change that are the same for every engine with a leader. When a change may be proposed,
 * and when it takes effect, is up to each protocol.
 */
import type { ChangeRefused, Membership, MembershipChange, NodeId } from './contract.ts'
import { applyMembershipSteps, type MembershipStep } from './membership-steps.ts'
import { membersOf } from './membership.ts'
import { majority, voteResult, type Electorate } from './quorum.ts'

/** Describes how far a learner lags. Returns undefined if it has caught up. */
type LagOf = (learner: NodeId) => string | undefined

export function refused(code: ChangeRefused['code'], message: string): ChangeRefused {
  return { code, message }
}

/** Checks the changes one after the other. Returns their steps, and the membership after all of them. */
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

/** A new voter is a learner until it has caught up, so that it cannot delay decisions meanwhile (Ongaro §4.2.1). */
function stepOf({ voters }: Membership, change: MembershipChange): MembershipStep {
  const { id } = change
  switch (change.type) {
    case 'addVoter':
      // Without any voter, there is no log to catch up with.
      if (voters.length === 0) return { id, become: 'voter', contact: change.contact }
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

/** Refuses a change if the leader hears from fewer members than the new quorum needs: nothing more could be decided. */
export function refuseWithoutQuorum(next: Electorate, isHeard: (id: NodeId) => boolean): ChangeRefused | undefined {
  const heard = Object.fromEntries([...next.voters, ...next.outgoing].map((id) => [id, isHeard(id)]))
  if (voteResult(next, heard) === 'won') return undefined

  // A joint membership needs a majority of both its new and its outgoing voters, so the message describes each.
  const halves = [next.voters, next.outgoing].filter((half) => half.length > 0)
  const counts = halves.map((half) => {
    const active = half.filter(isHeard)
    return `of ${half.length} voters (${half.join(', ')}) ${majority(half.length)} are needed for a quorum, but only ${active.length} can be reached`
  })
  return refused('loses-quorum', counts.join('; '))
}
