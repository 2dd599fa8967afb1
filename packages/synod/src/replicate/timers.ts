import { isError } from '../core/index.ts'
import type { MachineState } from '../machine/index.ts'
import type { ClusterClock } from './cluster-clock.ts'
import { hasDialects } from './features.ts'
import type { LocalMember } from './local-member.ts'

interface TimersParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'submit'>
  readonly state: Pick<MachineState, 'system' | 'clock' | 'isSupported'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading' | 'estimate'>
  readonly isDoubted: () => boolean
}

/** Limits on the number of timers in flight. */
const batch = { min: 8, max: 1024 }
/** A batch shrinks if it takes this much longer than the fastest one, since callers' commands wait behind it. */
const delayMs = 25

/**
 * Lets the leader fire the timers that are due. The operation names no timer: each member takes the earliest one that is
 * due at the operation's time, so a repeated or late operation is harmless.
 */
export class Timers {
  private readonly parts: TimersParts
  private isFiring = false

  constructor(parts: TimersParts) {
    this.parts = parts
  }

  /** Called periodically, outside the member. */
  advance(): void {
    if (!this.isFiring && this.countDue(1) > 0) void this.fire()
  }

  private countDue(limit: number): number {
    const { member, state, clock, isDoubted } = this.parts
    const { timers } = state.system
    if (timers.size === 0 || !state.isSupported || !member.status.leading || isDoubted()) return 0
    if (timers.firstTime > Math.max(state.clock, clock.estimate() ?? 0) || !clock.read()) return 0
    return timers.countThrough(Math.max(state.clock, clock.reading), limit)
  }

  /** After a failure, the next `advance` tries again. */
  private async fire(): Promise<void> {
    const { member, clock } = this.parts
    this.isFiring = true
    let fastest = Infinity
    for (let count = this.countDue(batch.min); count > 0;) {
      const began = member.now()
      const operation = {
        type: 'fire',
        time: clock.reading,
        isAmongDialects: hasDialects(member.status.membership),
      } as const
      const results = await Promise.all(Array.from({ length: count }, async () => member.submit(operation)))
      if (results.some((result) => isError(result))) break
      const took = member.now() - began
      fastest = Math.min(fastest, took)
      const next = took > fastest + delayMs ? count >> 1 : 2 * count
      count = this.countDue(Math.max(batch.min, Math.min(next, batch.max)))
    }
    this.isFiring = false
  }
}
