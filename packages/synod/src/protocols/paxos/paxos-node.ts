import type { Command, NodeId } from '../../core/index.ts'
import type { Ballot } from './messages.ts'
import type { PaxosState } from './state.ts'

// What all invariants of single-decree Paxos share: their view of a node, and the notation of their messages.

/** The view of a node that invariants check. */
export interface PaxosNode {
  readonly id: NodeId
  readonly state: PaxosState
  /** The state that would survive a power failure. */
  readonly durable: PaxosState
  /** The number of times that the node has started. Volatile state may be lost when this increases. */
  readonly incarnation: number
}

export function describeBallot({ round, id }: Ballot): string {
  return `${round}.${id}`
}

export function describeValue({ origin, sequence, checksum }: Command): string {
  // A client's command is named by its origin and number. A value that has neither is named by its checksum.
  return origin === '' && sequence === 0 ? `the value with checksum ${checksum}` : `${origin}/${sequence}`
}
