/**
 * Single-decree Paxos. The nodes choose one of the proposed values, and no node ever learns a different one.
 *
 * In this program a majority chooses red. A node that missed this proposes blue, and learns red. Save it as
 * `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { defaultPaxosOptions, Paxos } from 'synod/paxos'
 * import { jsonCommand, jsonOf } from 'synod/simulator'
 * import { ManualWorld } from 'synod/testing'
 *
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => new Paxos(env, ids, defaultPaxosOptions))
 *
 * world.partition(['a', 'b'], ['c'])
 * world.ask('a', (paxos) => paxos.propose(jsonCommand('red')))
 * world.runFor(1000)
 *
 * // Any two majorities share a node. Here it is b.
 * world.partition(['a'], ['b', 'c'])
 * world.ask('c', (paxos) => paxos.propose(jsonCommand('blue')))
 * world.runFor(1000)
 *
 * for (const { id, command } of world.decided) {
 *   if (command) console.log(`${id} decides ${jsonOf(command)}`)
 * }
 *
 * // Prints:
 * // a decides red
 * // b decides red
 * // c decides red
 * ```
 *
 * See protocols/paxos/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { paxosCodec } from '../protocols/paxos/codec.ts'
export type { Durable, Message } from '../protocols/paxos/messages.ts'
export { defaultPaxosOptions, type PaxosOptions } from '../protocols/paxos/options.ts'
export { Paxos } from '../protocols/paxos/paxos.ts'
export type { PaxosEnvironment } from '../protocols/paxos/replica.ts'
export type { PaxosState } from '../protocols/paxos/state.ts'
