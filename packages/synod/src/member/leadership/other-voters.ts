import type { Membership, Milliseconds, NodeId } from '../../core/index.ts'
import { expectedSyncTime } from '../base/sync-times.ts'
import { conditions } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'options' | 'status' | 'sequences' | 'syncTimes'>

/**
 * Finds out whether the other voters could commit entries without this member. A member asks that before it gives up or
 * declines leadership, because otherwise it would leave the cluster without any leader.
 *
 * If the member's reason is a slow disk, the others' disks may be just as slow. The member then calls `testDisks`
 * first. The test consists of a _survey_: a health query for which each voter must sync its disk before it responds.
 */
export class OtherVoters {
  private readonly core: Core
  private readonly health: Health
  /** The ID of the current survey. The first call of `testDisks` sets it, and `endTest` clears it. */
  private survey: number | undefined

  constructor(core: Core, health: Health) {
    this.core = core
    this.health = health
  }

  /**
   * Sends the survey to the voters that have not answered it yet. It skips a voter whose syncs are already known to
   * take `limit` or longer, because the extra sync would only delay that voter's next entries.
   */
  testDisks(limit: Milliseconds): void {
    this.survey ??= this.core.sequences.take()
    const { survey } = this

    for (const id of this.otherVoterIds)
      if (this.isFasterThan(id, limit) && this.health.awaits(id, survey)) this.health.ask(id, survey)
  }

  endTest(): void {
    this.survey = undefined
  }

  /**
   * Whether the other voters that are able to work form a quorum. If a `limit` is given, a voter counts only if it has
   * answered the survey of `testDisks`, and its syncs take less than the limit.
   */
  areQuorum(limit?: Milliseconds): boolean {
    const { health } = this
    const { membership, committedMembership } = this.core.status
    const counts = (id: NodeId): boolean => this.isAble(id) && (limit === undefined || this.hasPassedTest(id, limit))
    const able = new Set(this.otherVoterIds.filter(counts))

    // During a membership change, the others may not know the new membership yet. So they must form a quorum of both
    // the latest membership and the committed one. A membership without voters needs no quorum.
    const formQuorumOf = (group: Membership): boolean =>
      group.voters.length === 0 || health.spare(group, (id) => able.has(id)) >= 0
    return formQuorumOf(membership) && formQuorumOf(committedMembership)
  }

  /** Whether the voter could help the others to commit. */
  private isAble(id: NodeId): boolean {
    const condition = this.health.conditionOf(id)
    if (condition === 'unreachable') return !this.isDown(id)
    const { votes: helpsToCommit } = conditions[condition]
    return helpsToCommit && !this.health.peers.isFull(id)
  }

  /**
   * A voter that this member cannot reach may still work with the others. It is considered down only if every health
   * report of the others lists it as silent.
   */
  private isDown(id: NodeId): boolean {
    const reports = this.otherVoterIds.flatMap((other) => this.health.peers.reportOf(other) ?? [])
    return reports.length > 0 && reports.every(({ silent }) => silent.includes(id))
  }

  /**
   * Whether the voter has answered the survey, and has a fast enough disk. A voter that cannot answer gets the benefit
   * of the doubt: an unreachable one passes at once, and one that is not connected counts as having answered.
   */
  private hasPassedTest(id: NodeId, limit: Milliseconds): boolean {
    if (this.health.conditionOf(id) === 'unreachable') return true
    const hasAnswered = this.survey !== undefined && !this.health.awaits(id, this.survey)
    return hasAnswered && this.isFasterThan(id, limit)
  }

  private isFasterThan(id: NodeId, limit: Milliseconds): boolean {
    return expectedSyncTime(this.core.syncTimes.of(id)) < limit
  }

  /**
   * The other voters of the latest and of the committed membership, including those that a change is about to remove.
   */
  private get otherVoterIds(): readonly NodeId[] {
    const { status, options } = this.core
    const all = [status.membership, status.committedMembership].flatMap(({ voters, outgoing }) =>
      voters.concat(outgoing),
    )
    return [...new Set(all)].filter((id) => id !== options.self)
  }
}
