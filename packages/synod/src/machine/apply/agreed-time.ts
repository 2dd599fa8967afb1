/**
 * The cluster's time under PBFT, from the rule `agreedTime` on (Castro and Liskov, §4.6). A proposer may be faulty, so
 * the time that it gives its command is ignored.
 *
 * Each log entry begins with its proposer's wall clock, which counts as that voter's _report_. The cluster's time
 * follows the (f + 1)-th highest of the voters' latest reports. One of those f + 1 voters is correct, so the time
 * never passes every correct clock. The correct voters can also advance it without the faulty ones.
 *
 * An idle cluster makes no reports. `TimeRefresher` in `replicate` asks for them before the time is needed.
 *
 * @module
 */
import { byzantineFaults, type NodeId } from '../../core/index.ts'
import type { WrittenAgreedTime } from '../log/head.ts'
import { clockMax } from '../system/limits.ts'
import type { EntryOrigin } from './state-parts.ts'

/**
 * An inherited time is set back if it is further ahead of the reports than this. A smaller lead may come from delayed
 * reports, and only pauses the time until the clocks reach it.
 */
const inheritedLeadMaxMs = 60_000

/** The voters' latest reports. They are part of the replicated state. */
export class AgreedTime {
  /**
   * Whether the cluster's time still dates from before the rule, when one faulty member could set it. That ends once
   * 2f + 1 voters have reported, and the time can be checked. Until then, commands get their time in the old way.
   */
  isInherited = false
  private reports = new Map<NodeId, number>()

  /** Records the proposer's report, and returns the cluster's new time. `current` is its time so far. */
  report({ proposer, voters }: EntryOrigin, time: number, current: number): number {
    // The latest report counts, and not the highest, so that a clock that was wrong does no harm once it is corrected.
    this.reports.set(proposer, Math.min(time, clockMax))
    // Learners and removed voters are not among the members of which at most f are faulty.
    for (const member of this.reports.keys()) if (!voters.includes(member)) this.reports.delete(member)

    const faultyMax = byzantineFaults.witnesses(voters.length) - 1
    const highestFirst = [...this.reports.values()].toSorted((a, b) => b - a)
    const agreed = highestFirst[faultyMax] ?? 0
    if (!this.isInherited) return Math.max(current, agreed)

    // Among fewer reports, the faulty voters could make `agreed` as low as they like.
    if (highestFirst.length <= 2 * faultyMax) return current
    this.isInherited = false
    return current - agreed > inheritedLeadMaxMs ? agreed : Math.max(current, agreed)
  }

  /** `time` is the cluster's time. */
  write(time: number): WrittenAgreedTime {
    const reports = [...this.reports].map(([voter, reported]) => ({ voter, time: reported }))
    return { time, reports, ...(this.isInherited && { isInherited: true }) }
  }

  /** Takes over the reports of a snapshot. A backup has none. */
  replace(written: WrittenAgreedTime | undefined): void {
    this.reports = new Map(written?.reports.map(({ voter, time }) => [voter, time]))
    this.isInherited = written?.isInherited === true
  }
}
