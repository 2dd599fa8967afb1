/**
 * The Byzantine generals algorithms of Lamport, Shostak and Pease: OM(m), with oral messages, and SM(m), with signed
 * messages.
 *
 * In this program the commander is a traitor, and gives different orders. With OM(1), the three loyal lieutenants
 * compare them, and all obey the majority. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { decodeUtf8 } from 'synod'
 * import { OralMessages, orders } from 'synod/byzantine-generals'
 * import { LockStep } from 'synod/lock-step'
 * import { ManualWorld } from 'synod/testing'
 *
 * const conflictingOrders = [
 *   { to: 'b', message: { path: ['a'], order: 'attack' } },
 *   { to: 'c', message: { path: ['a'], order: 'attack' } },
 *   { to: 'd', message: { path: ['a'], order: 'retreat' } },
 * ]
 *
 * const world = new ManualWorld(['a', 'b', 'c', 'd'], (env, ids) => {
 *   const algorithm = new OralMessages(env, ids, { commander: 'a', traitors: 1, orders })
 *   if (env.self === 'a') algorithm.send = (_state, round) => (round === 1 ? conflictingOrders : [])
 *   return new LockStep(env, ids, algorithm, { instance: 'dawn', delayMax: 200, driftMax: 0.001 })
 * })
 *
 * world.ask('a', (general) => general.propose('attack'))
 * world.runUntilQuiet()
 *
 * for (const { id, command } of world.decided) {
 *   if (id !== 'a' && command) console.log(`${id} will ${decodeUtf8(command.bytes)}`)
 * }
 *
 * // Prints:
 * // b will attack
 * // c will attack
 * // d will attack
 * ```
 *
 * See protocols/byzantine-generals/README.md for the algorithm.
 *
 * @module
 */
export { oralMessagesCodec, signedMessagesCodec } from '../protocols/byzantine-generals/codec.ts'
export type { OralMessage, Order, SignedMessage } from '../protocols/byzantine-generals/messages.ts'
export { orders } from '../protocols/byzantine-generals/options.ts'
export { OralMessages, type OralState } from '../protocols/byzantine-generals/oral-messages.ts'
export {
  SignedMessages,
  type SignedOptions,
  type SignedState,
} from '../protocols/byzantine-generals/signed-messages.ts'
