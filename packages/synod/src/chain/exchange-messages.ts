import type { BlockId } from './block-tree.ts'
import type { Payment } from './payment.ts'

/**
 * The messages that carry blocks and payments. A receiver can verify each block by itself, so it need not trust the
 * sender.
 */
export type ExchangeMessage<Block> = Blocks<Block> | Ask | Head | Pay | Recorded

/** Announces new blocks or responds to `Ask`. Parents precede their children. */
export interface Blocks<Block> {
  readonly type: 'blocks'
  readonly blocks: readonly Block[]
  /** The block that the receiver is catching up to. If it is still missing afterwards, the receiver requests more. */
  readonly wanted: BlockId
}

/** Requests a block and any of its ancestors that the sender lacks. */
export interface Ask {
  readonly type: 'ask'
  readonly wanted: BlockId
  /**
   * Blocks that the sender already has, so that the response can start after them (a "block locator"). The list begins
   * with the last block of each unfinished download. A sample of the sender's chain follows: its head, and then blocks
   * at distances that double.
   */
  readonly known: readonly BlockId[]
}

/** Announces the sender's head. It is repeated periodically, because messages may be lost. */
export interface Head {
  readonly type: 'head'
  readonly id: BlockId
}

/** Relays a pending payment. */
export interface Pay {
  readonly type: 'pay'
  readonly payment: Payment
}

/**
 * A node sends this to itself to learn when its decision at this height is durable. That works because a message is
 * held back until all earlier records are on disk. Only then does the node report the decision. Otherwise it could lose
 * the record in a crash, follow a reorganization, and decide a different block at the same height.
 */
export interface Recorded {
  readonly type: 'recorded'
  readonly height: number
}
