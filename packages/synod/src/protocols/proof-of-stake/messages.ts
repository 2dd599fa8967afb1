import type { BlockRecord, Caught, Checkpoint, ExchangeMessage } from '../../chain/index.ts'
import type { Block } from './block.ts'
import type { Vote } from './vote.ts'

/** A message between `ProofOfStake` nodes. */
export type Message = ExchangeMessage<Block> | Voted

/** A vote, sent by its validator or relayed. */
export interface Voted {
  readonly type: 'vote'
  readonly vote: Vote
}

/** A journal record of `ProofOfStake`. */
export type Durable =
  | BlockRecord<Block>
  /** Evidence that a validator has signed two blocks for one slot. */
  | Caught
  /** This validator signed the vote. It is recorded before it is sent, so that no conflicting vote is ever sent. */
  | { readonly type: 'signed'; readonly vote: Vote }
  /** This validator produced a block for the slot, and must not produce another. */
  | { readonly type: 'produced'; readonly slot: number }
  /** The operator supplied a trusted checkpoint. */
  | { readonly type: 'trusted'; readonly checkpoint: Checkpoint }
