// Names that `synod/bitcoin` exported in an earlier release, and that have since been renamed or retired. ../bitcoin.ts
// re-exports them, so that existing programs keep working.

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
