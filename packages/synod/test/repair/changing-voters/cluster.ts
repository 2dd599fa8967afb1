import {
  present,
  simpleMembership,
  type Index,
  type Membership,
  type NodeId,
  type Term,
} from '../../../src/core/index.ts'
import type { PlacedMembership } from '../../../src/protocols/multi-paxos/messages.ts'

// The state of the model in specification.ts.

/** A membership takes effect in the slot after its own. */
export const alpha = 1

/** A membership in short: "ab+pq" has the voters a and b, and the learners p and q. */
export type Roles = string

export interface Value {
  /** The round in which the value was first proposed. */
  readonly term: Term
  readonly roles: Roles | undefined
}

export interface Repair {
  /** A leader's round, and its last slot when it was asked. */
  readonly report: { readonly round: Term; readonly lastIndex: Index } | undefined
  readonly demandedRound: Term | undefined
}

export interface Member {
  readonly promised: Term
  readonly decided: Index
  /** The values that it has accepted in later slots, which need not be consecutive. */
  readonly accepted: Readonly<Record<Index, Value>>
  readonly repair: Repair | undefined
  readonly wasDamaged: boolean
}

export interface Cluster {
  readonly members: Readonly<Record<NodeId, Member>>
  /** The chosen values, from slot 1 on. The first one has the initial membership. */
  readonly log: readonly Value[]
  /** The round of the latest election, and its winner if that is still running. */
  readonly round: Term
  readonly leader: NodeId | undefined
  /** The leader's proposal for the next slot. It counts an acceptor even if that has since lost its records. */
  readonly proposal: { readonly value: Value; readonly acceptors: readonly NodeId[] } | undefined
  /** The elections after the first one, each with the first slot of its winner. */
  readonly elections: readonly { readonly round: Term; readonly slot: Index }[]
  readonly commands: number
}

export function membershipOf(roles: Roles): Membership {
  const [voters = '', learners = ''] = roles.split('+')
  return { ...simpleMembership(voters.split('')), learners: learners.split('') }
}

export function idsIn(roles: Roles): NodeId[] {
  return roles.replace('+', '').split('')
}

export function memberOf({ members }: Cluster, id: NodeId): Member {
  return present(members[id], 'the member is in the model')
}

/** Returns the cluster after the same update of each of these members. */
export function withMembers(cluster: Cluster, ids: readonly NodeId[], update: (member: Member) => Member): Cluster {
  const members = { ...cluster.members }
  for (const id of ids) members[id] = update(memberOf(cluster, id))
  return { ...cluster, members }
}

/** Returns a member after it has learned the chosen values up to this slot. */
export function havingDecided(member: Member, slot: Index): Member {
  const later = Object.entries(member.accepted).filter(([accepted]) => Number(accepted) > slot)
  return { ...member, decided: Math.max(member.decided, slot), accepted: Object.fromEntries(later) }
}

export function termAt({ log }: Cluster, slot: Index): Term {
  return log[slot - 1]?.term ?? 0
}

/** The memberships that are chosen up to this slot, oldest first. */
export function chosenMemberships({ log }: Cluster, through: Index = log.length): PlacedMembership[] {
  return log
    .slice(0, through)
    .flatMap(({ roles }, i) => (roles === undefined ? [] : [{ index: i + 1, membership: membershipOf(roles) }]))
}

/** The membership that is in force in a slot after the first. */
export function rolesAt({ log }: Cluster, slot: Index): Roles {
  const newest = log.findLast(({ roles }, i) => roles !== undefined && i + 1 + alpha <= slot)
  return present(newest?.roles, 'slot 1 has a membership')
}

export function votersAt(cluster: Cluster, slot: Index): NodeId[] {
  const [voters = ''] = rolesAt(cluster, slot).split('+')
  return voters.split('')
}
