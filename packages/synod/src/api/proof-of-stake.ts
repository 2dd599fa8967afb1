/**
 * A proof-of-stake blockchain, modeled on Ethereum. Validators vote for blocks, weighted by stake. Finality takes votes
 * from two thirds of the stake, and a validator that casts conflicting votes is slashed.
 *
 * This program splits four equal validators in half. Neither half has two thirds of the stake, so finality stops until
 * the partition heals. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { defaultProofOfStakeOptions, ProofOfStake } from 'synod/proof-of-stake'
 * import { ManualWorld } from 'synod/testing'
 *
 * const stakes = { a: 1000, b: 1000, c: 1000, d: 1000 }
 * // A new chain begins now. With an old `time`, its nodes would wait for a trusted checkpoint.
 * const genesis = { time: Math.floor(Date.now() / 1000), balances: {}, stakes }
 * const options = { ...defaultProofOfStakeOptions, genesis, slotsPerEpoch: 4 }
 * const world = new ManualWorld(Object.keys(stakes), (env, ids) => new ProofOfStake(env, ids, options), {
 *   startDate: genesis.time * 1000,
 * })
 *
 * const epoch = options.slotsPerEpoch * options.blockInterval
 * const finality = () => `in epoch ${world.now / epoch}, epoch ${world.node('a').state.finalized.epoch} is final`
 *
 * world.runFor(5 * epoch)
 * console.log(`connected: ${finality()}`)
 *
 * world.partition(['a', 'b'], ['c', 'd'])
 * world.runFor(5 * epoch)
 * console.log(`partitioned: ${finality()}`)
 *
 * world.heal()
 * world.runFor(5 * epoch)
 * console.log(`healed: ${finality()}`)
 *
 * // Prints:
 * // connected: in epoch 5, epoch 3 is final
 * // partitioned: in epoch 10, epoch 3 is final
 * // healed: in epoch 15, epoch 13 is final
 * ```
 *
 * `env.adopt` reports each change to the chain, and `env.decide` reports each finalized block.
 * See protocols/proof-of-stake/README.md for the algorithm.
 *
 * @module
 */
export { proofOfStakeCodec } from '../protocols/proof-of-stake/codec.ts'
export type { Durable, Message } from '../protocols/proof-of-stake/messages.ts'
export { defaultProofOfStakeOptions, type ProofOfStakeOptions } from '../protocols/proof-of-stake/options.ts'
export { ProofOfStake } from '../protocols/proof-of-stake/proof-of-stake.ts'
export type { ProofOfStakeState } from '../protocols/proof-of-stake/state.ts'
export type { ProofOfStakeEnvironment } from '../protocols/proof-of-stake/validator.ts'
