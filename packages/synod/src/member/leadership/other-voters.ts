import type { Membership, Milliseconds, NodeId } from '../../core/index.ts'
import { expectedSyncTime } from '../disk/sync-times.ts'
import { conditions } from '../health/condition.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../member-core.ts'

type Core = Pick<MemberCore, 'options' | 'status' | 'sequences' | 'syncTimes'>

/**
 * Finds out whether the other voters could commit without this member. `Leadership` asks before it gives up or declines
 * leadership. If a slow disk is the reason, the others are first tested with a survey, for which each syncs its disk.
 */
export class OtherVoters {
  private readonly core: Core
  private readonly health: Health
  /** The ID of the current survey, in which the others show that their disks work. It lasts until `endTest`. */
  private survey: number | undefined

  constructor(core: Core, health: Health) {
    this.core = core
    this.health = health
  }

  /**
   * Asks the voters to sync their disks. It skips those whose syncs are already known to take `limit` or longer,
   * because the extra sync would only delay their next entries.
   */
  testDisks(limit: Milliseconds): void {
    this.survey ??= this.core.sequences.take()
    const { survey } = this

    for (const id of this.ids)
      if (this.isFasterThan(id, limit) && this.health.awaits(id, survey)) this.health.ask(id, survey)
  }

  endTest(): void {
    this.survey = undefined
  }

  /**
   * Whether the other voters that can work form a quorum. With a `limit`, a voter counts only if it has just synced its
   * disk in `testDisks`, and is faster than that.
   */
  areQuorum(limit?: Milliseconds): boolean {
    const { health } = this
    const { membership, committedMembership } = this.core.status
    const counts = (id: NodeId): boolean => this.isAble(id) && (limit === undefined || this.hasPassedTest(id, limit))
    const able = new Set(this.ids.filter(counts))

    // They may not know an uncommitted membership yet, so they must be a quorum of the committed one too.
    const formQuorumOf = (group: Membership): boolean =>
      group.voters.length === 0 || health.spare(group, (id) => able.has(id)) >= 0
    return formQuorumOf(membership) && formQuorumOf(committedMembership)
  }

  /** Whether the voter could help the others to commit. */
  private isAble(id: NodeId): boolean {
    const condition = this.health.conditionOf(id)
    if (condition === 'unreachable') return !this.isDown(id)
    return conditions[condition].votes && !this.health.peers.isFull(id)
  }

  /** A voter that this member cannot reach may still work for the others. It is down only if they all miss it too. */
  private isDown(id: NodeId): boolean {
    const reports = this.ids.flatMap((other) => this.health.peers.reportOf(other) ?? [])
    return reports.length > 0 && reports.every(({ silent }) => silent.includes(id))
  }

  /** A voter that cannot respond, because it is out of reach or runs an earlier release, is assumed to pass. */
  private hasPassedTest(id: NodeId, limit: Milliseconds): boolean {
    if (this.health.conditionOf(id) === 'unreachable') return true
    return this.survey !== undefined && !this.health.awaits(id, this.survey) && this.isFasterThan(id, limit)
  }

  private isFasterThan(id: NodeId, limit: Milliseconds): boolean {
    return expectedSyncTime(this.core.syncTimes.of(id)) < limit
  }

  /** The other voters of the latest and of the committed membership. */
  private get ids(): readonly NodeId[] {
    const { status, options } = this.core
    const all = [status.membership, status.committedMembership].flatMap(({ voters, outgoing }) =>
      voters.concat(outgoing),
    )
    return [...new Set(all)].filter((id) => id !== options.self)
  }
}
