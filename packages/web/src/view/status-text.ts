import type { NodeId } from 'synod/internal/core'
import { isYetToStart, lookAt, type Recorded } from '../recording/recording.ts'

/** A member's status at a moment of a recorded run, for example `leader, term 2`, `frozen, leader` or `down`. */
export function statusText(record: Recorded, id: NodeId, at: number, isFrozen = false): string {
  // A look is a member's visible state. A member that is not running has none.
  const look = lookAt(record, id, at)
  if (look === undefined) return isYetToStart(record, id, at) ? 'not started' : 'down'

  // The term is a text such as `term 2` or `round 3`, and may be empty.
  const { words: role, number: term } = look
  if (isFrozen) return `frozen, ${role}`
  return [role, term].filter((part) => part !== '').join(', ')
}
