import type { NodeId } from '../core/index.ts'

interface Countdown {
  readonly node: NodeId
  /** The number of steps until `fire` is called. */
  stepsLeft: number
  readonly fire: () => void
}

/**
 * Faults that wait for a number of a machine's steps, such as disk operations, so that they hit it in the middle of its
 * work.
 */
export class Countdowns {
  private readonly running = new Set<Countdown>()

  /** Calls `fire` at the last of this many further steps of the node. Returns a function that cancels the call. */
  start(node: NodeId, steps: number, fire: () => void): () => void {
    const countdown = { node, stepsLeft: steps, fire }
    this.running.add(countdown)
    return () => void this.running.delete(countdown)
  }

  /** Counts one step of the node, and fires the countdowns that end with it. */
  step(node: NodeId): void {
    for (const countdown of this.running) {
      if (countdown.node !== node) continue

      countdown.stepsLeft--
      if (countdown.stepsLeft > 0) continue

      this.running.delete(countdown)
      countdown.fire()
    }
  }
}
