// The deprecated exports of `synod/bitcoin`. An earlier release exported each of these names, which has since been
// renamed or made internal. Removing a name would break the programs that import it, so the entry point (../bitcoin.ts)
// re-exports this file.
//
// Each deprecation comment names the replacement, if any. It stands inside the braces, to apply only to this import
// path, and not to Synod's own use of the same code.

export { /** @deprecated Use `ChainReader`. */ deobfuscate } from '../../chain/bitcoin/block-file.ts'
export { /** @deprecated Use `ChainReader`. */ openBlockFile } from '../../chain/bitcoin/block-file.ts'
export { /** @deprecated Use `ChainReader`. */ type BlockFile } from '../../chain/bitcoin/block-file.ts'
export { /** @deprecated Use `ChainReader`. */ type FileEntry } from '../../chain/bitcoin/block-file.ts'
export { /** @deprecated Use `ChainReader`. */ BlockReader } from '../../chain/bitcoin/block-reader.ts'
export { /** @deprecated Use `ChainReader`. */ checkBlock } from '../../chain/bitcoin/block.ts'
export { /** @deprecated Use `ChainReader`. */ checkHeight } from '../../chain/bitcoin/block.ts'
export { /** @deprecated Use `ChainReader`. */ readBlock } from '../../chain/bitcoin/block.ts'
export { /** @deprecated Internal, with no public replacement. */ type Block } from '../../chain/bitcoin/block.ts'
export { /** @deprecated Internal, with no public replacement. */ merkleRoot } from '../../chain/bitcoin/merkle-tree.ts'
export { /** @deprecated Internal, with no public replacement. */ type MerkleRoot } from '../../chain/bitcoin/merkle-tree.ts'
export { /** @deprecated Use `HeaderTree`. */ requiredBits } from '../../chain/bitcoin/rules.ts'
export { /** @deprecated Internal, with no public replacement. */ headerBytes } from '../../chain/double-sha256.ts'
