/**
 * Chandra and Toueg's consensus algorithms with unreliable failure detectors. `ChandraToueg` needs a ◊S detector and
 * n > 2f. `StrongConsensus` needs an S detector, and tolerates any f < n crashes.
 *
 * In this program the first coordinator has crashed. The others wait until their detectors suspect it, and decide in
 * the next round. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { ChandraToueg } from 'synod/chandra-toueg'
 * import { makeDetector } from 'synod/failure-detectors'
 * import { jsonCommand, jsonOf } from 'synod/simulator'
 * import { ManualWorld } from 'synod/testing'
 *
 * const heartbeats = { intervalMin: 100, intervalMax: 120, timeout: 500, growth: 100, grace: 10 }
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => {
 *   return new ChandraToueg(env, ids, {
 *     detector: (detectorEnv, nodes, state) => {
 *       const withClock = { ...detectorEnv, now: () => env.now() }
 *       return makeDetector(withClock, nodes, { kind: 'heartbeat', ...heartbeats }, state)
 *     },
 *     // Resend messages after 400 to 600 ms.
 *     againMin: 400,
 *     againMax: 600,
 *   })
 * })
 *
 * // b coordinates round 1, and c round 2.
 * world.crash('b')
 * world.ask('a', (node) => node.propose(jsonCommand('red')))
 * world.ask('c', (node) => node.propose(jsonCommand('blue')))
 *
 * world.runFor(400)
 * console.log(`${world.decided.length} decisions before the timeout`)
 *
 * world.runFor(400)
 * for (const { id, term, command } of world.decided) {
 *   if (command) console.log(`${id} decides ${jsonOf(command)} in round ${term}`)
 * }
 *
 * // Prints:
 * // 0 decisions before the timeout
 * // c decides red in round 2
 * // a decides red in round 2
 * ```
 *
 * See protocols/chandra-toueg/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { ChandraToueg, type ChandraTouegEnvironment } from '../protocols/chandra-toueg/chandra-toueg.ts'
export { chandraTouegCodec, strongCodec } from '../protocols/chandra-toueg/codec.ts'
export type { Durable, Message, StrongMessage } from '../protocols/chandra-toueg/messages.ts'
export type { ChandraTouegOptions } from '../protocols/chandra-toueg/options.ts'
export type { ChandraTouegState, StrongState } from '../protocols/chandra-toueg/state.ts'
export { StrongConsensus, type StrongEnvironment } from '../protocols/chandra-toueg/strong.ts'
