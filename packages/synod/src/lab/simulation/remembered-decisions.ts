import type { NodeId } from '../../core/index.ts'
import { declareCheck, type Check, type CheckContext } from '../../simulator/index.ts'
import type { Referee } from './referee.ts'

/**
 * Checks that a simulated node which has decided reports its decision again when it restarts, as users are promised.
 *
 * A node reports a decision without waiting for its disk. A crash may therefore lose a record on which the decision
 * rested, and the node is then excused. To tell the two cases apart, the check counts records. If a node had five when
 * it decided, it must report its decision again after each restart, until a restart finds fewer than five.
 */
export class RememberedDecisions {
  private readonly check: Check
  /** For each node that has decided, the number of records in its journal at that moment. */
  private readonly recordsAtDecision = new Map<NodeId, number>()

  constructor(context: CheckContext) {
    this.check = declareCheck(context, 'a decision is reported again after a restart')
  }

  /** Creates the referee that is told what a node does, from one start to the next crash. */
  refereeOf(id: NodeId): Referee<unknown, unknown> {
    const { check, recordsAtDecision } = this
    // The records that the node has read from its disk at this start, and those that it has written since.
    let restoredCount = 0
    let persistedCount = 0
    let hasDecided = false

    return {
      restored: () => {
        restoredCount++
      },
      persisted: () => {
        persistedCount++
      },
      decided: () => {
        hasDecided = true
        if (!recordsAtDecision.has(id)) recordsAtDecision.set(id, restoredCount + persistedCount)
      },
      // This is called after the node's `start`, during which it must have reported its decision again.
      started: () => {
        const needed = recordsAtDecision.get(id)
        if (needed === undefined) return
        if (restoredCount < needed) {
          // The restart lost a record from before the decision, so the node need not remember it.
          recordsAtDecision.delete(id)
          return
        }

        // Record that this run has really put the check to the test.
        check.markInForce()
        if (!hasDecided) check.fail(`${id} had decided, but did not report its decision when it restarted`)
      },
    }
  }
}
