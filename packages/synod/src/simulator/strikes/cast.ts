import { majority, type NodeId, type RandomState } from '../../core/index.ts'
import { pick, shuffled } from '../plan/draws.ts'
import type { AimedLinks, Role } from '../plan/strikes.ts'
import type { StrikeTarget } from './strike-target.ts'

/**
 * Determines which member plays each role in one strike, like the cast of a play.
 *
 * A strike is a script of faults, such as "when a leader is elected, crash the leader". The script is written before
 * the run, so it names members by role. The cluster events for which it waits, such as an election, are _moments_.
 */
export class Cast {
  /** The member at which the latest moment that the strike waited for has happened. The strike's runner sets it. */
  actor: NodeId | undefined
  /** The system under test, which knows the roles that change during a run. */
  private readonly system: Pick<StrikeTarget, 'roles'>
  /** The member whose disk the strike may damage. */
  private readonly frail: NodeId | undefined
  /** The leader at the time when the strike began. */
  private readonly firstLeader: NodeId | undefined
  /** A random voter other than `firstLeader` and `frail`. It stays the same throughout the strike. */
  private readonly follower: NodeId | undefined
  private readonly stream: RandomState

  constructor(system: Pick<StrikeTarget, 'roles'>, frail: NodeId | undefined, stream: RandomState) {
    this.system = system
    this.frail = frail
    this.stream = stream

    const { leader, voters } = system.roles()
    const followers = voters.filter((id) => id !== leader && id !== frail)
    this.firstLeader = leader
    this.follower = followers.length === 0 ? undefined : pick(stream, followers)
  }

  /** Returns the member that has this role now, or undefined if none has. */
  memberOf(role: Role): NodeId | undefined {
    switch (role) {
      // These roles belong to the strike, and are stored in the fields of the same names.
      case 'actor':
      case 'firstLeader':
      case 'follower':
      case 'frail':
        return this[role]
      // These roles follow the current state of the cluster.
      case 'leader':
      case 'candidate':
        return this.system.roles()[role]
      // If the cluster has no learner, or no voter that is being removed, the follower stands in.
      case 'learner':
        return this.system.roles().learners[0] ?? this.follower
      case 'leaving':
        return this.system.roles().leaving[0] ?? this.follower
    }
  }

  /**
   * Returns the links between a group of members and the other nodes, each as `[sender, receiver]`.
   *
   * - `group` lists the roles of the group's members, and `fill` adds further voters.
   * - `direction` is `out` for the links from the group, `in` for the links to it, or `both`.
   * - `only` limits the other nodes to the one with that role, and `except` leaves out the one with that role.
   */
  linksOf({ group, fill, direction, only, except }: AimedLinks, nodes: readonly NodeId[]): [NodeId, NodeId][] {
    const named = nodes.filter((id) => group.some((role) => this.memberOf(role) === id))
    const members = fill === undefined ? named : this.filled(named, fill)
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

  /** Adds random voters to a group. A majority also gets the learners, so that they can be promoted. */
  private filled(group: readonly NodeId[], fill: 'minority' | 'majority'): NodeId[] {
    const { voters, learners } = this.system.roles()
    const quorum = majority(voters.length)
    const wantedVoters = fill === 'majority' ? quorum : quorum - 1

    const outsiders = voters.filter((id) => !group.includes(id))
    const missingCount = Math.max(0, wantedVoters - (voters.length - outsiders.length))
    const added = shuffled(this.stream, outsiders).slice(0, missingCount)
    return [...new Set([...group, ...added, ...(fill === 'majority' ? learners : [])])]
  }
}
