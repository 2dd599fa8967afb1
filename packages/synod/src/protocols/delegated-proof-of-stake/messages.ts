import type { BlockRecord, Caught, ExchangeMessage } from '../../chain/index.ts'
import type { Block } from './block.ts'
import type { Choice } from './choice.ts'

/** A message between `DelegatedProofOfStake` nodes. */
export type Message = ExchangeMessage<Block> | Chosen | Rules

/** A stakeholder's vote, sent by the holder or relayed. */
export interface Chosen {
  readonly type: 'choice'
  readonly choice: Choice
}

/** Sent in each turn, if the chain began with the earlier election rules. */
export interface Rules {
  readonly type: 'rules'
  readonly safeElectionsFrom: number
}

/** A journal record of `DelegatedProofOfStake`. */
export type Durable =
  | BlockRecord<Block>
  | Caught
  /** This node produced the block. The record keeps it from confirming a height twice after a restart. */
  | { readonly type: 'produced'; readonly block: Block }
  /** This node cast the vote. The record keeps the vote from being lost, and its number from being reused. */
  | { readonly type: 'voted'; readonly choice: Choice }
  /** The safe election rules apply from this slot. Without such a record, a journal follows the earlier rules. */
  | { readonly type: 'rules'; readonly safeElectionsFrom: number }
