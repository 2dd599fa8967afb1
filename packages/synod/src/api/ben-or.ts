/**
 * Ben-Or's randomized binary consensus. It makes no timing assumptions, and terminates with probability 1.
 *
 * In this program one node has crashed, and the other two propose different bits. They toss coins until they agree.
 * Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { choose, decodeUtf8, seeded } from 'synod'
 * import { BenOr, defaultBenOrOptions } from 'synod/ben-or'
 * import { ManualWorld } from 'synod/testing'
 *
 * // Another seed may give the other bit, or another number of rounds.
 * const random = seeded(1)
 * const options = { ...defaultBenOrOptions, f: 1 }
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => new BenOr(env, ids, options), {
 *   coin: (_id, sides) => choose(random, sides),
 * })
 *
 * world.crash('c')
 * world.ask('a', (node) => node.propose(0))
 * world.ask('b', (node) => node.propose(1))
 * world.runFor(1000)
 *
 * for (const { id, term, command } of world.decided) {
 *   if (command) console.log(`${id} decides ${decodeUtf8(command.bytes)} in round ${term}`)
 * }
 *
 * // Prints:
 * // a decides 1 in round 2
 * // b decides 1 in round 2
 * ```
 *
 * See protocols/ben-or/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { BenOr, type BenOrEnvironment } from '../protocols/ben-or/ben-or.ts'
export { benOrCodec } from '../protocols/ben-or/codec.ts'
export type { Bit, Durable, Message } from '../protocols/ben-or/messages.ts'
export { commonCoin, defaultBenOrOptions, type BenOrOptions } from '../protocols/ben-or/options.ts'
export type { BenOrState } from '../protocols/ben-or/state.ts'
