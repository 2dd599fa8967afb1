import type { NodeId } from '../../core/index.ts'

/**
 * Numbers a message, so that its receiver can ignore one that was overtaken or that is from before the sender's last
 * restart. Such a message says nothing about the present.
 */
export interface Stamp {
  /** The number of times that the sender has started. */
  readonly incarnation: number
  /** The message's number since that start. */
  readonly sequence: number
}

/** A message between failure detectors. The figures are those of Chandra and Toueg 1996. */
export type DetectorMessage =
  /** The sender is alive (figure 10). */
  | ({ readonly type: 'heartbeat' } & Stamp)
  /** Asks the next process on the ring whether it is alive. */
  | ({ readonly type: 'ask' } & Stamp)
  /** The response to `ask`. */
  | ({ readonly type: 'alive' } & Stamp)
  /** The processes that the sender suspects (figure 3). It also shows that the sender is alive. */
  | ({ readonly type: 'suspicions'; readonly suspected: readonly NodeId[] } & Stamp)

/** The journal record of `DetectorProcess`, which holds its incarnation number. */
export interface Life {
  readonly type: 'life'
  readonly incarnation: number
}
