// The deprecated exports of `synod/proof-of-stake`. An earlier release exported each of these names, which has since
// been renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../proof-of-stake.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Internal, with no public replacement. */ proofOfStakeBlocks } from '../../protocols/proof-of-stake/block.ts'
export { /** @deprecated Internal. Derive the type from `Message`. */ type Block } from '../../protocols/proof-of-stake/block.ts'
export { /** @deprecated Internal, with no public replacement. */ type BlockContent } from '../../protocols/proof-of-stake/block.ts'
export { /** @deprecated Internal, with no public replacement. */ branchIn } from '../../protocols/proof-of-stake/branch.ts'
export { /** @deprecated Internal. Derive the type from `ProofOfStake`. */ type Branch } from '../../protocols/proof-of-stake/branch.ts'
export { /** @deprecated Internal, with no public replacement. */ beginningOf } from '../../protocols/proof-of-stake/duties.ts'
export { /** @deprecated Internal, with no public replacement. */ epochOf } from '../../protocols/proof-of-stake/duties.ts'
export { /** @deprecated Internal, with no public replacement. */ leaderAt } from '../../protocols/proof-of-stake/duties.ts'
export { /** @deprecated Internal, with no public replacement. */ slotAt } from '../../protocols/proof-of-stake/duties.ts'
export { /** @deprecated Internal, with no public replacement. */ votingSlot } from '../../protocols/proof-of-stake/duties.ts'
export { /** @deprecated Internal, with no public replacement. */ guiltyOf } from '../../protocols/proof-of-stake/accountability.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ proofOfStakeInvariants } from '../../protocols/proof-of-stake/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type ProofOfStakeNode } from '../../protocols/proof-of-stake/invariants.ts'
export { /** @deprecated Internal. Derive the type from `Message`. */ type Voted } from '../../protocols/proof-of-stake/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ genesisOf } from '../../protocols/proof-of-stake/state.ts'
export { /** @deprecated The constructor creates the state. */ initialState } from '../../protocols/proof-of-stake/state.ts'
export { /** @deprecated Internal, with no public replacement. */ isOffence } from '../../protocols/proof-of-stake/vote.ts'
export { /** @deprecated Internal, with no public replacement. */ signVote } from '../../protocols/proof-of-stake/vote.ts'
export { /** @deprecated Internal, with no public replacement. */ spanOf } from '../../protocols/proof-of-stake/vote.ts'
export { /** @deprecated Internal. Derive the type from `ProofOfStakeState`. */ type Proof } from '../../protocols/proof-of-stake/vote.ts'
export { /** @deprecated Internal. Derive the type from `Durable`. */ type Vote } from '../../protocols/proof-of-stake/vote.ts'
