import { Malformed, readWords } from '../../core/index.ts'
import { DoubleSha256, hashText, headerBytes } from '../double-sha256.ts'
import { BlockReader } from './block-reader.ts'
import { readHeader } from './header.ts'
import { isSame } from './merkle-tree.ts'
import type { Transaction } from './transaction.ts'

// A Bitcoin block's header commits to the block's transactions through a Merkle tree. The leaves are the transactions'
// IDs, which are their hashes. Each inner node is the hash of its two children, and the header holds the root. A Merkle
// proof (BIP 37) shows that some transactions are in a block, by giving just enough of the tree to recompute the root.

/** A verified Merkle proof. */
export interface MerkleProof {
  readonly header: Uint8Array
  /** The number of transactions in the block. The header does not confirm it, so it is only the prover's claim. */
  readonly transactions: number
  /** The transactions that are proven, with their positions in the block. */
  readonly proven: readonly { readonly id: string; readonly index: number }[]
}

const hashBytes = 32
/** A hash is held as this many 32-bit words. */
const hashWords = 8
/** An inner node is the hash of this many bytes: its two children. */
const nodeBytes = 2 * hashBytes
/** The most transactions that fit in a block: its weight limit of 4,000,000, divided by the smallest weight, 240. */
const transactionsMax = 16_666

/**
 * Parses and verifies a proof from `bitcoin-cli gettxoutproof`, after its hex output has been decoded to bytes. Throws
 * `Malformed` if the proof is invalid.
 */
export function readProof(bytes: Uint8Array): MerkleProof {
  const input = new BlockReader(bytes)
  const header = input.take(headerBytes)
  const transactions = input.u32()
  if (transactions === 0 || transactions > transactionsMax)
    throw new Malformed(`a proof for a block of ${transactions} transactions: expected 1 to ${transactionsMax}`)

  // Two lists follow. `input.count(n)` reads a list's length, and checks that so many elements of n bytes remain.
  const hashes = Array.from({ length: input.count(hashBytes) }, () => readHash(input))
  const flagBytes = input.take(input.count(1))
  if (input.left > 0) throw new Malformed(`${input.left} bytes follow the proof`)

  const walk = new ProofWalk(transactions, hashes, flagBytes)
  const root = hashText(walk.computeRoot())
  const expected = readHeader(header).merkleRoot
  if (root !== expected) throw new Malformed(`the proof leads to the root ${root}, but its header has ${expected}`)
  return { header, transactions, proven: walk.proven }
}

function readHash(input: BlockReader): Int32Array {
  const hash = new Int32Array(hashWords)
  readWords(hash, input.take(hashBytes), 0, hashWords)
  return hash
}

/**
 * A way in which even a valid proof could mislead. Bitcoin hashes transactions and inner nodes in the same way, so a
 * dishonest prover can misstate the depth of the tree:
 *
 * - `inner-node`: the tree is really deeper, and the proven "transaction ID" is an inner node.
 * - `depth`: the tree is really shallower. A real transaction of 64 bytes poses as an inner node, and the proven ID is
 *   one of its halves. An attacker can craft that half to be the ID of a forged transaction.
 */
export type OpenQuestion = 'inner-node' | 'depth'

/**
 * Returns the ways in which the proof could mislead about one of its transactions, or an empty array if there are none.
 * Pass the parsed transaction if you have it.
 */
export function openQuestions(
  proof: MerkleProof,
  transaction: Pick<Transaction, 'id' | 'size'> | undefined,
): OpenQuestion[] {
  const open: OpenQuestion[] = []

  // If the ID is the hash of data that is not 64 bytes long, it cannot be an inner node.
  if (transaction === undefined || transaction.size === nodeBytes) open.push('inner-node')

  // All leaves are at the same depth. So if the prover added a level, the leaf at index 0 is not the ID of the block's
  // first transaction (the coinbase), but the first half of that transaction's bytes. A proof that includes the leaf
  // lets us check that.
  const first = proof.proven.find(({ index }) => index === 0)
  if (first === undefined || isHalfOfCoinbase(first.id)) open.push('depth')
  return open
}

