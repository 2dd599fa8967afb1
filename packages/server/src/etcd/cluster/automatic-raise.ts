import { startInterval } from 'synod/internal/runtime'
import { levels, raiseTo } from 'synod/internal/store'
import type { LocalMember } from '../local-member.ts'
import type { InitialRaise } from './initial-raise.ts'

const tickMs = 100

/** The highest level that an existing cluster reaches without a request. `levels[n]` describes level n. */
const automaticLevel = levels.findLastIndex(({ raise }) => raise === 'automatic')

/**
 * The cluster level is a number in the store that says which operations the members may put in the log. It lets members
 * of different releases run side by side. This timer makes the leader propose the raises that wait for no request: a
 * new cluster's, and that of old data to `automaticLevel`. Every release that may be a peer supports both levels.
 */
export class AutomaticRaise {
  private readonly member: LocalMember
  private readonly initialRaise: InitialRaise
  private timer: NodeJS.Timeout | undefined
  /** Whether a raise has been proposed and has no outcome yet. */
  private isInFlight = false

  constructor(member: LocalMember, initialRaise: InitialRaise) {
    this.member = member
    this.initialRaise = initialRaise
  }

  start(): void {
    this.timer = startInterval(() => this.tick(), tickMs)
  }

  stop(): void {
    clearInterval(this.timer)
  }

  private tick(): void {
    const { member, initialRaise } = this
    if (!initialRaise.isDue && member.store.level >= automaticLevel) return this.stop()
    if (this.isInFlight || !member.replica.status.leading) return
    if (initialRaise.isDue) return initialRaise.attempt()

    // The outcome does not matter here. If the raise fails, the level stays the same, and the next tick tries again.
    this.isInFlight = true
    const done = (): void => {
      this.isInFlight = false
    }
    member.submit(raiseTo(automaticLevel), { applied: done, readable: done, failed: done })
  }
}
