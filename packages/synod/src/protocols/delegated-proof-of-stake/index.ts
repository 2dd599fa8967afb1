/**
 * A delegated proof-of-stake blockchain in the style of EOS. Stakeholders elect producers, which create blocks in a
 * fixed rotation. A block is irreversible once more than two thirds of them have shown that they know it is confirmed.
 *
 * @module
 */
export { delegatedProofOfStakeBlocks } from './block.ts'
export type { Block } from './block.ts'
export { branchAfter, firstBranch, producerOf, rankOf } from './branch.ts'
export type { Branch } from './branch-state.ts'
export { signChoice } from './choice.ts'
export type { Choice } from './choice.ts'
export { delegatedProofOfStakeCodec } from './codec.ts'
export { DelegatedProofOfStake } from './delegated-proof-of-stake.ts'
export { electedSchedule, supportersOf } from './election.ts'
export { delegatedProofOfStakeInvariants } from './invariants.ts'
export type { DelegatedProofOfStakeEnvironment, Entry } from './node.ts'
export type { Durable, Message } from './messages.ts'
export { defaultDelegatedProofOfStakeOptions } from './options.ts'
export type { DelegatedProofOfStakeOptions } from './options.ts'
export { signReadiness } from './readiness.ts'
export type { Readiness } from './readiness.ts'
export { genesisOf } from './state.ts'
export type { DelegatedProofOfStakeState } from './state.ts'
