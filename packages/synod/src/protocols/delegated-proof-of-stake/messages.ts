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

/**
 * Tells the peers from which slot the sender applies the _safe_ election rules. The _earlier_ rules are those of
 * releases before 0.2.0, under which the first voter decided alone, and an election during a fork could make two
 * branches irreversible. A chain that began with them keeps them until a slot that its operators choose.
 *
 * The nodes of such a chain send this in each turn. Blocks do not show which rules they follow, so a peer with an empty
 * journal would otherwise assume the safe rules from slot 0.
 */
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
