import type { NodeId } from 'synod/internal/core'
import type { Look } from '../../recording/lens.ts'
import type { Fields } from '../../recording/message.ts'
import type { MachineLook } from './state-machine.ts'

/**
 * A Raft or Multi-Paxos member's visible state (its look), as the picture of logs needs it. The inherited `cells` are
 * the end of its log, and the `note` of each is its term or ballot round.
 */
export interface LogLook extends Look {
  readonly commitIndex: number
  /** Entries up to this index were replaced by a snapshot. */
  readonly compacted: number
  /** On a leader: the next entry that it will send to each member. */
  readonly nextIndex: Readonly<Record<NodeId, number>>
  /** The line below the member's name, such as `voted for b`. */
  readonly detail: string
  /** Replaces `detail` in runs that change the membership: the voters that this member counts. */
  readonly electorate?: string
  /** Undefined if the run has no store, as on a model checker path. */
  readonly machine?: MachineLook | undefined
  /** The persistent state as it is on disk. Undefined if the run has no disks. */
  readonly disk?: Fields | undefined
}
