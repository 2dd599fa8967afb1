/**
 * Multi-Paxos, a replicated log in which each slot is an instance of Paxos. One leader runs phase 1 for all slots.
 *
 * @module
 */
export { multiPaxosCodec } from './codec.ts'
export { electorateAt, electorsOf, membershipAt, noOpsThrough, openElectorates } from './configuration.ts'
export { isIrrelevant } from './irrelevant-messages.ts'
export { durablePart, restore } from './durable.ts'
export { multiPaxosInvariants } from './invariants.ts'
export type { MultiPaxosNode } from './invariants.ts'
export { roundStepMax, skippedRounds } from './ballot.ts'
export { acceptedAt } from './log.ts'
export type { Accepted, Ballot, Durable, Message, Placed, Value } from './messages.ts'
export { MultiPaxos } from './multi-paxos.ts'
export { defaultMultiPaxosOptions } from './options.ts'
export type { MultiPaxosOptions } from './options.ts'
export type { MultiPaxosEnvironment } from './multi-paxos-context.ts'
export { initialState } from './state.ts'
export type { MultiPaxosState } from './state.ts'
