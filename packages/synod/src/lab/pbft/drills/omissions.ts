import type { Milliseconds, NodeId, RandomState } from '../../../core/index.ts'
import type { SingleMessage } from '../../../protocols/pbft/index.ts'
import { pick, within } from '../../../simulator/index.ts'

/**
 * A fault in which a replica misses all messages of some types for a while. Ordinary faults hit all messages of a link
 * alike, so they rarely let one part of the protocol run ahead of another, such as snapshots ahead of checkpoints.
 */
export interface Omission {
  readonly node: NodeId
  readonly types: readonly SingleMessage['type'][]
  readonly at: Milliseconds
  readonly for: Milliseconds
}

/** Each group has all the messages through which a replica can learn one kind of fact. */
const typeGroups: readonly Omission['types'][] = [
  ['checkpoint', 'stabilized'],
  ['request'],
  ['entries'],
  ['commit', 'entries'],
  ['entries', 'stabilized'],
  ['entries', 'offer'],
  ['vouch'],
  ['offer'],
  ['status'],
  ['prePrepare'],
  ['prepare'],
  ['viewChange'],
  ['newView'],
]

/** Draws an omission that begins at `at`. */
export function drawOmission(stream: RandomState, node: NodeId, at: Milliseconds): Omission {
  const groups = Array.from({ length: within(stream, 1, 2) }, () => pick(stream, typeGroups))
  return { node, types: [...new Set(groups.flat())], at, for: within(stream, 100, 1500) }
}

/** Draws an omission in which a joining member can get a snapshot, but none of the proofs that come after it. */
export function drawOmissionOfProofs(stream: RandomState, node: NodeId, at: Milliseconds): Omission {
  return { node, types: ['entries', 'stabilized'], at, for: within(stream, 500, 2000) }
}

export function isOmitted(omissions: readonly Omission[], { type }: SingleMessage, now: Milliseconds): boolean {
  return omissions.some(
    (omission) => now >= omission.at && now < omission.at + omission.for && omission.types.includes(type),
  )
}
