/**
 * The cluster level is one integer in the replicated state. It says which formats and rules are in force, and only an
 * entry in the log raises it. The server and `replicate()` each have a table of levels. This module is what they share:
 * each member publishes the highest level that its release supports, and the level may be raised once all support it.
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
  private readonly levelOfEarlierRelease: (features: readonly string[]) => number
  /** A cache. Requests ask for these levels, so the metadata of a membership is parsed only once. */
  private readonly known = new WeakMap<Membership, ReadonlyMap<NodeId, number>>()

  /** Releases before 0.2.0 publish no level, so `levelOfEarlierRelease` derives it from their other features. */
  constructor(newest: number, levelOfEarlierRelease: (features: readonly string[]) => number) {
    this.newest = newest
    this.levelOfEarlierRelease = levelOfEarlierRelease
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
   * Whether no member lacks a level, and most voters are known to support it. A member that has never started does not
   * prevent a raise, so that a new cluster needs only a majority.
   *
   * Under PBFT this decides which entries are applied, so the rule must never change.
   */
  mayRaise(membership: Membership, level: number): boolean {
    if (this.membersBelow(membership, level).length > 0) return false

    const started = membership.voters.filter((voter) => this.of(membership, voter) !== undefined)
    return 2 * started.length > membership.voters.length
  }

  private levelsIn(membership: Membership): ReadonlyMap<NodeId, number> {
    const known = this.known.get(membership)
    if (known !== undefined) return known

    const levels = new Map<NodeId, number>()
    for (const member of membersOf(membership)) {
      const { disk, features } = readContact(membership.contacts[member])
      // A member publishes its disk ID and its features when it first starts.
      const hasStarted = disk !== undefined || features.length > 0
      if (hasStarted) levels.set(member, this.levelAmong(features))
    }

    this.known.set(membership, levels)
    return levels
  }

  private levelAmong(features: readonly string[]): number {
    for (const feature of features) {
      const match = featurePattern.exec(feature)
      if (match !== null) return Number(match[1])
    }
    return this.levelOfEarlierRelease(features)
  }
}
