import { present, type NodeId } from '../../core/index.ts'
import type { ScenarioClock } from './scenario-clock.ts'

/** The simulation starts on 1 January 2030. */
const epoch = 1_893_456_000_000

/** The members' times of day, in milliseconds since 1970. They follow the scenario's clock, but may be off. */
export class WallClocks {
  private readonly clock: ScenarioClock
  private readonly members: readonly NodeId[]
  private readonly skews = new Map<NodeId, number>()

  constructor(clock: ScenarioClock, members: readonly NodeId[]) {
    this.clock = clock
    this.members = members
  }

  /** Sets a member's clock ahead of the true time, or behind it if `milliseconds` is negative. */
  skew(member: NodeId, milliseconds: number): void {
    this.skews.set(member, milliseconds)
  }

  /** What a clock without skew shows. */
  get trueTime(): number {
    return epoch + Math.floor(this.clock.now)
  }

  timeAt(member: NodeId): number {
    return Math.max(0, epoch + Math.floor(this.clock.now + (this.skews.get(member) ?? 0)))
  }

  /** The time that a majority of the clocks has reached. */
  majorityTime(): number {
    const latestFirst = this.members.map((member) => this.timeAt(member)).toSorted((a, b) => b - a)
    return present(latestFirst[Math.floor(latestFirst.length / 2)], 'a cluster has members')
  }
}
