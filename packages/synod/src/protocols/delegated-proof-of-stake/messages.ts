import type { BlockRecord, Caught, ExchangeMessage } from '../../chain/index.ts'
import type { Block } from './block.ts'
import type { Choice } from './choice.ts'
import type { Readiness } from './readiness.ts'

// In delegated proof of stake, stakeholders elect a few _producers_, which take turns making blocks.

/** A message between `DelegatedProofOfStake` nodes. An `ExchangeMessage` carries blocks or payments. */
export type Message = ExchangeMessage<Block> | Chosen | Ready | Rules | ReadyRules

/** Carries a stakeholder's signed vote for producers, its `Choice`. The holder sends it, or another node relays it. */
export interface Chosen {
  readonly type: 'choice'
  readonly choice: Choice
}

/** Carries a nominated newcomer's proof that it runs. The newcomer sends it, or another node relays it. */
export interface Ready {
  readonly type: 'ready'
  readonly readiness: Readiness
}

/**
 * Tells the peers from which slot the sender applies the _safe_ rules for electing producers.
 *
 * Releases before 0.2.0 had the _earlier_ rules, with two flaws: the first voter decided alone, and an election during
 * a fork could make two branches irreversible. A chain that began with those rules keeps them until a slot that its
 * operators choose.
 *
 * Blocks do not show which rules they follow, so a new node would assume the safe rules from slot 0. To prevent that,
 * the nodes of such a chain send this message in each slot.
 */
export interface Rules {
  readonly type: 'rules'
  readonly safeElectionsFrom: number
}

/** Like `Rules`, for the slot from which the sender elects only producers that have shown that they run. */
export interface ReadyRules {
  readonly type: 'readyRules'
  readonly readyProducersFrom: number
}

/** A journal record of `DelegatedProofOfStake`. */
export type Durable =
  /** A block was added to this node's tree, or was decided. */
  | BlockRecord<Block>
  /** Evidence that a producer has signed two conflicting blocks. */
  | Caught
  /** This node produced the block. The record keeps it from vouching for two blocks at one height after a restart. */
  | { readonly type: 'produced'; readonly block: Block }
  /** This node cast the vote. The record keeps the vote from being lost, and its sequence number from being reused. */
  | { readonly type: 'voted'; readonly choice: Choice }
  /** The safe election rules apply from this slot. Without such a record, a journal follows the earlier rules. */
  | { readonly type: 'rules'; readonly safeElectionsFrom: number }
  /** Replaces `rules` if `readyProducersFrom` changes. Without such a record, producers need not show that they run. */
  | { readonly type: 'readyRules'; readonly safeElectionsFrom: number; readonly readyProducersFrom: number }
