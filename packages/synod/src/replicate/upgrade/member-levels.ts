import { membersOf, type NodeId } from '../../core/index.ts'
import { newestLevel } from '../../machine/index.ts'
import type { LocalMember } from '../base/local-member.ts'
import { isHolding, supportedLevelOf } from './level-support.ts'

type ObservingMember = Pick<LocalMember, 'self' | 'status'>

/**
 * What this member knows about the cluster levels that the members support.
 *
 * Each member publishes its highest level in the membership. A change of the membership may be in flight, so both the
 * newest and the committed one are consulted, and the more cautious answer counts.
 */
export class MemberLevels {
  private readonly member: ObservingMember

  constructor(member: ObservingMember) {
    this.member = member
  }

  /** The highest level that all members support. Members that have never started do not count. */
  get commonLevel(): number {
    return Math.min(newestLevel, ...this.members.map((id) => this.levelOf(id)))
  }

  /** The members that are known to run an earlier release. */
  get outdated(): NodeId[] {
    return this.members.filter((id) => this.levelOf(id) < newestLevel)
  }

  /** The members whose option `holdUpgrade` is set, with which they refuse their consent to a higher level. */
  get holders(): NodeId[] {
    const { membership, committedMembership } = this.member.status
    return this.members.filter((id) => isHolding(membership, id) || isHolding(committedMembership, id))
  }

  /** Whether the committed membership lacks some member's level, as it does until that member has first started. */
  get hasUnknown(): boolean {
    const { committedMembership } = this.member.status
    return this.members.some((id) => supportedLevelOf(committedMembership, id) === undefined)
  }

  private get members(): NodeId[] {
    const { membership, committedMembership } = this.member.status
    return [...new Set([...membersOf(membership), ...membersOf(committedMembership)])]
  }

  /** The highest level that a member supports. One that has never started is assumed to support `newestLevel`. */
  private levelOf(id: NodeId): number {
    const { member } = this
    if (id === member.self) return newestLevel

    const { membership, committedMembership } = member.status
    const levels = [membership, committedMembership].flatMap((known) => supportedLevelOf(known, id) ?? [])
    return levels.length === 0 ? newestLevel : Math.min(...levels)
  }
}
