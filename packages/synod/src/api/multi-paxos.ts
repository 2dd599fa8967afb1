/**
 * Multi-Paxos, a replicated log in which each slot is an instance of Paxos. One leader runs phase 1 for all slots at
 * once.
 *
 * In this program the leader crashes, and leaves a gap in the log. The next leader keeps the command after the gap, and
 * fills the gap with a no-op. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { simpleMembership } from 'synod'
 * import { defaultMultiPaxosOptions, MultiPaxos } from 'synod/multi-paxos'
 * import { jsonCommand, jsonOf } from 'synod/simulator'
 * import { ManualWorld } from 'synod/testing'
 *
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => {
 *   const paxos = new MultiPaxos(env, defaultMultiPaxosOptions)
 *   paxos.restore(paxos.bootstrap(simpleMembership(ids)))
 *   return paxos
 * })
 *
 * // a times out first, and becomes the leader.
 * world.fire('a', 'election')
 * world.deliverAll()
 * world.ask('a', (paxos) => paxos.propose(jsonCommand('red')))
 * world.deliverAll()
 *
 * // No other member receives green.
 * world.partition(['a'], ['b', 'c'])
 * world.ask('a', (paxos) => paxos.propose(jsonCommand('green')))
 * world.deliverAll()
 * world.heal()
 *
 * // Slots are independent, so the others accept blue without it.
 * world.ask('a', (paxos) => paxos.propose(jsonCommand('blue')))
 * world.deliverAll()
 * world.crash('a')
 * world.runFor(10_000)
 *
 * // Slot 3 is the gap. Each of the two leaders also proposes a no-op when it takes over.
 * for (const { id, index, command } of world.decided) {
 *   if (id === 'b') console.log(`slot ${index}: ${command ? jsonOf(command) : 'no-op'}`)
 * }
 *
 * // Prints:
 * // slot 1: no-op
 * // slot 2: red
 * // slot 3: no-op
 * // slot 4: blue
 * // slot 5: no-op
 * ```
 *
 * See protocols/multi-paxos/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { multiPaxosCodec } from '../protocols/multi-paxos/codec.ts'
export type { Durable, Message, Value } from '../protocols/multi-paxos/messages.ts'
export type { MultiPaxosEnvironment } from '../protocols/multi-paxos/multi-paxos-context.ts'
export { MultiPaxos } from '../protocols/multi-paxos/multi-paxos.ts'
export { defaultMultiPaxosOptions, type MultiPaxosOptions } from '../protocols/multi-paxos/options.ts'
export type { MultiPaxosState } from '../protocols/multi-paxos/state.ts'
