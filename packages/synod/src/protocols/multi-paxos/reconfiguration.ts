import {
  commitBeforeRoundTrip,
  applyMembershipSteps,
  isJoint,
  planChanges,
  refused,
  refuseWithoutQuorum,
  type ChangeRefused,
  type Index,
  type Membership,
  type MembershipChange,
  type NodeId,
} from '../../core/index.ts'
import { noOpsThrough } from './configuration.ts'
import { becomeFollower } from './following.ts'
import type { MultiPaxosContext } from './multi-paxos-context.ts'
import { canPropose, followers, isActive, proposeMembership, sendAccept } from './proposing.ts'
import { awaitsRepairedQuorum } from './recovery.ts'
import { mostCaughtUp } from './transfer.ts'

/**
 * Proposes a membership change on the leader, or says why it cannot.
 *
 * A membership is a value like any other. If it is chosen in slot i, it takes effect at slot i + α, where α is
 * `options.alpha` ("Paxos Made Simple", §3). The leader fills the slots in between with no-ops. The voters of each
 * slot are thus known before anything is proposed for it, so any change can be made in one step. Only one change is
 * allowed at a time, because a snapshot records a single membership.
 */
export function change(
  paxos: MultiPaxosContext,
  changes: readonly MembershipChange[],
): { index: Index } | ChangeRefused {
  const { state, options } = paxos
  const { termStart } = state
  if (state.role !== 'leader') return refused('not-leader', 'only a leader changes the membership')
  if (state.transfer !== undefined) return refused('not-leader', `leadership is being handed to ${state.transfer}`)
  if (!hasDecidedFirstSlot(paxos)) {
    return refused(
      'too-early',
      `the leader of term ${state.promised.round} has not decided its first slot (${termStart}) yet`,
    )
  }
  if (!isLastChangeDone(paxos)) return refused('pending', 'the previous membership change has not taken effect yet')
  if (awaitsRepairedQuorum(paxos)) return refused('too-early', 'too few voters have caught up since the recovery')

  const { membership } = state.activeMembership
  // Validate the changes, and compute the new membership. A learner that lags may not be promoted.
  const plan = planChanges(membership, changes, (id) => describeLag(paxos, id))
  // Only a refusal has a `code`.
  if ('code' in plan) return plan

  const next = plan.result
  if (next.voters.length === 0) return refused('no-voters', 'it would leave no voter')
  const refusal = refuseIfQuorumLost(paxos, membership, next)
  if (refusal !== undefined) return refusal
  if (!hasRoomToPropose(paxos, next))
    return refused('pending', `all ${options.alpha} proposal slots are in use: try again shortly`)

  return { index: proposeMembership(paxos, next) }
}

/** Whether the leader has decided its first own value. `termStart` is that value's slot, or 0 until it is proposed. */
function hasDecidedFirstSlot({ state }: MultiPaxosContext): boolean {
  return state.termStart !== 0 && state.decided >= state.termStart
}

function hasRoomToPropose(paxos: MultiPaxosContext, membership: Membership): boolean {
  // Only the value's size matters to `canPropose`, so its term is left at 0.
  return canPropose(paxos, { term: 0, membership })
}

/**
 * Whether the last change has taken effect, and its old voters are no longer needed. Suppose that α is 10, and that a
 * change of voters is proposed in slot 100. It is done once all of this has happened:
 *
 * 1. The leader has decided slot 100.
 * 2. A quorum of the new voters has decided the old voters' last slot. Until then, the active membership is not
 *    `settled`, and is _joint_: it lists both the old and the new voters.
 * 3. Such a quorum has also decided the no-ops that follow the change. They end at slot 120, which is 2α later (see
 *    `noOpsThrough`).
 */
function isLastChangeDone({ state, options }: MultiPaxosContext): boolean {
  const { decided, stable: decidedByNewVoters, changedAt: lastProposedChange, activeMembership } = state
  return (
    activeMembership.settled &&
    !isJoint(activeMembership.membership) &&
    lastProposedChange <= decided &&
    decidedByNewVoters >= noOpsThrough(state, options.alpha)
  )
}

/**
 * Whether the member has responded recently and has everything that was decided one heartbeat ago, so that it would not
 * delay decisions as a voter. A distant member may also be a round trip behind.
 */
function isCaughtUp(paxos: MultiPaxosContext, id: NodeId): boolean {
  const { state } = paxos
  // `progress` is what the leader knows about the member. It is active if the member has responded recently.
  const progress = state.progress[id]
  if (progress === undefined || !isActive(progress)) return false

  // How far the leader had decided: a round trip ago if the member is distant, and otherwise at the last heartbeat.
  const decidedEarlier = commitBeforeRoundTrip(paxos, id) ?? state.heartbeatRounds.decided
  // In any case, the member must have decided this leader's first slot.
  return progress.decided >= Math.max(state.termStart, decidedEarlier)
}

/** Says why a learner cannot be promoted yet, or returns undefined if it can. */
function describeLag(paxos: MultiPaxosContext, id: NodeId): string | undefined {
  if (isCaughtUp(paxos, id)) return undefined

  const { state } = paxos
  const progress = state.progress[id]
  if (progress === undefined || !isActive(progress)) return `${id} was not heard from for an election timeout`
  return `${id} has ${progress.decided} of ${state.decided} decided slots`
}

/** Refuses a change if the leader cannot reach a quorum of the new voters, which could then decide nothing. */
function refuseIfQuorumLost(paxos: MultiPaxosContext, before: Membership, next: Membership): ChangeRefused | undefined {
  const { state, env } = paxos
  if (before.voters.join() === next.voters.join()) return undefined
  return refuseWithoutQuorum({ voters: next.voters, outgoing: [] }, (id) => {
    const progress = state.progress[id]
    return id === env.self || (progress !== undefined && isActive(progress))
  })
}

/**
 * Steps down if this leader is no longer a voter, or else promotes one joining member that has caught up. Called at
 * each heartbeat, and after any event that may have put the latest membership into effect.
 */
export function proceedWithMembership(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  if (state.role !== 'leader' || !hasDecidedFirstSlot(paxos) || !isLastChangeDone(paxos)) return

  const { membership } = state.activeMembership
  if (!membership.voters.includes(env.self)) return stepDown(paxos)

  if (state.transfer !== undefined) return
  // A `joining` member is a learner that becomes a voter once it has caught up, unless the host objects.
  const id = membership.joining.find((joining) => isCaughtUp(paxos, joining) && env.mayPromote?.(joining) !== false)
  if (id === undefined) return

  const next = applyMembershipSteps(membership, [{ id, become: 'voter' }])
  const keepsQuorum = refuseIfQuorumLost(paxos, membership, next) === undefined
  if (keepsQuorum && hasRoomToPropose(paxos, next)) proposeMembership(paxos, next)
}

/**
 * Steps down after being removed from the voters. Notifies all members, and asks the most up-to-date voter to start an
 * election immediately.
 */
function stepDown(paxos: MultiPaxosContext): void {
  const { state, env } = paxos
  // An `accept` without values is a heartbeat, which tells the followers how far the log is decided.
  for (const follower of followers(paxos)) sendAccept(paxos, follower, [])
  const nextLeader = mostCaughtUp(paxos)
  // `promised` is this leader's ballot.
  if (nextLeader !== undefined) env.sendAhead(nextLeader, { type: 'handOver', ballot: state.promised })
  becomeFollower(paxos, undefined)
}
