import { SynodError } from '../../core/index.ts'
import { DoubleSha256, headerBytes } from '../double-sha256.ts'
import type { BlockReader } from './block-reader.ts'
import { readHeader } from './header.ts'
import { merkleRoot } from './merkle-tree.ts'
import type { Network } from './networks.ts'
import { readTransaction, transactionBytesMin } from './transaction.ts'
import type { Transaction } from './transaction.ts'

/** A parsed Bitcoin block. Its first transaction is the coinbase, which pays the miner. */
export interface Block {
  /** The 80-byte header, as a view of the input. */
  readonly header: Uint8Array
  readonly transactions: readonly Transaction[]
}

/** The reason why a block is invalid. */
export type BlockProblem = 'no-coinbase' | 'repeated-transactions' | 'wrong-merkle-root' | 'wrong-height'

/**
 * Thrown when a block's transactions are invalid or do not match its header. The header may still be valid, because
 * another copy of the block may have the correct transactions.
 */
export class InvalidBlock extends SynodError<{ readonly code: BlockProblem }> {
  override readonly name = 'InvalidBlock'
}

/** Parses a serialized block, or throws `Malformed`. Use `checkBlock` to validate it. */
export function readBlock(input: BlockReader): Block {
  const header = input.take(headerBytes)
  const transactions: Transaction[] = []
  const hasher = new DoubleSha256()
  for (let left = input.count(transactionBytesMin); left > 0; left--) transactions.push(readTransaction(input, hasher))
  return { header, transactions }
}

/**
 * Throws `InvalidBlock` unless exactly these transactions belong to the header. Scripts and amounts are not checked.
 */
export function checkBlock({ header, transactions }: Block): void {
  // A coinbase cannot be mistaken for an inner node of the Merkle tree.
  const coinbases = transactions.filter(({ coinbase }) => coinbase !== undefined).length
  if (coinbases !== 1 || transactions[0]?.coinbase === undefined)
    throw new InvalidBlock('its first transaction, and no other, must be a coinbase', { code: 'no-coinbase' })

  const { root, repeats } = merkleRoot(transactions.map(({ id }) => id))
  const expected = readHeader(header).merkleRoot
  if (root !== expected) {
    const message = `its transactions have the Merkle root ${root}, but its header has ${expected}`
    throw new InvalidBlock(message, { code: 'wrong-merkle-root' })
  }

  if (repeats)
    throw new InvalidBlock('it repeats transactions; a copy without them may be valid', {
      code: 'repeated-transactions',
    })
}

/** Throws `InvalidBlock` unless the coinbase starts with the block's height, once BIP 34 is active. */
export function checkHeight(coinbase: Uint8Array, height: number, network: Network): void {
  if (height < network.versionHeights[0]) return
  if (heightScript(height).every((byte, i) => byte === coinbase[i])) return

  throw new InvalidBlock(`its coinbase does not begin with its height ${height}`, { code: 'wrong-height' })
}

/** A script that pushes the number: one opcode up to 16, otherwise a length and sign-magnitude bytes. */
function heightScript(height: number): number[] {
  // The opcodes for the numbers 1 to 16 follow 0x50.
  if (height <= 16) return [height === 0 ? 0 : 0x50 + height]

  const bytes: number[] = []
  for (let rest = height; rest > 0; rest = Math.floor(rest / 256)) bytes.push(rest % 256)
  // The highest bit of the last byte is the sign, so add a byte if the number needs that bit.
  if ((bytes.at(-1) ?? 0) >= 0x80) bytes.push(0)
  return [bytes.length, ...bytes]
}
