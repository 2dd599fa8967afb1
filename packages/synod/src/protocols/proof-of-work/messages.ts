import type { BlockRecord, Blocks as BlocksOf, ExchangeMessage } from '../../chain/index.ts'
import type { Block } from './block.ts'

export type { Ask, Head, Pay, Recorded } from '../../chain/index.ts'
export type Blocks = BlocksOf<Block>

/** A message between `ProofOfWork` nodes ("Bitcoin", §5). */
export type Message = ExchangeMessage<Block>

/** A journal record of `ProofOfWork`, which holds a block or a decision. */
export type Durable = BlockRecord<Block>
