import type { TimeReplicas } from './stamps.ts'

/** The clocks of the correct members. They are off by a limited amount, and step forward and back within that limit. */
export class CorrectClocks {
  private readonly replicas: TimeReplicas
  private readonly skewMaxMs: number
  private readonly skews: Map<string, number>
  /** The highest time that a clock has shown before its last step. */
  private highestBeforeStep = 0
  /** The lowest skew that any clock has had. */
  private lowestSkew = 0

  constructor(replicas: TimeReplicas, members: readonly string[], skewMaxMs: number) {
    this.replicas = replicas
    this.skewMaxMs = skewMaxMs
    this.skews = new Map(members.map((member) => [member, 0]))
  }

  /** Sets a member's clock to another random time, and returns its new skew. */
  step(member: string): number {
    const skew = this.replicas.choose(2 * this.skewMaxMs + 1) - this.skewMaxMs
    this.highestBeforeStep = this.highest
    this.lowestSkew = Math.min(this.lowestSkew, skew)

    this.skews.set(member, skew)
    this.replicas.skewClock(member, skew)
    return skew
  }

  /** The highest time that a correct clock has shown so far. */
  get highest(): number {
    return Math.max(this.highestBeforeStep, this.replicas.trueTime + Math.max(...this.skews.values()))
  }

  /** What a clock with the lowest skew so far would have shown at this true time. */
  slowestAt(trueTime: number): number {
    return trueTime + this.lowestSkew
  }
}
