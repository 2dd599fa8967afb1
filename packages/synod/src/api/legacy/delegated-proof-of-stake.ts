// The deprecated exports of `synod/delegated-proof-of-stake`. An earlier release exported each of these names, which
// has since been renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../delegated-proof-of-stake.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Internal, with no public replacement. */ delegatedProofOfStakeBlocks } from '../../protocols/delegated-proof-of-stake/block.ts'
export { /** @deprecated Internal. Derive the type from `Message`. */ type Block } from '../../protocols/delegated-proof-of-stake/block.ts'
export { /** @deprecated Internal, with no public replacement. */ type BlockContent } from '../../protocols/delegated-proof-of-stake/block.ts'
export { /** @deprecated Internal, with no public replacement. */ branchAfter } from '../../protocols/delegated-proof-of-stake/branch.ts'
export { /** @deprecated Internal, with no public replacement. */ electedBy } from '../../protocols/delegated-proof-of-stake/earlier-rules.ts'
export { /** @deprecated Internal, with no public replacement. */ firstBranch } from '../../protocols/delegated-proof-of-stake/branch.ts'
export { /** @deprecated Internal. Derive the type from `DelegatedProofOfStake`. */ type Branch } from '../../protocols/delegated-proof-of-stake/branch-state.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ delegatedProofOfStakeInvariants } from '../../protocols/delegated-proof-of-stake/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type DelegatedProofOfStakeNode } from '../../protocols/delegated-proof-of-stake/invariants.ts'
export { /** @deprecated Internal. Derive the type from `Message`. */ type Chosen } from '../../protocols/delegated-proof-of-stake/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ genesisOf } from '../../protocols/delegated-proof-of-stake/state.ts'
export { /** @deprecated The constructor creates the state. */ initialState } from '../../protocols/delegated-proof-of-stake/state.ts'
