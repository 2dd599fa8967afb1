import type { NodeId, RandomState } from '../../core/index.ts'
import { pick } from '../plan/draws.ts'
import type { AimedLinks, Role } from '../plan/strikes.ts'
import type { StrikeTarget } from './strike-target.ts'

/**
 * Determines which member has each role in one strike. A strike is a scripted sequence of faults that names members by
 * role, such as `leader`, and waits for moments, such as an election. `roles` in ../plan/strikes.ts defines the roles.
 */
export class Cast {
  /** The member at which the strike's latest moment happened. */
  actor: NodeId | undefined
  private readonly target: Pick<StrikeTarget, 'roles'>
  /** The member whose disk the strike may damage. */
  private readonly frail: NodeId | undefined
  private readonly firstLeader: NodeId | undefined
  private readonly follower: NodeId | undefined

  constructor(target: Pick<StrikeTarget, 'roles'>, frail: NodeId | undefined, stream: RandomState) {
    this.target = target
    this.frail = frail

    const { leader, voters } = target.roles()
    const followers = voters.filter((id) => id !== leader && id !== frail)
    this.firstLeader = leader
    this.follower = followers.length === 0 ? undefined : pick(stream, followers)
  }

  /** Returns the member that has this role now, or undefined if none has. */
  memberOf(role: Role): NodeId | undefined {
    switch (role) {
      case 'actor':
      case 'firstLeader':
      case 'follower':
      case 'frail':
        return this[role]
      case 'leader':
      case 'candidate':
        return this.target.roles()[role]
      case 'learner':
        return this.target.roles().learners[0] ?? this.follower
      case 'leaving':
        return this.target.roles().leaving[0] ?? this.follower
    }
  }

  /**
   * Returns the links between the members of `group` and the other nodes, each as its sender and receiver. The
   * direction `out` selects only the links from the group, and `in` only those to it.
   */
  linksOf({ group, direction, only, except }: AimedLinks, nodes: readonly NodeId[]): [NodeId, NodeId][] {
    const members = nodes.filter((id) => group.some((role) => this.memberOf(role) === id))
    const others = nodes
      .filter((id) => !members.includes(id))
      .filter((id) => only === undefined || id === this.memberOf(only))
      .filter((id) => except === undefined || id !== this.memberOf(except))

    const links: [NodeId, NodeId][] = []
    for (const member of members) {
      for (const other of others) {
        if (direction !== 'in') links.push([member, other])
        if (direction !== 'out') links.push([other, member])
      }
    }
    return links
  }
}
