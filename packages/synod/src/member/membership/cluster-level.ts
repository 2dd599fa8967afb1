/**
 * During a rolling upgrade, members of different releases run side by side, and none may use a format or a rule that
 * another does not know. So the replicated state has one integer, the cluster level, which says which formats and rules
 * are in force. Only an entry in the log raises it.
 *
 * This module decides when that is allowed. Each member publishes the highest level that its release supports, in its
 * metadata in the membership, and the level may be raised once all support it. What each level means is defined
 * elsewhere, separately for the server and for `replicate()`.
 *
 * @module
 */
import { membersOf, type Membership, type NodeId } from '../../core/index.ts'
import { readContact } from './contact.ts'

/** A member publishes its level as one of the features in its metadata, such as `level:3`. */
const featurePattern = /^level:(\d{1,9})$/

/** Tells which levels the members of a cluster support. */
export class LevelSupport {
  /** The highest level that this release supports. */
  readonly newest: number
  /** The level of each member that has started, by membership. Requests ask for it often, and parsing is slow. */
  private readonly cache = new WeakMap<Membership, ReadonlyMap<NodeId, number>>()

  constructor(newest: number) {
    this.newest = newest
  }

  /** The feature that this member publishes in its metadata. */
  get feature(): string {
    return `level:${this.newest}`
  }

  /** The highest level that a member supports, or undefined if it has never started. */
  of(membership: Membership, member: NodeId): number | undefined {
    return this.levelsIn(membership).get(member)
  }

  /** The members that are known to lack a level, including those that do not vote. */
  membersBelow(membership: Membership, level: number): NodeId[] {
    return membersOf(membership).filter((member) => {
      const supported = this.of(membership, member)
      return supported !== undefined && supported < level
    })
  }

  /**
   * Whether the cluster may be raised to `level`. No member may be known to lack the level, and a majority of the
   * voters must be known to support it. Nothing is known about a member that has never started. It does not prevent the
   * raise, or else a new cluster would have to wait for its last member.
   *
   * This rule must never change. Under PBFT, every member uses it to decide whether a raise in the log takes effect, so
   * releases with different rules would end up in different states.
   */
  mayRaise(membership: Membership, level: number): boolean {
    if (this.membersBelow(membership, level).length > 0) return false

    // By now, every member that has started is known to support the level.
    const started = membership.voters.filter((voter) => this.of(membership, voter) !== undefined)
    return 2 * started.length > membership.voters.length
  }

  private levelsIn(membership: Membership): ReadonlyMap<NodeId, number> {
    const cached = this.cache.get(membership)
    if (cached !== undefined) return cached

    const levels = new Map<NodeId, number>()
    for (const member of membersOf(membership)) {
      const { disk, features } = readContact(membership.contacts[member])
      // A member publishes its disk ID and its features when it first starts.
      const hasStarted = disk !== undefined || features.length > 0
      if (hasStarted) levels.set(member, levelAmong(features))
    }

    this.cache.set(membership, levels)
    return levels
  }
}

/**
 * A member that has published no level counts as supporting none. In an old log, it may be a build from before 0.2.0.
 * Those support no level about which `mayRaise` is asked.
 */
function levelAmong(features: readonly string[]): number {
  for (const feature of features) {
    const match = featurePattern.exec(feature)
    if (match !== null) return Number(match[1])
  }
  return 0
}
