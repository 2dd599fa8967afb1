import {
  digestBytes,
  digestOfBytes,
  merkleRoot,
  readPayment,
  targetOf,
  writePayment,
  type BlockId,
  type ChainBlock,
} from '../../chain/index.ts'
import { digestOfWords } from '../../chain/bytes.ts'
import { DoubleSha256 } from '../../chain/double-sha256.ts'
import { encodeUtf8, readList, writeList, Writer, type Digest, type NodeId, type Reader } from '../../core/index.ts'

/** A candidate block, before the miner has found a nonce. */
export interface BlockContent extends Omit<ChainBlock, 'id'> {
  readonly parent: BlockId
  /** The miner, which receives the reward. */
  readonly producer: NodeId
  /** The timestamp, in seconds since the Unix epoch. */
  readonly time: number
  /** The target in its compact form. */
  readonly bits: number
}

export interface Block extends BlockContent {
  /** The header's hash, which commits to the whole block. */
  readonly id: BlockId
  readonly nonce: number
}

const version = 1
const headerBytes = 80
const nonceOffset = 76
/** Minimum encoded size of a payment. */
const leastPaymentBytes = 40

/**
 * Builds the 80-byte header in Bitcoin's layout, with the last four bytes reserved for the nonce. It contains only the
 * payments' Merkle root, so the cost of a hash does not depend on their number.
 */
export function headerOf(content: BlockContent): Uint8Array {
  const out = new Writer(headerBytes)
  out.u32(version)
  out.raw(digestBytes(content.parent))
  out.raw(digestBytes(rootOf(content)))
  out.u32(content.time)
  out.u32(content.bits)
  out.u32(0)
  return out.control
}

/** The producer is a leaf too. Otherwise another miner could reuse the nonce and claim the reward. */
function rootOf({ producer, payments }: BlockContent): Digest {
  const leaves = payments.map((payment) => {
    const out = new Writer(256)
    writePayment(payment, out)
    return out.control.subarray(0, out.length)
  })
  return merkleRoot([encodeUtf8(producer), ...leaves])
}

/** The double SHA-256 of the header with this nonce. Read as a number, it must not exceed the target. */
export function hashOf(header: Uint8Array, nonce: number): Digest {
  const whole = header.slice()
  new DataView(whole.buffer).setUint32(nonceOffset, nonce, true)

  const hasher = new DoubleSha256()
  hasher.header(whole)
  return digestOfWords(hasher.hash)
}

export function isSolved(hash: Digest, target: bigint): boolean {
  return BigInt(`0x${hash}`) <= target
}

export function blockOf(content: BlockContent, nonce: number): Block {
  return { ...content, nonce, id: hashOf(headerOf(content), nonce) }
}

/**
 * Whether the block meets its stated target, and that target is no easier than the genesis target. This keeps blocks
 * without work out of memory. Whether the target is correct for the block's branch is checked later.
 */
export function hasWork({ id, bits }: Block, easiest: number): boolean {
  const target = targetOf(bits)
  const limit = targetOf(easiest)
  return target !== undefined && limit !== undefined && target <= limit && isSolved(id, target)
}

export function writeBlock({ parent, producer, payments, time, bits, nonce }: Block, out: Writer): void {
  out.raw(digestBytes(parent))
  out.text(producer)
  out.u32(time)
  out.u32(bits)
  out.u32(nonce)
  writeList(payments, writePayment, out)
}

/** Recomputes the ID, so that a block cannot claim another block's ID. */
export function readBlock(input: Reader): Block {
  const parent = digestOfBytes(Array.from({ length: 32 }, () => input.u8()))
  const producer = input.text()
  const time = input.u32()
  const bits = input.u32()
  const nonce = input.u32()
  const payments = readList(input, leastPaymentBytes, readPayment)
  return blockOf({ parent, producer, payments, time, bits }, nonce)
}
