import type { NodeId } from 'synod/internal/core'
import { isYetToStart, lookAt, type Recorded } from '../recording/recording.ts'

/** A member's status at a moment of a recorded run, for example `leader, term 2`, `frozen, leader` or `down`. */
export function statusText(record: Recorded, id: NodeId, at: number, isFrozen = false): string {
  // The look is its visible state, in which `words` is the role, and `number` the term or round.
  const look = lookAt(record, id, at)
  if (look === undefined) return isYetToStart(record, id, at) ? 'not started' : 'down'
  if (isFrozen) return `frozen, ${look.words}`
  return [look.words, look.number].filter((part) => part !== '').join(', ')
}