/**
 * A coinbase transaction spends nothing, so it has zeros where another transaction names the one that it spends. Its
 * first 32 bytes therefore end in 27 zero bytes, which in practice no hash does. An ID is written in hexadecimal with
 * its last byte first, so those zeros are at the start of the text.
 */
function isHalfOfCoinbase(id: string): boolean {
  return id.startsWith('00'.repeat(27))
}

/**
 * Recomputes the root of the tree from a proof. The proof describes a depth-first walk from the root, with one flag bit
 * for each node that is visited:
 *
 * - Flag 0: no proven transaction is at or below this node. The node's hash is the next one in the list of hashes.
 * - Flag 1 on an inner node: visit the children, and compute the node's hash from theirs.
 * - Flag 1 on a leaf: this is a proven transaction. Its ID is the next one in the list of hashes.
 */
class ProofWalk {
  /** Filled by `computeRoot`. */
  readonly proven: { readonly id: string; readonly index: number }[] = []
  private readonly leafCount: number
  private readonly hashes: readonly Int32Array[]
  private readonly flagBytes: Uint8Array
  private readonly hasher = new DoubleSha256()
  private hashesUsed = 0
  private flagsUsed = 0

  constructor(leafCount: number, hashes: readonly Int32Array[], flagBytes: Uint8Array) {
    this.leafCount = leafCount
    this.hashes = hashes
    this.flagBytes = flagBytes
  }

  computeRoot(): Int32Array {
    let rootHeight = 0
    while (this.nodesInRow(rootHeight) > 1) rootHeight++
    const root = this.visit(rootHeight, 0)

    if (this.hashesUsed !== this.hashes.length || Math.ceil(this.flagsUsed / 8) !== this.flagBytes.length)
      throw new Malformed('the proof has more hashes or flags than its tree needs')
    return root
  }

  /** The number of nodes in the row at `height`. The leaves have height 0. */
  private nodesInRow(height: number): number {
    return Math.ceil(this.leafCount / 2 ** height)
  }

  /** Returns the hash of the node at position `index` in the row at `height`. */
  private visit(height: number, index: number): Int32Array {
    const isFlagged = this.nextFlag()
    if (!isFlagged) return this.nextHash()
    if (height > 0) return this.visitChildren(height, index)

    const id = this.nextHash()
    this.proven.push({ id: hashText(id), index })
    return id
  }

  private visitChildren(height: number, index: number): Int32Array {
    const left = this.visit(height - 1, 2 * index)
    // If a row has an odd number of nodes, its last node is paired with itself.
    const hasRightChild = 2 * index + 1 < this.nodesInRow(height - 1)
    if (!hasRightChild) return this.hashPair(left, left)

    const right = this.visit(height - 1, 2 * index + 1)
    // Two equal children hash like a single child that is paired with itself. Accepting them would let a prover claim
    // transactions beyond the end of the block (CVE-2012-2459).
    if (isSame(left, right)) throw new Malformed('the proof repeats a node of its tree')
    return this.hashPair(left, right)
  }

  private hashPair(left: Int32Array, right: Int32Array): Int32Array {
    this.hasher.pair(left, right)
    // The hasher reuses its result buffer.
    return this.hasher.hash.slice()
  }

  /** Flags are packed eight to a byte, lowest bit first. A missing flag reads as 0, and `computeRoot` then throws. */
  private nextFlag(): boolean {
    const byte = this.flagBytes[this.flagsUsed >> 3] ?? 0
    const bit = (byte >> (this.flagsUsed & 7)) & 1
    this.flagsUsed++
    return bit === 1
  }

  private nextHash(): Int32Array {
    const hash = this.hashes[this.hashesUsed++]
    if (hash === undefined) throw new Malformed('the proof has fewer hashes than its tree needs')
    return hash
  }
}
