import { elected, type MemberProgram } from './member-program.ts'
import type { Timeline } from './timeline/timeline.ts'

/** Tells who leads a simulated cluster, and who has led it, according to the members' own logs. */
export class Leadership {
  private readonly programs: ReadonlyMap<string, MemberProgram>
  private readonly timeline: Timeline

  /** `programs` has the members by name. */
  constructor(programs: ReadonlyMap<string, MemberProgram>, timeline: Timeline) {
    this.programs = programs
    this.timeline = timeline
  }

  get majority(): number {
    return Math.floor(this.programs.size / 2) + 1
  }

  /** The name of the leader that a majority follows, or undefined while there is none. */
  current(): string | undefined {
    return this.followedBy(this.majority)
  }

  /** The name of the leader, if at least `count` members follow it, including itself. Otherwise undefined. */
  followedBy(count: number): string | undefined {
    const programs = [...this.programs.values()]
    for (const [name, { id, leader }] of this.programs) {
      const believesItLeads = id !== undefined && leader === id
      if (!believesItLeads) continue

      const followers = programs.filter((program) => program.leader === id)
      if (followers.length >= count) return name
    }
    return undefined
  }

  /** Whether the member has been the leader at any time from `since` until now, judging by the elections. */
  hasLed(name: string, since: number): boolean {
    const elections = [...this.programs.keys()]
      .flatMap((winner) => this.timeline.timesOf(winner, elected).map((at) => ({ winner, at })))
      .toSorted((a, b) => a.at - b.at)

    // The winner of the last election before `since` was still the leader then, so that election counts too.
    const lastBefore = elections.findLastIndex(({ at }) => at < since)
    return elections.slice(Math.max(0, lastBefore)).some(({ winner }) => winner === name)
  }
}
