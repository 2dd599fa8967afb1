/**
 * The description of each log engine, and the one function that derives a member's parts from it.
 *
 * @module
 */
export { failoverTiming, memberPartsOf, type AssemblyParts, type MemberIdentity } from './assemble-member.ts'
export type { Engine, EngineSettings } from './engine.ts'
export { engines } from './engines.ts'
export { multiPaxosEngine } from './multi-paxos.ts'
export { memberPbftOptions, pbftEngine, pbftEngineWith } from './pbft.ts'
export { raftEngine } from './raft.ts'
export { neverStarted } from './never-started.ts'
export { MemberWithLeases } from './lease-queries.ts'
