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

// To mine a block, a node hashes its header with one "nonce" (an arbitrary number) after another, until the hash, read
// as a number, is at most the "target". The lower the target, the more work that takes.

/** A candidate block, before the miner has found a nonce. */
export interface BlockContent extends Omit<ChainBlock, 'id'> {
  readonly parent: BlockId
  /** The miner, which receives the reward. */
  readonly producer: NodeId
  /** The timestamp, in seconds since the Unix epoch. */
  readonly time: number
  /** The target, in Bitcoin's 32-bit compact form. `targetOf` expands it. */
  readonly bits: number
}

export interface Block extends BlockContent {
  /** The header's hash, which commits to the whole block. */
  readonly id: BlockId
  readonly nonce: number
}

const version = 1
const headerBytes = 80
/** The nonce is the header's last field, and has four bytes. */
const nonceOffset = headerBytes - 4
const blockIdBytes = 32
/** Minimum encoded size of a payment. */
const leastPaymentBytes = 40

/**
 * Builds the 80-byte header in Bitcoin's layout, with the nonce in the last four bytes left at zero. In place of the
 * payments it has their Merkle root, so the cost of a hash does not depend on their number.
 */
export function headerOf(content: BlockContent): Uint8Array {
  const out = new Writer(headerBytes)
  out.u32(version)
  out.raw(digestBytes(content.parent))
  out.raw(digestBytes(rootOf(content)))
  out.u32(content.time)
  out.u32(content.bits)
  out.u32(0)
  // The header fills the buffer exactly.
  return out.control
}

/**
 * The Merkle root, a single hash that covers the block's producer and payments. If it left out the producer, another
 * miner could put its own name on a solved block and claim the reward.
 */
function rootOf({ producer, payments }: BlockContent): Digest {
  const leaves = payments.map((payment) => {
    const out = new Writer(256)
    writePayment(payment, out)
    return out.written
  })
  return merkleRoot([encodeUtf8(producer), ...leaves])
}

/** The double SHA-256 of the header with this nonce. Read as a number, it must not exceed the target. */
export function hashOf(header: Uint8Array, nonce: number): Digest {
  const withNonce = header.slice()
  new DataView(withNonce.buffer).setUint32(nonceOffset, nonce, true)

  const hasher = new DoubleSha256()
  hasher.header(withNonce)
  return digestOfWords(hasher.hash)
}

export function isSolved(hash: Digest, target: bigint): boolean {
  return BigInt(`0x${hash}`) <= target
}

export function blockOf(content: BlockContent, nonce: number): Block {
  return { ...content, nonce, id: hashOf(headerOf(content), nonce) }
}

/**
 * Whether the block's hash meets the target that the block states, and that target is no easier than `easiest`, the
 * compact target of the genesis block. This check needs no other block, so it keeps blocks without work out of memory.
 * Whether the stated target is the right one for the block's branch is checked later.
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

/** The ID is not sent but computed from the content, so that a block cannot claim another block's ID. */
export function readBlock(input: Reader): Block {
  const parent = digestOfBytes(Array.from({ length: blockIdBytes }, () => input.u8()))
  const producer = input.text()
  const time = input.u32()
  const bits = input.u32()
  const nonce = input.u32()
  const payments = readList(input, leastPaymentBytes, readPayment)
  return blockOf({ parent, producer, payments, time, bits }, nonce)
}
