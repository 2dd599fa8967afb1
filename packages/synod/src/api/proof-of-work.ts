/**
 * A proof-of-work blockchain, as in Satoshi Nakamoto's "Bitcoin" paper. Nodes follow the chain with the most work, and
 * each block on top of a payment makes it less likely to be reversed.
 *
 * ```ts
 * const miner = new ProofOfWork(env, ['a', 'b', 'c'], defaultProofOfWorkOptions) // env provides messages, timers and storage
 * miner.start() // starts mining
 * miner.pay(signPayment({ chain, from, to, amount, sequence, expiry }, signer))
 * miner.receive(message, from) // for each message; call miner.timeout(name) for each timer
 * ```
 *
 * `env.adopt` reports each change to the chain, and `env.decide` reports each block that has enough confirmations.
 * See protocols/proof-of-work/README.md for the algorithm.
 *
 * @module
 */
export { proofOfWorkCodec } from '../protocols/proof-of-work/codec.ts'
export type { Durable, Message } from '../protocols/proof-of-work/messages.ts'
export type { ProofOfWorkEnvironment } from '../protocols/proof-of-work/proof-of-work.ts'
export { defaultProofOfWorkOptions } from '../protocols/proof-of-work/options.ts'
export type { DifficultyRules, Genesis, ProofOfWorkOptions } from '../protocols/proof-of-work/options.ts'
export { ProofOfWork } from '../protocols/proof-of-work/proof-of-work.ts'
export type { ProofOfWorkState } from '../protocols/proof-of-work/state.ts'
export * from './legacy/proof-of-work.ts'
