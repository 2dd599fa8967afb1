/**
 * The Raft consensus algorithm. A leader, elected by a majority, appends commands to a replicated log, and commits them
 * once a majority has them on disk.
 *
 * This program cuts the leader off from the majority. Its command is never committed, and the next leader overwrites
 * it. Save it as `example.mjs`, and run `node example.mjs`.
 *
 * ```ts
 * import { simpleMembership } from 'synod'
 * import { defaultRaftOptions, Raft } from 'synod/raft'
 * import { jsonCommand, jsonOf } from 'synod/simulator'
 * import { ManualWorld } from 'synod/testing'
 *
 * const world = new ManualWorld(['a', 'b', 'c'], (env, ids) => {
 *   const raft = new Raft(env, defaultRaftOptions)
 *   raft.restore(raft.bootstrap(simpleMembership(ids)))
 *   return raft
 * })
 *
 * // a times out first, and wins the election.
 * world.fire('a', 'election')
 * world.runFor(100)
 * world.ask('a', (raft) => raft.propose(jsonCommand('red')))
 * world.runFor(100)
 *
 * // Alone, a can still append a command, but cannot commit it.
 * world.partition(['a'], ['b', 'c'])
 * world.ask('a', (raft) => raft.propose(jsonCommand('green')))
 * world.runFor(10_000)
 *
 * const leader = world.node('b').status.leading ? 'b' : 'c'
 * world.ask(leader, (raft) => raft.propose(jsonCommand('blue')))
 * world.heal()
 * world.runFor(10_000)
 *
 * // Each leader begins its term with a no-op.
 * for (const { id, index, term, command } of world.decided) {
 *   if (id === 'a') console.log(`entry ${index}, term ${term}: ${command ? jsonOf(command) : 'no-op'}`)
 * }
 *
 * // Prints:
 * // entry 1, term 1: no-op
 * // entry 2, term 1: red
 * // entry 3, term 2: no-op
 * // entry 4, term 2: blue
 * ```
 *
 * See protocols/raft/README.md for the algorithm and for how this implementation differs from its sources.
 *
 * @module
 */
export { raftCodec } from '../protocols/raft/codec.ts'
export type { Durable, Message } from '../protocols/raft/messages.ts'
export { defaultRaftOptions, type RaftOptions } from '../protocols/raft/options.ts'
export type { RaftEnvironment } from '../protocols/raft/raft-context.ts'
export { Raft } from '../protocols/raft/raft.ts'
export type { RaftState } from '../protocols/raft/state.ts'
