/**
 * A proof-of-work blockchain, as in Satoshi Nakamoto's "Bitcoin" paper. Nodes follow the chain with the most work, and
 * each block on top of a payment makes it less likely to be reversed.
 *
 * In this program Alice spends the same coins on both sides of a partition. When it heals, the branch with less work is
 * abandoned, and its payment with it. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { signPayment } from 'synod/chain'
 * import { defaultProofOfWorkOptions, ProofOfWork } from 'synod/proof-of-work'
 * import { ManualWorld } from 'synod/testing'
 *
 * // With this target, a block takes 256 hashes on average.
 * const genesis = { ...defaultProofOfWorkOptions.genesis, bits: 0x2001_0000, balances: { alice: 10 } }
 * const options = { ...defaultProofOfWorkOptions, genesis, blockInterval: 1000 }
 * const world = new ManualWorld(['fast', 'slow'], (env, ids) => new ProofOfWork(env, ids, options), {
 *   hashRate: (id) => (id === 'fast' ? 200 : 50),
 * })
 *
 * const { ledger } = world.node('slow').chain
 * const order = { chain: ledger.chain, from: 'alice', amount: 10, sequence: 1, expiry: 100 }
 * const alice = world.signatures.port('alice')
 * const balances = () => `Bob has ${ledger.account('bob').balance}, Carol has ${ledger.account('carol').balance}`
 *
 * world.partition(['fast'], ['slow'])
 * world.ask('slow', (miner) => miner.pay(signPayment({ ...order, to: 'bob' }, alice)))
 * world.ask('fast', (miner) => miner.pay(signPayment({ ...order, to: 'carol' }, alice)))
 * world.runFor(30_000)
 * console.log(`on the slow miner's branch, ${balances()}`)
 *
 * world.heal()
 * world.runFor(10_000)
 * console.log(`after the reorganization, ${balances()}`)
 *
 * // Prints:
 * // on the slow miner's branch, Bob has 10, Carol has 0
 * // after the reorganization, Bob has 0, Carol has 10
 * ```
 *
 * `env.adopt` reports each change to the chain, and `env.decide` reports each block that has enough confirmations.
 * See protocols/proof-of-work/README.md for the algorithm.
 *
 * @module
 */
export { proofOfWorkCodec } from '../protocols/proof-of-work/codec.ts'
export type { Durable, Message } from '../protocols/proof-of-work/messages.ts'
export type { ProofOfWorkEnvironment } from '../protocols/proof-of-work/miner.ts'
export { defaultProofOfWorkOptions, type ProofOfWorkOptions } from '../protocols/proof-of-work/options.ts'
export { ProofOfWork } from '../protocols/proof-of-work/proof-of-work.ts'
export type { ProofOfWorkState } from '../protocols/proof-of-work/state.ts'
