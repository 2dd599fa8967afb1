// The deprecated exports of `synod/proof-of-work`. An earlier release exported each of these names, which has since
// been renamed or made internal. Removing a name would break the programs that import it, so the entry point
// (../proof-of-work.ts) re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Internal, with no public replacement. */ brokenDecisions } from '../../chain/chain-node.ts'
export { /** @deprecated Internal, with no public replacement. */ blockOf } from '../../protocols/proof-of-work/block.ts'
export { /** @deprecated Internal, with no public replacement. */ hashOf } from '../../protocols/proof-of-work/block.ts'
export { /** @deprecated Internal, with no public replacement. */ hasWork } from '../../protocols/proof-of-work/block.ts'
export { /** @deprecated Internal, with no public replacement. */ headerOf } from '../../protocols/proof-of-work/block.ts'
export { /** @deprecated Internal, with no public replacement. */ isSolved } from '../../protocols/proof-of-work/block.ts'
export { /** @deprecated Internal. Derive the type from `Message`. */ type Block } from '../../protocols/proof-of-work/block.ts'
export { /** @deprecated Internal. Derive the type from `ProofOfWorkState`. */ type BlockContent } from '../../protocols/proof-of-work/block.ts'
export { /** @deprecated Internal, with no public replacement. */ medianTime } from '../../protocols/proof-of-work/difficulty.ts'
export { /** @deprecated Internal, with no public replacement. */ nextBits } from '../../protocols/proof-of-work/difficulty.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ proofOfWorkInvariants } from '../../protocols/proof-of-work/invariants.ts'
export { /** @deprecated Internal. `synod simulate` checks the invariants. */ type ProofOfWorkNode } from '../../protocols/proof-of-work/invariants.ts'
export { /** @deprecated Internal, with no public replacement. */ type Ask } from '../../protocols/proof-of-work/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Blocks } from '../../protocols/proof-of-work/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Head } from '../../protocols/proof-of-work/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Pay } from '../../protocols/proof-of-work/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ type Recorded } from '../../protocols/proof-of-work/messages.ts'
export { /** @deprecated Internal, with no public replacement. */ mostWork } from '../../protocols/proof-of-work/most-work.ts'
export { /** @deprecated Internal. Derive the type from `ProofOfWork`. */ type Branch } from '../../protocols/proof-of-work/most-work.ts'
export { /** @deprecated Internal, with no public replacement. */ genesisOf } from '../../protocols/proof-of-work/state.ts'
export { /** @deprecated The constructor creates the state. */ initialState } from '../../protocols/proof-of-work/state.ts'
