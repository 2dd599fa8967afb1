/**
 * Runs synchronous algorithms, which assume a known bound on message delay, in rounds driven by timers.
 *
 * This program runs FloodSet, in which the nodes agree on who is present. One node reaches only one peer before it
 * crashes, so the other peer learns its name in the second round. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { decodeUtf8 } from 'synod'
 * import { LockStep } from 'synod/lock-step'
 * import { ManualWorld } from 'synod/testing'
 *
 * const options = { instance: 'roll call', delayMax: 200, driftMax: 0.001 }
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => {
 *   return new LockStep(
 *     env,
 *     ids,
 *     {
 *       rounds: 2, // one more than the number of crashes
 *       initial: () => [env.self],
 *       send: (names) => ids.map((to) => ({ to, message: names })),
 *       receive: (names, _round, heard) => [...new Set([...names, ...heard.flatMap(({ message }) => message)])],
 *       decision: (names) => names.toSorted().join(', '),
 *       mostMessages: () => 1,
 *     },
 *     options,
 *   )
 * })
 *
 * // a starts the agreement. This algorithm ignores the proposed value. The messages from a to c are lost.
 * world.ask('a', (node) => node.propose(''))
 * for (const message of world.underWay.filter(({ to }) => to === 'c')) world.lose(message)
 * world.crash('a')
 * world.runUntilQuiet()
 *
 * for (const { id, command } of world.decided) {
 *   if (command) console.log(`${id} decides ${decodeUtf8(command.bytes)}`)
 * }
 *
 * // Prints:
 * // b decides a, b, c
 * // c decides a, b, c
 * ```
 *
 * See protocols/lock-step/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { lockStepCodec, type AlgorithmCodec } from '../protocols/lock-step/codec.ts'
export { LockStep, type LockStepEnvironment, type LockStepOptions } from '../protocols/lock-step/lock-step.ts'
export type { Joined, LockStepMessage } from '../protocols/lock-step/messages.ts'
export type { SigningEnvironment } from '../protocols/lock-step/signed-value.ts'
export type { LockStepState } from '../protocols/lock-step/state.ts'
export type { Incoming, Outgoing, Synchronous } from '../protocols/lock-step/synchronous.ts'
