/**
 * The Raft consensus algorithm. A leader, elected by a majority, appends commands to a replicated log, and commits them
 * once a majority has them on disk.
 *
 * ```ts
 * const raft = new Raft(env, defaultRaftOptions) // env provides messages, timers and storage
 * raft.restore(raft.bootstrap(simpleMembership(['a', 'b', 'c'])))
 * raft.start()
 * raft.receive(message, from) // for each message; call raft.timeout(name) for each timer
 * if (raft.status.leading) raft.propose(command) // each member then calls env.decide(index, term, command)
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
export { Raft, type RaftState } from './legacy/adapters/raft.ts'
export * from './legacy/raft.ts'
