import { recognizeInAllCopies, SynodError } from '../../core/index.ts'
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
  static {
    recognizeInAllCopies(this, 'InvalidBlock')
  }

  override readonly name = 'InvalidBlock'
}

/** Parses a serialized block, or throws `Malformed`. Use `checkBlock` to validate it. */
export function readBlock(input: BlockReader): Block {
  const header = input.take(headerBytes)
  const transactions: Transaction[] = []
  const hasher = new DoubleSha256()
  const count = input.count(transactionBytesMin)
  for (let i = 0; i < count; i++) transactions.push(readTransaction(input, hasher))
  return { header, transactions }
}

/**
 * Throws `InvalidBlock` unless exactly these transactions belong to the header. Scripts and amounts are not checked.
 */
export function checkBlock({ header, transactions }: Block): void {
  // The header commits to the root of a Merkle tree of the transactions. An attacker could present inner nodes of that
  // tree as if they were the transactions. Requiring a coinbase prevents it, because no inner node looks like one.
  const coinbases = transactions.filter(({ coinbase }) => coinbase !== undefined).length
  if (coinbases !== 1 || transactions[0]?.coinbase === undefined)
    throw new InvalidBlock('its first transaction, and no other, must be a coinbase', { code: 'no-coinbase' })

  const { root, repeats } = merkleRoot(transactions.map(({ id }) => id))
  const expected = readHeader(header).merkleRoot
  if (root !== expected) {
    const message = `its transactions have the Merkle root ${root}, but its header has ${expected}`
    throw new InvalidBlock(message, { code: 'wrong-merkle-root' })
  }

  // Repeating the last transactions of a valid block can leave its root unchanged, so the root does not reveal it.
  if (repeats)
    throw new InvalidBlock('it repeats transactions; a copy without them may be valid', {
      code: 'repeated-transactions',
    })
}

/**
 * `coinbase` is the input script of a block's first transaction. Throws `InvalidBlock` unless that script starts with
 * the block's height, where BIP 34 requires that.
 */
export function checkHeight(coinbase: Uint8Array, height: number, network: Network): void {
  // The rule came with version 2 of blocks. `versionHeights` says from where the versions 2, 3 and 4 are required.
  const [version2Height] = network.versionHeights
  if (height < version2Height) return
  if (heightScript(height).every((byte, i) => byte === coinbase[i])) return

  throw new InvalidBlock(`its coinbase does not begin with its height ${height}`, { code: 'wrong-height' })
}

/** The bytes with which Bitcoin's script language pushes this number. */
function heightScript(height: number): number[] {
  // Small numbers have their own opcodes: 0x00 for 0, and 0x51 to 0x60 for 1 to 16.
  if (height <= 16) return [height === 0 ? 0 : 0x50 + height]

  // A larger number is written as a length, followed by its bytes, the lowest first.
  const bytes: number[] = []
  for (let rest = height; rest > 0; rest = Math.floor(rest / 256)) bytes.push(rest % 256)
  // The highest bit of the last byte is the sign, so add a byte if the number needs that bit.
  if ((bytes.at(-1) ?? 0) >= 0x80) bytes.push(0)
  return [bytes.length, ...bytes]
}
