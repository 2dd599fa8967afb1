/**
 * A proof-of-work blockchain, as in Satoshi Nakamoto's "Bitcoin". The chain with the most work wins, and a payment
 * becomes safer with each confirmation.
 *
 * @module
 */
export { blockOf, hashOf, headerOf, isSolved } from './block.ts'
export type { Block, BlockContent } from './block.ts'
export { proofOfWorkCodec } from './codec.ts'
export { medianTime, nextBits } from './difficulty.ts'
export { proofOfWorkInvariants } from './invariants.ts'
export type { Durable, Message } from './messages.ts'
export { mostWork } from './most-work.ts'
export type { Branch } from './most-work.ts'
export { defaultProofOfWorkOptions } from './options.ts'
export type { DifficultyRules, ProofOfWorkOptions } from './options.ts'
export { ProofOfWork } from './proof-of-work.ts'
export type { ProofOfWorkEnvironment } from './miner.ts'
export { brokenDecisions } from '../../chain/index.ts'
export { genesisOf } from './state.ts'
export type { ProofOfWorkState } from './state.ts'
