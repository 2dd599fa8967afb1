// Reads the files in which Bitcoin software stores headers or blocks: those of Bitcoin Core, the reference node, those
// of the Electrum wallet, and plain dumps. Both programs fill parts of their files with zeros, which hold no data.

import { Malformed } from '../../core/index.ts'
import { headerBytes } from '../double-sha256.ts'
import { BlockReader } from './block-reader.ts'
import { checkBlock, readBlock } from './block.ts'
import type { Block } from './block.ts'
import { headerHash, readHeader } from './header.ts'
import { networks } from './networks.ts'
import type { Network } from './networks.ts'

/** One entry in a file: a header, with or without its block. */
export interface FileEntry {
  readonly offset: number
  readonly header: Uint8Array
  readonly block: Block | undefined
}

/** An opened file of headers or blocks. */
export interface BlockFile {
  /** The network, if the file has magic bytes that identify it. */
  readonly network: Network | undefined
  /** The height of the first header, if the file begins with empty slots for earlier ones, as Electrum's does. */
  readonly height: number | undefined
  /** Empty slots and reserved space are skipped. Throws `Malformed` where the file is damaged. */
  readonly entries: Iterable<FileEntry>
}

/** Bitcoin Core obfuscates its block files by XOR with a repeating key of this length, which it keeps in `xor.dat`. */
export const keyBytes = 8

/** In `blk*.dat`, each block is preceded by a frame: four magic bytes that name the network, and the block's length. */
const magicBytes = 4
const frameBytes = 8

/**
 * Detects a file's format: consecutive 80-byte headers, consecutive blocks, or blocks framed by magic bytes and a
 * length, as in Bitcoin Core's `blk*.dat`. Throws `Malformed` for anything else.
 */
export function openBlockFile(bytes: Uint8Array): BlockFile {
  const network = networkAt(bytes, 0)
  if (network !== undefined) return { network, height: undefined, entries: readFramedBlocks(bytes, network) }

  // Bitcoin Core and Electrum both reserve space before they write anything.
  const isUnwritten = bytes.length > 0 && isAllZero(bytes, 0, bytes.length)
  if (isUnwritten) return { network: undefined, height: undefined, entries: [] }

  if (beginsWithBlock(bytes)) return { network: undefined, height: undefined, entries: readBlocks(bytes) }

  return openHeaderFile(bytes)
}

/** Opens a file that is in no other format, and so must consist of headers. */
function openHeaderFile(bytes: Uint8Array): BlockFile {
  const leftover = bytes.length % headerBytes
  if (leftover > 0 && beginsWithHeaders(bytes))
    throw new Malformed(`the last header is truncated after ${leftover} of ${headerBytes} bytes`)
  if (bytes.length === 0 || leftover > 0) {
    throw new Malformed(
      `${bytes.length} bytes are neither 80-byte headers nor blocks. If Bitcoin Core 28 or newer wrote the file, ` +
        'it is obfuscated with the key in xor.dat, a file in the same folder',
    )
  }

  // Electrum leaves an empty slot for each earlier header that it has not downloaded, so their number is the height.
  let firstOffset = 0
  while (isAllZero(bytes, firstOffset, headerBytes)) firstOffset += headerBytes
  const height = firstOffset === 0 ? undefined : firstOffset / headerBytes
  return { network: undefined, height, entries: readHeaders(bytes) }
}

/** Undoes the obfuscation of Bitcoin Core's block files, in place. Reserved space is not obfuscated, and stays zero. */
export function deobfuscate(bytes: Uint8Array, key: Uint8Array): void {
  if (key.length !== keyBytes) throw new Malformed(`the obfuscation key has ${key.length} bytes: expected ${keyBytes}`)

  // `keyBytes` is a power of two, so the mask computes `i % keyBytes`.
  for (let i = 0; i < bytes.length; i++) bytes[i] = (bytes[i] ?? 0) ^ (key[i & (keyBytes - 1)] ?? 0)

  const hasFrames = networkAt(bytes, 0) !== undefined
  if (hasFrames) restoreReservedSpace(bytes, key)
}

/**
 * Bitcoin Core does not obfuscate the zeros of its reserved space, so the XOR has turned them into bytes of the key.
 * This sets them back to zero. It skips the blocks, where a byte may equal the key by chance, and it stops at the first
 * byte that is neither in a block nor reserved.
 */
function restoreReservedSpace(bytes: Uint8Array, key: Uint8Array): void {
  let at = 0
  while (at < bytes.length) {
    const isFrame = at + frameBytes <= bytes.length && networkAt(bytes, at) !== undefined
    if (isFrame) {
      at += frameBytes + blockLengthAt(bytes, at)
      continue
    }

    const isReserved = bytes[at] === 0 || bytes[at] === key[at % keyBytes]
    if (!isReserved) return
    bytes[at] = 0
    at++
  }
}

function* readHeaders(bytes: Uint8Array): Generator<FileEntry> {
  for (let offset = 0; offset < bytes.length; offset += headerBytes) {
    if (isAllZero(bytes, offset, headerBytes)) continue
    yield { offset, header: bytes.subarray(offset, offset + headerBytes), block: undefined }
  }
}

function* readBlocks(bytes: Uint8Array): Generator<FileEntry> {
  const input = new BlockReader(bytes)
  while (input.left > 0) {
    const offset = input.at
    const block = readBlock(input)
    yield { offset, header: block.header, block }
  }
}

function* readFramedBlocks(bytes: Uint8Array, network: Network): Generator<FileEntry> {
  for (let at = 0; at < bytes.length;) {
    // Skip reserved space.
    if (bytes[at] === 0) {
      while (bytes[at] === 0) at++
      continue
    }

    if (networkAt(bytes, at) !== network) throw new Malformed(`expected a ${network.name} block at offset ${at}`)
    const length = blockLengthAt(bytes, at)
    const offset = at + frameBytes
    if (length > bytes.length - offset) throw new Malformed(`the block at offset ${at} is truncated`)

    const input = new BlockReader(bytes, offset, offset + length)
    const block = readBlock(input)
    if (input.left > 0) throw new Malformed(`${input.left} bytes follow the block at offset ${at}`)

    yield { offset, header: block.header, block }
    at = offset + length
  }
}

function blockLengthAt(bytes: Uint8Array, frameStart: number): number {
  return new BlockReader(bytes, frameStart + magicBytes).u32()
}

/** The network whose magic bytes are at this offset, if any. */
function networkAt(bytes: Uint8Array, at: number): Network | undefined {
  if (at + magicBytes > bytes.length) return undefined

  // This is called for every byte of reserved space, so compare the first byte before reading all four.
  const firstByte = bytes[at]
  return networks.find(({ magic }) => (magic & 0xff) === firstByte && magic === new BlockReader(bytes, at).u32())
}

/** Whether the file begins with a block. Other data is very unlikely to have a matching Merkle root. */
function beginsWithBlock(bytes: Uint8Array): boolean {
  try {
    checkBlock(readBlock(new BlockReader(bytes)))
    return true
  } catch {
    return false
  }
}

/** Whether the file begins with two headers, of which the second links to the first. */
function beginsWithHeaders(bytes: Uint8Array): boolean {
  if (bytes.length < 2 * headerBytes) return false
  return readHeader(bytes, headerBytes).previous === headerHash(bytes.subarray(0, headerBytes))
}

function isAllZero(bytes: Uint8Array, from: number, length: number): boolean {
  for (let i = from; i < from + length; i++) if (bytes[i] !== 0) return false
  return true
}
