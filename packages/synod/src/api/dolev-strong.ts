/**
 * The Dolev-Strong broadcast protocol. All honest nodes agree on the value sent by one node, with any number of
 * Byzantine faults.
 *
 * In this program the sender signs two values. The honest nodes forward them to each other, so all of them detect it.
 * Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { decodeUtf8 } from 'synod'
 * import { DolevStrong } from 'synod/dolev-strong'
 * import { LockStep } from 'synod/lock-step'
 * import { ManualWorld } from 'synod/testing'
 *
 * const world = new ManualWorld(['a', 'b', 'c', 'd'], (env, ids) => {
 *   const algorithm = new DolevStrong(env, ids, { instance: 'launch', sender: 'a', faults: 1 })
 *
 *   // Without this block, a is honest, and all nodes decide "go".
 *   if (env.self === 'a') {
 *     const go = algorithm.send(algorithm.initial('go')).filter(({ to }) => to === 'b')
 *     const stop = algorithm.send(algorithm.initial('stop')).filter(({ to }) => to !== 'b')
 *     algorithm.send = () => [...go, ...stop]
 *   }
 *   return new LockStep(env, ids, algorithm, { instance: 'launch', delayMax: 200, driftMax: 0.001 })
 * })
 *
 * world.ask('a', (node) => node.propose('go'))
 * world.runUntilQuiet()
 *
 * for (const { id, command } of world.decided) {
 *   if (id !== 'a') console.log(`${id} decides ${command ? decodeUtf8(command.bytes) : 'that the sender is faulty'}`)
 * }
 *
 * // Prints:
 * // b decides that the sender is faulty
 * // c decides that the sender is faulty
 * // d decides that the sender is faulty
 * ```
 *
 * See protocols/dolev-strong/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { dolevStrongCodec } from '../protocols/dolev-strong/codec.ts'
export { DolevStrong, type DolevStrongOptions, type DolevStrongState } from '../protocols/dolev-strong/dolev-strong.ts'
export type { Message } from '../protocols/dolev-strong/messages.ts'
