/**
 * Validates Bitcoin headers, blocks and Merkle proofs without running a Bitcoin node.
 *
 * ```ts
 * const reader = new ChainReader({ now: Date.now() / 1000 })
 * reader.read(headers, 'headers.dat')
 * const proof = readProof(bytes) // decoded from the output of `bitcoin-cli gettxoutproof`
 * reader.tree?.find(headerHash(proof.header)) // the block that contains the payment
 * openQuestions(proof, parseTransaction(payment)) // [] if the proof is conclusive
 * ```
 *
 * `HeaderTree` validates individual headers and tracks all forks. `ChainReader` reads headers and blocks from files.
 *
 * @module
 */
export { InvalidBlock } from '../chain/bitcoin/block.ts'
export { ChainReader, type ReaderOptions } from '../chain/bitcoin/chain-reader.ts'
export { HeaderTree, InvalidHeader, type TreeOptions } from '../chain/bitcoin/header-tree.ts'
export { headerHash, writeHeader, type Header } from '../chain/bitcoin/header.ts'
export { openQuestions, readProof, type MerkleProof, type OpenQuestion } from '../chain/bitcoin/merkle-proof.ts'
export { mainnet, type Network } from '../chain/bitcoin/networks.ts'
export { parseTransaction, type Transaction } from '../chain/bitcoin/transaction.ts'
