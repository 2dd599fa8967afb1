import { Queue } from '../../core/index.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import type { Signals } from '../../replicate/base/signals.ts'
import type { ReplicaState } from '../../replicate/base/states.ts'

export interface PacingParts {
  readonly member: Pick<LocalMember, 'enter' | 'requestTick'>
  readonly state: Pick<ReplicaState, 'changed'>
  readonly signals: Pick<Signals, 'ticked'>
  /** Whether a transaction holds the write lock, on any member. */
  readonly isLockInUse: () => boolean
}

/** Fewer would make the ticks cost a noticeable share of the reads' time. */
const readsPerTick = 4

/**
 * Serves the holder of the write lock ahead of remote callers' reads. All writers wait for its next request, which may
 * arrive through any member, and is noticed only between two ticks. The leader confirms many reads at once, and they
 * would then run in a row. So while a transaction is open, each tick runs only a few.
 */
export class ReadPacing {
  private readonly parts: PacingParts
  private readonly waiting = new Queue<() => void>()
  private readsInTick = 0

  constructor(parts: PacingParts) {
    this.parts = parts

    // The lock may be free for a moment between two transactions, so the reads that wait keep their pace.
    parts.signals.ticked.on(() => this.release(readsPerTick))

    // A member that stops has no further tick.
    parts.state.changed.on(() => this.release(Infinity))
  }

  /** Counts a read. Returns undefined if it may run now, and otherwise a promise that resolves once it may. */
  delay(): Promise<void> | undefined {
    if (this.waiting.length === 0) {
      if (!this.parts.isLockInUse() || ++this.readsInTick <= readsPerTick) return undefined
      this.requestTick()
    }
    return new Promise((resolve) => this.waiting.push(resolve))
  }

  private release(countMax: number): void {
    this.readsInTick = Math.min(countMax, this.waiting.length)
    for (let left = this.readsInTick; left > 0; left--) this.waiting.shift()?.()

    if (this.waiting.length > 0) this.requestTick()
  }

  private requestTick(): void {
    const { member } = this.parts
    queueMicrotask(() => member.enter(() => member.requestTick()))
  }
}
