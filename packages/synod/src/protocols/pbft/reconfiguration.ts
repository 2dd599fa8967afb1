import {
  applyMembershipSteps,
  assert,
  isJoint,
  isNodeId,
  membersOf,
  type ChangeRefused,
  type MembershipChange,
  type NodeId,
} from '../../core/index.ts'
import { checkpointFrom, firstViewOf } from './configuration.ts'
import type { Sequence } from './messages.ts'
import { replicasMax, replicasMin } from './options.ts'
import { quorumOf } from './quorums.ts'
import { decidedOf, type Folding, type PbftState } from './state.ts'
import { stateDigest } from './statements.ts'

// Membership changes, which the PBFT paper does not have. Each member publishes metadata about itself, its "contact",
// in which it can consent to a change. The change is made once a quorum consents, so faulty replicas cannot add or
// remove anyone by themselves. All of this depends only on executed requests, so it happens at the same sequence number
// on every replica.
//
// A new voter starts as a learner, which follows the log without voting. It is listed in `membership.joining` until it
// has caught up. The voters then change in two steps:
// 1. `replaceVoters` schedules the change in `state.next`, for a later checkpoint.
// 2. `enterNextConfiguration` completes it once a quorum has signed that checkpoint, which is then "stable". This
//    begins a new "configuration", a numbered period with one set of voters.
//
// For example, this is how the voter e is removed, with a checkpoint every 32 sequence numbers and a window of 256:
//
//     100          The last consent is executed. The old voters may already have voted up to 100 + 256, so the change
//                  is scheduled for the first checkpoint after that, 384.
//     101 to 384   The old voters, including e, keep deciding. If clients are idle, the primary orders no-ops.
//     384          Once this checkpoint is stable, the new configuration begins.
//     385 onward   The new voters decide. They take a snapshot at their first checkpoint, 416.
//
// These functions run whenever a journal record is applied, also during a replay at startup. `Folding` is the part of
// a replica that is needed for that: its state, its options and its hash function.

/** Called after a request is executed. Makes any change that has become due, unless another is still scheduled. */
export function considerChange(pbft: Folding, sequence: Sequence): void {
  const { state, options } = pbft
  if (state.next !== undefined) return

  const change = agreedChange(pbft)
  if (change !== undefined) applyChange(pbft, change, sequence)

  // A joining learner sends its first request once it has caught up. Until then it must not count toward any quorum. It
  // also has to wait if the change above has just scheduled other voters.
  const { voters, joining } = state.membership
  const ready = joining.filter((id) => (state.lastExecuted[id] ?? 0) > 0)
  if (state.next === undefined && ready.length > 0) replaceVoters(state, [...voters, ...ready], sequence, options)
}

/** Returns a valid change that a quorum of voters consents to, if there is one. */
function agreedChange({ state, options }: Folding): MembershipChange | undefined {
  const { contacts } = state.membership
  // One item for each voter that consents to some change.
  const consents = state.replicas.flatMap((id) => options.consentIn?.(contacts[id] ?? '') ?? [])
  return consents.find((change) => {
    const matching = consents.filter((other) => isSameChange(other, change))
    return matching.length >= quorumOf(state) && changeProblem(state, change) === undefined
  })
}

function isSameChange(a: MembershipChange, b: MembershipChange): boolean {
  const contactOf = (change: MembershipChange): string => ('contact' in change ? (change.contact ?? '') : '')
  return a.type === b.type && a.id === b.id && contactOf(a) === contactOf(b)
}

/**
 * Returns the reason why this change cannot be made now, or undefined if it can. Consent to such a change stays in
 * place, but has no effect until the change becomes possible. The codes are shared with the other protocols and do not
 * always fit, so the message has the exact reason.
 */
export function changeProblem(
  { membership, lastExecuted }: Pick<PbftState, 'membership' | 'lastExecuted'>,
  { id, type }: MembershipChange,
): ChangeRefused | undefined {
  const { voters, learners, joining } = membership
  const members = membersOf(membership)
  switch (type) {
    case 'addVoter':
    case 'addLearner':
      return additionProblem(members, lastExecuted, id)
    case 'promote':
      if (learners.includes(id) && !joining.includes(id)) return undefined
      return { code: 'not-learner', message: `${id} is not a learner waiting to be promoted` }
    case 'remove':
      if (!members.includes(id)) return { code: 'unknown-member', message: `${id} is not a member` }
      if (learners.includes(id) || voters.length > replicasMin) return undefined
      return { code: 'no-voters', message: `PBFT needs at least ${replicasMin} voters: add another one first` }
    case 'demote':
    case 'update':
      return { code: 'not-learner', message: 'with PBFT, members cannot be demoted or updated by others' }
  }
}

/** Why this node cannot be added, or undefined if it can. */
function additionProblem(
  members: readonly NodeId[],
  lastExecuted: PbftState['lastExecuted'],
  id: NodeId,
): ChangeRefused | undefined {
  if (!isNodeId(id) || members.includes(id)) return { code: 'exists', message: `${id} is already a member` }

  // `lastExecuted` keeps an entry for every former member. Such a member must not return, or the consents from its
  // first addition would add it again after each removal.
  if (lastExecuted[id] !== undefined)
    return { code: 'exists', message: `${id} was a member before: to rejoin, it needs a new key` }

  if (members.length < replicasMax) return undefined
  return { code: 'exists', message: `a PBFT cluster can have at most ${replicasMax} members` }
}

/** Applies an agreed change, which `changeProblem` has accepted. */
function applyChange(pbft: Folding, change: MembershipChange, sequence: Sequence): void {
  if (change.type === 'remove') applyRemoval(pbft, change.id, sequence)
  else applyAdditionOrPromotion(pbft, change, sequence)
}

