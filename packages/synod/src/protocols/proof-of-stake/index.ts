/**
 * A proof-of-stake blockchain in the style of Ethereum. Validators cast votes weighted by stake. Two thirds of the
 * stake can finalize a block, and a validator that casts conflicting votes is slashed.
 *
 * @module
 */
export { isExplained, watchConflicts } from './accountability.ts'
export type { Conflict } from './accountability.ts'
export { proofOfStakeBlocks } from './block.ts'
export type { Block } from './block.ts'
export { branchAfter, branchIn, firstBranch } from './branch.ts'
export type { Branch } from './branch.ts'
export { proofOfStakeCodec } from './codec.ts'
export { epochOf, leaderAt } from './duties.ts'
export { proofOfStakeInvariants } from './invariants.ts'
export type { Durable, Message } from './messages.ts'
export { defaultProofOfStakeOptions } from './options.ts'
export type { ProofOfStakeOptions } from './options.ts'
export { ProofOfStake } from './proof-of-stake.ts'
export { genesisOf } from './state.ts'
export type { ProofOfStakeState } from './state.ts'
export { signVote } from './vote.ts'
export type { Vote } from './vote.ts'
export { voteFor } from './voting.ts'
