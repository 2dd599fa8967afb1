/**
 * Single-decree Paxos. One of the proposed values is chosen, and no node ever learns a different one.
 *
 * @module
 */
export { paxosCodec } from './codec.ts'
export { isIrrelevant } from './irrelevant-messages.ts'
export { paxosInvariants } from './invariants.ts'
export { isLower, isSame, noBallot } from './messages.ts'
export type { Ballot, Durable, Message, Proposal } from './messages.ts'
export { defaultPaxosOptions, quorumsOf } from './options.ts'
export type { PaxosOptions, Quorums } from './options.ts'
export { Paxos } from './paxos.ts'
export type { PaxosEnvironment } from './replica.ts'
export type { PaxosState } from './state.ts'