/** A learner is removed at once, but removing a voter takes a new configuration. */
function applyRemoval({ state, options }: Folding, id: NodeId, sequence: Sequence): void {
  const { voters } = state.membership
  if (voters.includes(id)) {
    const remaining = voters.filter((other) => other !== id)
    replaceVoters(state, remaining, sequence, options)
  } else {
    removeMembers(state, [id])
  }
}

/** In both cases the node is a learner for now. If it is meant to vote, it is marked as joining. */
function applyAdditionOrPromotion({ state, options }: Folding, change: MembershipChange, sequence: Sequence): void {
  const { id } = change
  const isNewMember = change.type !== 'promote'
  const willVote = change.type !== 'addLearner'
  const contact = isNewMember && 'contact' in change ? { contact: change.contact } : {}
  state.membership = applyMembershipSteps(state.membership, [{ id, become: 'learner', joining: willVote, ...contact }])

  // A new member has no state, and needs a snapshot to start from.
  if (isNewMember) demandSnapshot(state, sequence, options)
}

/** Forces a snapshot at the next checkpoint, and ensures that the checkpoint is reached even if clients are idle. */
function demandSnapshot(state: PbftState, sequence: Sequence, options: Folding['options']): void {
  // A snapshot is due once `bytesSince` reaches `snapshotBytes`, so pretend that this much has been written.
  state.bytesSince = Math.max(state.bytesSince, options.snapshotBytes)
  // An idle primary orders no-op requests until it reaches the sequence number `filled`.
  state.filled = Math.max(state.filled, checkpointFrom(sequence + 1, options.checkpointInterval))
}

/** Removes members, but remembers them, so that old consents cannot add them again. */
function removeMembers(state: PbftState, ids: readonly NodeId[]): void {
  state.membership = applyMembershipSteps(
    state.membership,
    ids.map((id) => ({ id, become: 'gone' })),
  )
  // An entry in `lastExecuted` marks a former member, even one that never had a request executed.
  for (const id of ids) state.lastExecuted[id] ??= 0
}

/**
 * Schedules the new voters to take over at a later checkpoint. `sequence` is where the change was agreed.
 *
 * The old voters may already have voted on later sequence numbers, and the handover must not come before any of those.
 * A replica votes at most `window` numbers above its stable checkpoint. So the handover is at the first checkpoint from
 * `sequence + window` on.
 */
function replaceVoters(
  state: PbftState,
  voters: readonly NodeId[],
  sequence: Sequence,
  { checkpointInterval, window }: Folding['options'],
): void {
  const { membership } = state
  const at = checkpointFrom(sequence + window, checkpointInterval)
  state.next = { at, voters: voters.toSorted() }
  // Reach that checkpoint even if clients are idle.
  state.filled = at

  // Until then the membership is "joint": it lists the new voters, and the old ones as `outgoing`. `autoLeave` says
  // that this ends without a further change.
  const joint = { ...membership, outgoing: membership.voters, autoLeave: true }
  const leaving = membership.voters.filter((id) => !voters.includes(id))
  state.membership = applyMembershipSteps(joint, [
    ...voters.map((id) => ({ id, become: 'voter' }) as const),
    ...leaving.map((id) => ({ id, become: 'gone' }) as const),
  ])
}

/**
 * Starts the next configuration if it is due: this replica has executed the current one's last request, and a stable
 * checkpoint proves that a quorum has too. The old voters can then decide nothing more, and serve no reads.
 */
export function enterNextConfiguration(pbft: Folding): void {
  const { state, env } = pbft
  const { next, membership, stable } = state
  if (next === undefined || !hasConfigurationEnded(state) || stable.sequence < next.at) return

  // The new configuration begins at the checkpoint `next.at`. This replica has reached that state itself, so it needs
  // no signatures (`votes`) as proof. If a quorum has signed the same checkpoint, the two digests must agree.
  const since = { sequence: next.at, digest: stateDigest(env, next.at, state), votes: [] }
  const isDigestConsistent = stable.sequence !== next.at || stable.digest === since.digest
  assert(isDigestConsistent, 'the state digest must match the checkpoint that starts the configuration')

  const leaving = membership.outgoing.filter((id) => !next.voters.includes(id))
  state.membership = { ...membership, outgoing: [], autoLeave: false }
  removeMembers(state, leaving)
  state.next = undefined
  state.configuration++
  state.since = since
  beginOrdering(state)

  // Keep the stable checkpoint as a "seal", with which we can prove the change to replicas that missed it.
  if (stable.sequence === since.sequence) state.seals = [...state.seals, stable]

  // A replica that loses its data from now on will refuse snapshots of earlier configurations, which name voters that
  // it no longer trusts. Take a new snapshot, so that there is one that it accepts.
  demandSnapshot(state, since.sequence, pbft.options)
  // Another change may have been waiting for this one to finish.
  considerChange(pbft, since.sequence)
}

/** Whether this configuration's last sequence number has been executed. */
export function hasConfigurationEnded(state: PbftState): boolean {
  return state.next !== undefined && decidedOf(state) >= state.next.at
}

/** Resets the ordering state for a new configuration. Votes from earlier configurations no longer matter. */
export function beginOrdering(state: PbftState): void {
  const { membership } = state
  // While a change is only scheduled, the outgoing voters are still the ones that vote.
  state.replicas = isJoint(membership) ? membership.outgoing : membership.voters
  state.view = firstViewOf(state.configuration)
  state.changing = undefined
  state.newView = undefined
  state.stable = state.since
  state.checkpoint = undefined
  state.slots = {}
}
