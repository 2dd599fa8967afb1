import type { BlockRecord, ExchangeMessage } from '../../chain/index.ts'
import type { Block } from './block.ts'

/** A message between `ProofOfWork` nodes ("Bitcoin", §5). */
export type Message = ExchangeMessage<Block>

/** A journal record of `ProofOfWork`, which holds a block or a decision. */
export type Durable = BlockRecord<Block>
