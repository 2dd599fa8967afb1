/**
 * A delegated proof-of-stake blockchain, modeled on EOS. Stakeholders elect producers, which take turns producing
 * blocks. A block is irreversible once more than two thirds of the producers have shown that they know it is confirmed.
 *
 * In this program a producer crashes, and misses its turns. The largest stakeholder votes for a replacement. Save it as
 * `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { defaultDelegatedProofOfStakeOptions, DelegatedProofOfStake } from 'synod/delegated-proof-of-stake'
 * import { ManualWorld } from 'synod/testing'
 *
 * const defaults = defaultDelegatedProofOfStakeOptions
 * const genesis = { ...defaults.genesis, stakes: { a: 90, b: 10 }, schedule: ['a', 'b', 'c', 'd'] }
 * const options = { ...defaults, genesis, producers: 4 }
 * const world = new ManualWorld(['a', 'b', 'c', 'd', 'e'], (env, ids) => new DelegatedProofOfStake(env, ids, options))
 *
 * // Runs for a minute, and returns the producers of the last eight blocks.
 * function producers() {
 *   world.runFor(60_000)
 *   const { chain } = world.node('a')
 *   const newest = [...chain.tree.ancestry(chain.head)].slice(0, 8)
 *   const names = new Set(newest.map(({ block }) => block.producer))
 *   return [...names].toSorted().join(', ')
 * }
 *
 * console.log(`at first: ${producers()}`)
 *
 * world.crash('d')
 * console.log(`after the crash: ${producers()}`)
 *
 * world.ask('a', (node) => node.elect(['a', 'b', 'c', 'e']))
 * console.log(`after the election: ${producers()}`)
 *
 * // Prints:
 * // at first: a, b, c, d
 * // after the crash: a, b, c
 * // after the election: a, b, c, e
 * ```
 *
 * `env.adopt` reports each change to the chain, and `env.decide` reports each irreversible block.
 * See protocols/delegated-proof-of-stake/README.md for the algorithm.
 *
 * @module
 */
export { signChoice, type Choice } from '../protocols/delegated-proof-of-stake/choice.ts'
export { delegatedProofOfStakeCodec } from '../protocols/delegated-proof-of-stake/codec.ts'
export { DelegatedProofOfStake } from '../protocols/delegated-proof-of-stake/delegated-proof-of-stake.ts'
export type { Durable, Message } from '../protocols/delegated-proof-of-stake/messages.ts'
export type { DelegatedProofOfStakeEnvironment } from '../protocols/delegated-proof-of-stake/node.ts'
export {
  defaultDelegatedProofOfStakeOptions,
  type DelegatedProofOfStakeOptions,
} from '../protocols/delegated-proof-of-stake/options.ts'
export type { DelegatedProofOfStakeState } from '../protocols/delegated-proof-of-stake/state.ts'
