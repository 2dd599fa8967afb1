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

// Not in the paper: changes of the members. Each member publishes in its contact to which change it consents. A change
// is made once a quorum consents to the same one, so neither a liar nor f of them can add or remove anybody. All of this
// follows from the executed requests, so it happens at the same sequence numbers everywhere.

/** Called after a request of this member was executed. One change of the voters is under way at a time. */
export function considerChange(pbft: Folding, sequence: Sequence): void {
  const { state, options } = pbft
  if (state.next !== undefined) return
  const change = agreedChange(pbft)
  if (change !== undefined) make(pbft, change, sequence)
  // A learner makes its first request when it has caught up. Until then it must not count in any quorum.
  const { voters, joining } = state.membership
  const ready = joining.filter((id) => (state.lastExecuted[id] ?? 0) > 0)
  if (state.next === undefined && ready.length > 0) replaceVoters(state, [...voters, ...ready], sequence, options)
}

/** The change to which a quorum of the voters consents, if it can be made. */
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

/** Why the members cannot make this change now; undefined: they can. A consent stays, and has no effect meanwhile. */
export function changeProblem(
  { membership, lastExecuted }: Pick<PbftState, 'membership' | 'lastExecuted'>,
  { id, type }: MembershipChange,
): ChangeRefused | undefined {
  const { voters, learners, joining } = membership
  const members = membersOf(membership)
  switch (type) {
    case 'addVoter':
    case 'addLearner':
      if (!isNodeId(id) || members.includes(id)) return { code: 'exists', message: `${id} is a member already` }
      // Otherwise the consents of then would add it again.
      if (lastExecuted[id] !== undefined)
        return { code: 'exists', message: `${id} was a member before: a member that returns needs a new key` }
      if (members.length < replicasMax) return undefined
      return { code: 'exists', message: `a cluster that runs PBFT has at most ${replicasMax} members` }
    case 'promote':
      if (learners.includes(id) && !joining.includes(id)) return undefined
      return { code: 'not-learner', message: `${id} is no learner that waits to be promoted` }
    case 'remove':
      if (!members.includes(id)) return { code: 'unknown-member', message: `${id} is no member` }
      if (learners.includes(id) || voters.length > replicasMin) return undefined
      return { code: 'no-voters', message: `PBFT needs ${replicasMin} members: add another one first` }
    case 'demote':
    case 'update':
      return { code: 'not-learner', message: 'with PBFT, only a member itself changes what it publishes' }
  }
}

function make({ state, options }: Folding, change: MembershipChange, sequence: Sequence): void {
  const { id } = change
  const { membership } = state
  if (change.type === 'remove' && membership.voters.includes(id)) {
    const others = membership.voters.filter((other) => other !== id)
    return replaceVoters(state, others, sequence, options)
  }
  if (change.type === 'remove') return leave(state, [id])
  const joining = change.type !== 'addLearner'
  const contact = change.type === 'promote' || !('contact' in change) ? {} : { contact: change.contact }
  state.membership = applyMembershipSteps(membership, [{ id, become: 'learner', joining, ...contact }])
  if (change.type === 'promote') return
  // The newcomer begins with it.
  demandSnapshot(state, sequence, options)
}

/** The next checkpoint has a snapshot, and comes even if clients are silent. */
function demandSnapshot(state: PbftState, sequence: Sequence, options: Folding['options']): void {
  state.bytesSince = Math.max(state.bytesSince, options.snapshotBytes)
  state.filled = Math.max(state.filled, checkpointFrom(sequence + 1, options.checkpointInterval))
}

/** Removed members are remembered: old consents must not add them again. */
function leave(state: PbftState, ids: readonly NodeId[]): void {
  state.membership = applyMembershipSteps(
    state.membership,
    ids.map((id) => ({ id, become: 'gone' })),
  )
  for (const id of ids) state.lastExecuted[id] ??= 0
}

/**
 * The new voters are in force after a checkpoint that is at least a window away. Every replica that votes for a number
 * beyond it has executed the change, so it knows the others that vote.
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
  // Both are named until then, so everybody sees that the change is agreed on.
  const joint = { ...membership, outgoing: membership.voters, autoLeave: true }
  const leaving = membership.voters.filter((id) => !voters.includes(id))
  state.membership = applyMembershipSteps(joint, [
    ...voters.map((id) => ({ id, become: 'voter' }) as const),
    ...leaving.map((id) => ({ id, become: 'gone' }) as const),
  ])
}

/**
 * The next configuration begins once a quorum of this one has proved that it has executed the last number. From then on
 * this one can decide nothing, and answers no reads.
 */
export function enterNextConfiguration(pbft: Folding): void {
  const { state, env } = pbft
  const { next, membership, stable } = state
  if (next === undefined || !isLastExecuted(state) || stable.sequence < next.at) return
  const since = { sequence: next.at, digest: stateDigest(env, next.at, state), votes: [] }
  const isSame = stable.sequence !== next.at || stable.digest === since.digest
  assert(isSame, 'a replica comes to the state with which a configuration begins')
  const leaving = membership.outgoing.filter((id) => !next.voters.includes(id))
  state.membership = { ...membership, outgoing: [], autoLeave: false }
  leave(state, leaving)
  state.next = undefined
  state.configuration++
  state.since = since
  beginOrdering(state)
  if (stable.sequence === since.sequence) state.seals = [...state.seals, stable]
  // A replica that is being repaired takes no snapshot of an earlier configuration.
  demandSnapshot(state, since.sequence, pbft.options)
  considerChange(pbft, since.sequence)
}

/** Whether the last number of this configuration is executed. */
export function isLastExecuted(state: PbftState): boolean {
  return state.next !== undefined && decidedOf(state) >= state.next.at
}

/** Nothing that was voted for in another configuration matters any more. */
export function beginOrdering(state: PbftState): void {
  const { membership } = state
  state.replicas = isJoint(membership) ? membership.outgoing : membership.voters
  state.view = firstViewOf(state.configuration)
  state.changing = undefined
  state.newView = undefined
  state.stable = state.since
  state.checkpoint = undefined
  state.slots = {}
}
