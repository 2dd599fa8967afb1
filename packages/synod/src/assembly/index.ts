/**
 * Puts a member together. This module describes each log engine (Raft, Multi-Paxos and PBFT) in a common form, and
 * `memberPartsOf` turns such a description and the member's settings into the argument of `Member`'s constructor.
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
export type { ForwardedRenewal, RenewalCredentials, RenewalLink, RenewalResponse } from './renewal-link.ts'
