import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Joined, LockStepMessage, Timing } from '../../protocols/lock-step/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

/** Allows for rounding errors in times. */
const tolerance: Milliseconds = 0.001

/**
 * Checks how an honest node of a synchronous algorithm begins and ends its rounds. The simulator calls it for each of
 * the node's records, messages and timers. A round must be long enough for all its messages to arrive, given the
 * longest message delay (`delayMax`) and the largest error in a clock's rate (`driftMax`).
 */
export class LockStepReferee implements Referee<LockStepMessage<unknown>, Joined> {
  private readonly id: NodeId
  private readonly nodes: readonly NodeId[]
  private readonly timing: Timing
  private readonly check: Check
  private wasRestarted = false
  /** Whether the node has persisted that it takes part, which is its only record. */
  private hasRecorded = false
  /** The nodes that this one has told that the broadcast has begun. */
  private readonly notified = new Set<NodeId>()
  /** The times on the node's clock at which it began, and at which each round so far is due to end. */
  private readonly boundaries: Milliseconds[] = []

  constructor(id: NodeId, nodes: readonly NodeId[], timing: Timing, check: Check) {
    this.id = id
    this.nodes = nodes
    this.timing = timing
    this.check = check
  }

  restored(): void {
    this.wasRestarted = true
  }

  persisted(): void {
    this.hasRecorded = true
  }

  sent(message: LockStepMessage<unknown>, to: NodeId): void {
    const { id, check } = this
    if (this.wasRestarted) check.fail(`${id} takes part again after a restart, and may contradict what it has signed`)
    if (!this.hasRecorded) check.fail(`${id} sends a message before it has recorded that it takes part`)
    if (message.type === 'begin') this.notified.add(to)
  }

  /** Called when the node sets its timer, which it does once at the beginning of each round. */
  armed(now: Milliseconds, delay: Milliseconds): void {
    const { id, check, boundaries } = this
    const { delayMax, driftMax } = this.timing
    check.markInForce()

    const uninformed = this.nodes.find((other) => other !== id && !this.notified.has(other))
    if (uninformed !== undefined) check.fail(`${id} has begun without telling ${uninformed}`)

    const began = boundaries[0] ?? now
    const due = boundaries.at(-1) ?? now
    if (now - due > delayMax + tolerance) check.fail(`${id} goes on, although its timer was ${now - due} ms late`)

    // Both times are real ones since this node began, in the worst case. The round's last message comes from a node
    // that began `delayMax` later and has a slow clock, and takes `delayMax` to arrive. This node may have a fast
    // clock.
    const lastArrival = delayMax + (due - began) / (1 - driftMax) + delayMax
    const end = (now + delay - began) / (1 + driftMax)
    if (end + tolerance < lastArrival)
      check.fail(`${id} may end a round after ${end} ms, but its messages may arrive after ${lastArrival} ms`)

    if (boundaries.length === 0) boundaries.push(now)
    boundaries.push(now + delay)
  }
}
