import type { NodeId } from 'synod/internal/core'
import type { Member } from 'synod/internal/member'
import type { SimulatedNode } from 'synod/internal/simulator'
import type { Timeout } from './recording.ts'

type WithTimers = Pick<Member<unknown, unknown, unknown>, 'timers'>

/**
 * Records when one timer of each simulated member is due, so that the playground can draw it running down. A protocol's
 * state does not include the deadlines, so they are read from the member that runs the protocol.
 */
export class TimerDeadlines {
  private readonly timer: string | undefined
  private readonly timeoutsById = new Map<NodeId, Timeout[]>()

  /** `timer` names the timer to follow, such as `election`. If it is undefined, nothing is recorded. */
  constructor(timer: string | undefined) {
    this.timer = timer
  }

  /** Records a member's deadline if it has changed. `now` is the simulated time. */
  observe(id: NodeId, member: SimulatedNode | undefined, memberClock: { now(): number }, now: number): void {
    const { timer } = this
    if (timer === undefined) return

    // A timer's name has the prefix `engine:` in a protocol that replicates the store, and `protocol:` in any other.
    const { timers } = (member ?? {}) as Partial<WithTimers>
    const deadline = timers?.deadline(`engine:${timer}`) ?? timers?.deadline(`protocol:${timer}`)

    // The deadline is on the member's own clock. It is converted to simulated time, and rounded to 0.01 ms.
    const due = deadline === undefined ? undefined : Math.round(100 * (now + deadline - memberClock.now())) / 100

    const timeouts = this.timeoutsById.get(id) ?? []
    if (timeouts.at(-1)?.due !== due) timeouts.push({ at: now, due })
    this.timeoutsById.set(id, timeouts)
  }

  /** The deadlines that a member's timer has had, oldest first. */
  of(id: NodeId): readonly Timeout[] {
    return this.timeoutsById.get(id) ?? []
  }
}
