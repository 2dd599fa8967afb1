import { Malformed, readWords } from '../../core/index.ts'
import { DoubleSha256, hashText, headerBytes } from '../double-sha256.ts'
import { BlockReader } from './block-reader.ts'
import { readHeader } from './header.ts'
import { isSame } from './merkle-tree.ts'
import type { Transaction } from './transaction.ts'

/** A proof that transactions are in a block (BIP 37): the paths from them to the header's Merkle root. */
export interface MerkleProof {
  readonly header: Uint8Array
  /** The number of transactions in the block, as claimed by the prover. */
  readonly transactions: number
  /** The transactions that are proven, with their positions in the block. */
  readonly proven: readonly { readonly id: string; readonly index: number }[]
}

/**
 * An ambiguity that a Merkle proof does not rule out. Bitcoin hashes leaves and inner nodes in the same way, and the
 * prover chooses the depth of the tree.
 *
 * - `inner-node`: the ID may be the hash of an inner node rather than of a transaction.
 * - `depth`: a 64-byte transaction may be presented as an inner node, with a forged transaction below it.
 */
export type OpenQuestion = 'inner-node' | 'depth'

/** The most transactions that fit in a block of four million weight units. */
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
  const hashes = Array.from({ length: input.count(32) }, () => {
    const hash = new Int32Array(8)
    readWords(hash, input.take(32), 0, 8)
    return hash
  })
  const flags = input.take(input.count(1))
  if (input.left > 0) throw new Malformed(`${input.left} bytes follow the proof`)
  const walk = new ProofWalk(transactions, hashes, flags)
  const root = hashText(walk.root())
  const expected = readHeader(header).merkleRoot
  if (root !== expected) throw new Malformed(`the proof leads to the root ${root}, but its header has ${expected}`)
  return { header, transactions, proven: walk.proven }
}

/**
 * Returns the ambiguities that the proof leaves about one of its transactions, or an empty array if there are none.
 * Passing the parsed transaction rules out `inner-node`, unless it is exactly 64 bytes long. A proof that also includes
 * the block's coinbase transaction rules out `depth`.
 */
export function openQuestions(
  proof: MerkleProof,
  transaction: Pick<Transaction, 'id' | 'size'> | undefined,
): OpenQuestion[] {
  const open: OpenQuestion[] = []
  if (transaction === undefined || transaction.size === nodeBytes) open.push('inner-node')
  const first = proof.proven.find(({ index }) => index === 0)
  if (first === undefined || isHalfOfCoinbase(first.id)) open.push('depth')
  return open
}

/** The size of an inner node's input: two hashes. */
const nodeBytes = 64

/** If a 64-byte coinbase is read as two hashes, the left one ends in 27 zero bytes, which no real hash does. */
function isHalfOfCoinbase(id: string): boolean {
  return id.startsWith('0'.repeat(54))
}

/** Walks the tree from its root, depth first, as the prover did. */
class ProofWalk {
  readonly proven: { readonly id: string; readonly index: number }[] = []
  private readonly transactions: number
  private readonly hashes: readonly Int32Array[]
  private readonly flags: Uint8Array
  private readonly hasher = new DoubleSha256()
  private hashesUsed = 0
  private flagsUsed = 0

  constructor(transactions: number, hashes: readonly Int32Array[], flags: Uint8Array) {
    this.transactions = transactions
    this.hashes = hashes
    this.flags = flags
  }

  root(): Int32Array {
    let height = 0
    while (this.width(height) > 1) height++
    const root = this.node(height, 0)
    if (this.hashesUsed !== this.hashes.length || Math.ceil(this.flagsUsed / 8) !== this.flags.length)
      throw new Malformed('the proof has more hashes or flags than its tree needs')
    return root
  }

  /** The number of nodes at `height` above the leaves. */
  private width(height: number): number {
    return Math.ceil(this.transactions / 2 ** height)
  }

  private node(height: number, index: number): Int32Array {
    const flagged = ((this.flags[this.flagsUsed >> 3] ?? 0) >> (this.flagsUsed & 7)) & 1
    this.flagsUsed++
    if (height === 0 || flagged === 0) {
      const hash = this.hashes[this.hashesUsed++]
      if (hash === undefined) throw new Malformed('the proof has fewer hashes than its tree needs')
      if (flagged === 1) this.proven.push({ id: hashText(hash), index })
      return hash
    }
    const left = this.node(height - 1, 2 * index)
    let right = left
    if (2 * index + 1 < this.width(height - 1)) {
      right = this.node(height - 1, 2 * index + 1)
      // CVE-2012-2459: only the last node of an odd row may be hashed with itself.
      if (isSame(left, right)) throw new Malformed('the proof repeats a node of its tree')
    }
    this.hasher.pair(left, right)
    return this.hasher.hash.slice()
  }
}
