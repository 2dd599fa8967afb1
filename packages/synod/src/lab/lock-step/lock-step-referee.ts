import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Joined, LockStepMessage, Timing } from '../../protocols/lock-step/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

/** Allows for rounding errors in times. */
const tolerance: Milliseconds = 0.001

/**
 * Checks how one honest node of a synchronous broadcast algorithm begins and ends its rounds. The simulator calls this
 * referee whenever the node restores or persists a record, sends a message, or sets a timer. The rules are:
 *
 * - The node records on disk that it takes part before it sends anything, and sends nothing after a restart.
 * - It tells all other nodes that the broadcast has begun, so that they begin at most one message delay later.
 * - Each round lasts until all of that round's messages must have arrived.
 *
 * `timing` has the longest delay of a message (`delayMax`), and the largest error in a clock's rate (`driftMax`).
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
  /** When the node began its first round, by its own clock. */
  private beganAt: Milliseconds | undefined
  /** When the node's latest round is due to end, by its own clock. */
  private roundEndsAt: Milliseconds | undefined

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

  /** Called when the node sets its timer to fire after `delay`, which it does at the beginning of each round. */
  armed(now: Milliseconds, delay: Milliseconds): void {
    const { id, check } = this
    const { delayMax, driftMax } = this.timing
    // Tell the simulator that this run has put the check to the test.
    check.markInForce()

    const uninformed = this.nodes.find((other) => other !== id && !this.notified.has(other))
    if (uninformed !== undefined) check.fail(`${id} has begun without telling ${uninformed}`)

    // This round was due to start when the previous one ended. A node that is much later than that must drop out.
    const beganAt = this.beganAt ?? now
    const dueToStart = this.roundEndsAt ?? now
    const lateness = now - dueToStart
    if (lateness > delayMax + tolerance) check.fail(`${id} goes on, although its timer was ${lateness} ms late`)

    // Both of the following are real times since this node began. In the worst case, a peer began `delayMax` later, and
    // its slow clock makes it start this round late. Its message then takes another `delayMax` to arrive.
    const latestSending = delayMax + (dueToStart - beganAt) / (1 - driftMax)
    const latestArrival = latestSending + delayMax
    // The round ends earliest if this node's own clock is fast.
    const earliestEnd = (now + delay - beganAt) / (1 + driftMax)
    if (earliestEnd + tolerance < latestArrival)
      check.fail(`${id} may end a round after ${earliestEnd} ms, but its messages may arrive after ${latestArrival} ms`)

    this.beganAt = beganAt
    this.roundEndsAt = now + delay
  }
}
