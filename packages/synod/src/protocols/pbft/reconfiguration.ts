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

// Not in the paper: membership changes. Each member publishes the change that it consents to in its metadata. A change
// is made once a quorum consents to it, so f faulty replicas cannot add or remove anyone. Everything here depends only
// on executed requests, so it happens at the same sequence number on all replicas.
//
// The voters change in two steps. `replaceVoters` schedules the change for a later checkpoint, and
// `enterNextConfiguration` completes it once that checkpoint is stable. A member's metadata is called its "contact".

/** Called after a request is executed. Only one change to the voters can be in progress at a time. */
export function considerChange(pbft: Folding, sequence: Sequence): void {
  const { state, options } = pbft
  if (state.next !== undefined) return

  const change = agreedChange(pbft)
  if (change !== undefined) applyChange(pbft, change, sequence)

  // A learner sends its first request once it has caught up. Until then it must not count toward any quorum.
  const { voters, joining } = state.membership
  const ready = joining.filter((id) => (state.lastExecuted[id] ?? 0) > 0)
  if (state.next === undefined && ready.length > 0) replaceVoters(state, [...voters, ...ready], sequence, options)
}

/** Returns a valid change that a quorum of voters consents to, if there is one. */
function agreedChange({ state, options }: Folding): MembershipChange | undefined {
  const { contacts } = state.membership
  const consents = state.replicas.flatMap((id) => options.consentIn?.(contacts[id] ?? '') ?? [])
  return consents.find((change) => {
    const same = consents.filter((other) => isSameChange(other, change))
    return same.length >= quorumOf(state) && changeProblem(state, change) === undefined
  })
}

function isSameChange(a: MembershipChange, b: MembershipChange): boolean {
  const contactOf = (change: MembershipChange): string => ('contact' in change ? (change.contact ?? '') : '')
  return a.type === b.type && a.id === b.id && contactOf(a) === contactOf(b)
}

/**
 * Returns the reason why this change cannot be made now, or undefined if it can. Consent to such a change stays in
 * place, but has no effect until the change becomes possible.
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
      if (!isNodeId(id) || members.includes(id)) return { code: 'exists', message: `${id} is already a member` }
      // `lastExecuted` keeps an entry for every former member (`removeMembers`). Such a member must not return, or the
      // consents from its first addition would add it again after each removal.
      if (lastExecuted[id] !== undefined)
        return { code: 'exists', message: `${id} was a member before: to rejoin, it needs a new key` }
      if (members.length < replicasMax) return undefined
      return { code: 'exists', message: `a PBFT cluster can have at most ${replicasMax} members` }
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

/** Applies an agreed change. A new or promoted voter remains a learner until it has caught up. */
function applyChange({ state, options }: Folding, change: MembershipChange, sequence: Sequence): void {
  const { id } = change
  const { membership } = state

  if (change.type === 'remove' && membership.voters.includes(id)) {
    const others = membership.voters.filter((other) => other !== id)
    replaceVoters(state, others, sequence, options)
    return
  }
  if (change.type === 'remove') {
    removeMembers(state, [id])
    return
  }

  const joining = change.type !== 'addLearner'
  const contact = change.type === 'promote' || !('contact' in change) ? {} : { contact: change.contact }
  state.membership = applyMembershipSteps(membership, [{ id, become: 'learner', joining, ...contact }])

  // A new member starts from this snapshot.
  if (change.type !== 'promote') demandSnapshot(state, sequence, options)
}

/** Forces a snapshot at the next checkpoint, and ensures that the checkpoint is reached even if clients are idle. */
function demandSnapshot(state: PbftState, sequence: Sequence, options: Folding['options']): void {
  // A snapshot is due once `bytesSince` reaches `snapshotBytes`, so pretend that this much has been written.
  state.bytesSince = Math.max(state.bytesSince, options.snapshotBytes)
  // The primary orders null requests up to `filled`.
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
 * Schedules the new voters to take over at a checkpoint at least one window ahead. Any replica that votes beyond that
 * checkpoint has therefore executed the change, and knows the new voters.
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
  state.filled = at

  // Until then the membership lists both sets of voters, so that the agreed change is visible.
  const joint = { ...membership, outgoing: membership.voters, autoLeave: true }
  const leaving = membership.voters.filter((id) => !voters.includes(id))
  state.membership = applyMembershipSteps(joint, [
    ...voters.map((id) => ({ id, become: 'voter' }) as const),
    ...leaving.map((id) => ({ id, become: 'gone' }) as const),
  ])
}

/**
 * Starts the next configuration once a quorum of the current one has proved that it executed the last sequence number.
 * The old configuration can then decide nothing more, and serves no reads.
 */
export function enterNextConfiguration(pbft: Folding): void {
  const { state, env } = pbft
  const { next, membership, stable } = state
  if (next === undefined || !isLastExecuted(state) || stable.sequence < next.at) return

  // The checkpoint at which the new configuration begins.
  const since = { sequence: next.at, digest: stateDigest(env, next.at, state), votes: [] }
  const isSame = stable.sequence !== next.at || stable.digest === since.digest
  assert(isSame, 'the state digest must match the checkpoint that starts the configuration')

  const leaving = membership.outgoing.filter((id) => !next.voters.includes(id))
  state.membership = { ...membership, outgoing: [], autoLeave: false }
  removeMembers(state, leaving)
  state.next = undefined
  state.configuration++
  state.since = since
  beginOrdering(state)

  // Keep the proof for replicas that missed the change.
  if (stable.sequence === since.sequence) state.seals = [...state.seals, stable]

  // A replica under repair refuses snapshots from earlier configurations, so take a new one.
  demandSnapshot(state, since.sequence, pbft.options)
  considerChange(pbft, since.sequence)
}

/** Whether this configuration's last sequence number has been executed. */
export function isLastExecuted(state: PbftState): boolean {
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
