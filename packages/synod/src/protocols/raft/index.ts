/**
 * The Raft consensus algorithm. A leader, elected by a majority, appends commands to a replicated log, and commits them
 * once a majority has them on disk.
 *
 * @module
 */
export { raftCodec } from './codec.ts'
export { isIrrelevant } from './irrelevant-messages.ts'
export { durablePart, restore } from './durable.ts'
export { WatchedStateChanges } from './watched-state.ts'
export type { RaftNode, WatchedState } from './watched-state.ts'
export { raftInvariants } from './invariants.ts'
export { lastPosition, openMemberships, termAt } from './log.ts'
export type { Durable, Entry, Message, PlacedMembership } from './messages.ts'
export { defaultRaftOptions } from './options.ts'
export type { RaftOptions } from './options.ts'
export { Raft } from './raft.ts'
export type { RaftEnvironment } from './raft-context.ts'
export { initialState } from './state.ts'
export type { RaftState } from './state.ts'
