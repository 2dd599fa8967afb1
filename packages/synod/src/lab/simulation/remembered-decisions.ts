import type { NodeId } from '../../core/index.ts'
import { declareCheck, type Check, type CheckContext } from '../../simulator/index.ts'
import type { Referee } from './referee.ts'

/**
 * Checks that a restarted node reports its decision again, as `runParticipant` promises. `env.decide` does not wait for
 * the disk, so a node is excused if the restart lost a record that it had persisted before deciding.
 */
export class RememberedDecisions {
  private readonly check: Check
  /** For each node that has decided, the number of records in its journal at that moment. */
  private readonly recordsAtDecision = new Map<NodeId, number>()

  constructor(context: CheckContext) {
    this.check = declareCheck(context, 'a decision is reported again after a restart')
  }

  /**
   * Creates the referee that watches one incarnation of a node. It counts the records that the node reads and writes.
   */
  refereeOf(id: NodeId): Referee<unknown, unknown> {
    const { check, recordsAtDecision } = this
    let restored = 0
    let persisted = 0
    let hasDecided = false

    return {
      restored: () => {
        restored++
      },
      persisted: () => {
        persisted++
      },
      decided: () => {
        hasDecided = true
        if (!recordsAtDecision.has(id)) recordsAtDecision.set(id, restored + persisted)
      },
      started: () => {
        const needed = recordsAtDecision.get(id)
        if (needed === undefined) return
        if (restored < needed) {
          recordsAtDecision.delete(id)
          return
        }

        check.inForce()
        if (!hasDecided) check.fail(`${id} had decided, but did not report its decision when it restarted`)
      },
    }
  }
}
