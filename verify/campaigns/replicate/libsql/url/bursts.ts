import { pause } from '../../trial.ts'
import { chooseFrom } from '../caller.ts'
import type { LibsqlTrial } from '../trial.ts'
import type { Burst } from './balancer.ts'

/** The longest time between two bursts, for each client of the crowd. So a crowd of any size costs about the same. */
const pauseMsMaxPerClient = 12

/** Lets the clients of a crowd send their messages at the same instant. */
export class Bursts {
  private readonly trial: LibsqlTrial
  private readonly crowdSize: number
  private coming: Promise<Burst> | undefined
  private waiting = 0

  constructor(trial: LibsqlTrial, crowdSize: number) {
    this.trial = trial
    this.crowdSize = crowdSize
  }

  /** Resolves at once for all clients that are waiting. One whose last message is still in progress misses that burst. */
  async next(): Promise<Burst> {
    this.waiting++
    this.coming ??= this.release()
    return this.coming
  }

  private async release(): Promise<Burst> {
    const { replicas, checks } = this.trial
    await pause(this.trial, pauseMsMaxPerClient * this.crowdSize)

    if (this.waiting >= 10) checks.count('URL: bursts of ten or more messages')
    this.waiting = 0
    this.coming = undefined

    // A follower forwards its writes only while other members write too.
    const { members } = replicas
    return { members: chooseFrom(replicas, [members, members, [chooseFrom(replicas, members)]]) }
  }
}
