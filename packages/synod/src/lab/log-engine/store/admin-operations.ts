import { membersOf, type Membership, type MembershipChange, type NodeId } from '../../../core/index.ts'

// The admin operations of simulated Raft and Multi-Paxos runs: membership changes and leadership transfers. They are
// drawn at random before the run (draw-admin-operations.ts), and become part of its plan. During the run, `changesOf`
// turns each into the membership changes that are valid at that time.

/**
 * An admin operation. When it is drawn, nobody knows which earlier operations will have succeeded. So most kinds do not
 * name one node, but list candidates in `of`. The operation applies to the first candidate for which it makes sense.
 */
export type EngineAdminOperation =
  | { readonly type: 'addVoter' | 'addLearner'; readonly id: NodeId }
  /** Promotes a learner. */
  | { readonly type: 'promote'; readonly of: readonly NodeId[] }
  /** Makes a voter a learner. */
  | { readonly type: 'demote'; readonly of: readonly NodeId[] }
  /** Removes any member, the leader, or a member that is down. */
  | { readonly type: 'remove' | 'removeLeader' | 'removeDown'; readonly of: readonly NodeId[] }
  /**
   * Several changes at once: removes `count` of the voters in `of` (or demotes them, if `demoted` is true), promotes
   * the learners in `promoted`, and adds the nodes in `added` as voters.
   */
  | {
      readonly type: 'replace'
      readonly of: readonly NodeId[]
      readonly count: number
      readonly demoted: boolean
      readonly promoted: readonly NodeId[]
      readonly added: readonly NodeId[]
    }
  /** Updates a member's metadata, which is called its `contact`. */
  | { readonly type: 'update'; readonly of: readonly NodeId[]; readonly contact: string }
  /** Transfers leadership to another voter. With an empty list, it goes to the most up-to-date one. */
  | { readonly type: 'transfer'; readonly of: readonly NodeId[] }

/** A cluster of this size skips `addVoter` and `addLearner` operations. */
const membersMax = 8

/** The metadata of an added member: only a format version, and no addresses. */
const newMemberContact = '{"v":1}'

/** The cluster when an operation arrives: the receiving member's view of it, and which nodes are down. */
export interface ClusterView {
  readonly membership: Membership
  readonly leader: NodeId | undefined
  readonly isDown: (id: NodeId) => boolean
}

/** Returns the membership changes for an operation, or an empty list if no candidate is valid. */
export function changesOf(
  adminOperation: Exclude<EngineAdminOperation, { type: 'transfer' }>,
  { membership, leader, isDown }: ClusterView,
): readonly MembershipChange[] {
  const { voters, learners } = membership
  const members = membersOf(membership)
  // Returns a list with the first valid ID, or an empty list.
  const firstOf = (ids: readonly NodeId[], isValid: (id: NodeId) => boolean): NodeId[] =>
    ids.filter(isValid).slice(0, 1)
  const remove = (id: NodeId): MembershipChange => ({ type: 'remove', id })

  switch (adminOperation.type) {
    case 'addVoter':
    case 'addLearner':
      if (members.length >= membersMax) return []
      return [{ type: adminOperation.type, id: adminOperation.id, contact: newMemberContact }]
    case 'promote':
      return firstOf(adminOperation.of, (id) => learners.includes(id)).map((id) => ({ type: 'promote', id }))
    case 'demote':
      return firstOf(adminOperation.of, (id) => voters.includes(id)).map((id) => ({ type: 'demote', id }))
    case 'remove':
      return firstOf(adminOperation.of, (id) => members.includes(id)).map(remove)
    case 'removeLeader':
      return adminOperation.of.filter((id) => id === leader).map(remove)
    case 'removeDown':
      return firstOf(adminOperation.of, (id) => members.includes(id) && isDown(id)).map(remove)
    case 'replace': {
      // At least one of the voters stays.
      const leavingCount = Math.min(adminOperation.count, voters.length - 1)
      const leaving = adminOperation.of.filter((id) => voters.includes(id)).slice(0, leavingCount)
      const promoted = adminOperation.promoted.filter((id) => learners.includes(id))
      return [
        ...leaving.map((id): MembershipChange => ({ type: adminOperation.demoted ? 'demote' : 'remove', id })),
        ...promoted.map((id): MembershipChange => ({ type: 'promote', id })),
        ...adminOperation.added.map((id): MembershipChange => ({ type: 'addVoter', id, contact: newMemberContact })),
      ]
    }
    case 'update':
      return firstOf(adminOperation.of, (id) => members.includes(id)).map((id) => ({
        type: 'update',
        id,
        contact: adminOperation.contact,
      }))
  }
}

export function describeOperation(adminOperation: EngineAdminOperation): string {
  const of = 'of' in adminOperation ? adminOperation.of.join(', ') : ''
  switch (adminOperation.type) {
    case 'addVoter':
      return `add ${adminOperation.id} as a voter`
    case 'addLearner':
      return `add ${adminOperation.id} as a learner`
    case 'promote':
      return `promote a learner, the first of ${of}`
    case 'demote':
      return `demote a voter, the first of ${of}`
    case 'remove':
      return adminOperation.of.length === 1 ? `remove ${of}` : `remove a member, the first of ${of}`
    case 'removeLeader':
      return `remove the leader, if it is one of ${of}`
    case 'removeDown':
      return `remove a member that is down, the first of ${of}`
    case 'replace': {
      const promoted =
        adminOperation.promoted.length === 0 ? '' : `; promote all learners of ${adminOperation.promoted.join(', ')}`
      const added = adminOperation.added.length === 0 ? '' : `; add ${adminOperation.added.join(', ')} as voters`
      const leaving = adminOperation.count === 1 ? 'a voter' : `${adminOperation.count} voters`
      const how = adminOperation.demoted ? `demote ${leaving}` : `remove ${leaving}`
      return `in one change: ${how}, the first of ${of}${promoted}${added}`
    }
    case 'update':
      return `set a member's metadata to ${adminOperation.contact}, the first of ${of}`
    case 'transfer':
      return adminOperation.of.length === 0
        ? 'transfer leadership'
        : `transfer leadership to another voter, the first of ${of}`
    default:
      throw new TypeError(`unknown admin operation: ${JSON.stringify(adminOperation satisfies never)}`)
  }
}
