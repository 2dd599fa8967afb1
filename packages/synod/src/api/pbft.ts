/**
 * Practical Byzantine Fault Tolerance (PBFT). A group of 3f + 1 replicas agrees on the order of commands even if f of
 * them behave arbitrarily.
 *
 * In this program the primary ignores a request. The other replicas replace it in a view change, and then execute the
 * request. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { decodeUtf8, encodeUtf8, simpleMembership } from 'synod'
 * import { defaultPbftOptions, Pbft } from 'synod/pbft'
 * import { ManualWorld } from 'synod/testing'
 *
 * const world = new ManualWorld(['a', 'b', 'c', 'd'], (env, ids) => {
 *   const pbft = new Pbft(env, defaultPbftOptions)
 *   pbft.restore(pbft.bootstrap(simpleMembership(ids)))
 *
 *   // a is the primary of view 0. It is faulty, and ignores every message.
 *   if (env.self === 'a') pbft.receive = () => {}
 *   return pbft
 * })
 *
 * const request = { origin: 'c', sequence: 1, checksum: 0, bytes: encodeUtf8('red') }
 * world.ask('c', (pbft) => pbft.propose(request))
 * world.runFor(5000)
 *
 * for (const { id, command } of world.decided) {
 *   const { leader } = world.node(id).status
 *   if (command) console.log(`${id} executes ${decodeUtf8(command.bytes)}, and its primary is ${leader}`)
 * }
 *
 * // Prints:
 * // b executes red, and its primary is b
 * // c executes red, and its primary is b
 * // d executes red, and its primary is b
 * ```
 *
 * See protocols/pbft/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { pbftCodec } from '../protocols/pbft/codec.ts'
export type { Durable, Message } from '../protocols/pbft/messages.ts'
export { defaultPbftOptions, type PbftOptions } from '../protocols/pbft/options.ts'
export type { PbftEnvironment } from '../protocols/pbft/pbft-context.ts'
export { Pbft } from './legacy/adapters/pbft.ts'
export type { PbftState } from '../protocols/pbft/state.ts'
export * from './legacy/pbft.ts'
