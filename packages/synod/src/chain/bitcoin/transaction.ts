import { joinBytes, Malformed } from '../../core/index.ts'
import { DoubleSha256, hashText } from '../double-sha256.ts'
import { BlockReader } from './block-reader.ts'

/** The parts of a Bitcoin transaction that the checks need. */
export interface Transaction {
  /** The transaction ID: the hash of the transaction without SegWit data, as Bitcoin's tools print it. */
  readonly id: string
  /** The size of the transaction without SegWit data, in bytes. */
  readonly size: number
  /** The input script if this is a coinbase, the first transaction of a block. Otherwise undefined. */
  readonly coinbase: Uint8Array | undefined
}

/**
 * Parses a transaction from `bitcoin-cli getrawtransaction`, after its hex output has been decoded to bytes. Throws
 * `Malformed` unless the bytes are exactly one transaction.
 */
export function parseTransaction(bytes: Uint8Array): Transaction {
  const reader = new BlockReader(bytes)
  const transaction = readTransaction(reader)
  if (reader.left > 0) throw new Malformed(`${reader.left} bytes follow the transaction`)
  return transaction
}

/** The sizes of the fixed-length fields. An outpoint is the transaction ID and output number that an input spends. */
const versionBytes = 4
const segwitMarkerBytes = 2
const outpointBytes = 36
const sequenceBytes = 4
const amountBytes = 8
const lockTimeBytes = 4
/** A script or a list begins with its length, which takes at least one byte. */
const lengthBytesMin = 1

// The minimum sizes of list elements. `reader.count` takes such a size: it reads the length of a list, and throws if
// the remaining bytes cannot hold that many elements.
const inputBytesMin = outpointBytes + lengthBytesMin + sequenceBytes
const outputBytesMin = amountBytes + lengthBytesMin
/** A version (4), a list with one input (1 + 41), a list with one output (1 + 9), and a lock time (4). */
export const transactionBytesMin = 60

/**
 * Reads the next transaction: a version, the SegWit marker (optional), inputs, outputs, witnesses (only with the
 * marker), and a lock time.
 */
export function readTransaction(reader: BlockReader, hasher: DoubleSha256 = new DoubleSha256()): Transaction {
  const start = reader.at
  reader.take(versionBytes)

  // A SegWit transaction keeps its signatures apart, as "witnesses". It is marked by the bytes 0 and 1 at this point.
  const hasWitnesses = reader.left > 1 && reader.bytes[reader.at] === 0 && reader.bytes[reader.at + 1] === 1
  if (hasWitnesses) reader.take(segwitMarkerBytes)

  const inputsStart = reader.at
  // Each input is an outpoint, a script and a sequence number.
  const inputCount = reader.count(inputBytesMin)
  if (inputCount === 0) throw new Malformed(`a transaction without inputs at offset ${start}`)

  let coinbase: Uint8Array | undefined
  for (let i = 0; i < inputCount; i++) {
    const outpoint = reader.take(outpointBytes)
    const script = takePrefixedBytes(reader)
    if (inputCount === 1 && spendsNothing(outpoint)) coinbase = script
    reader.take(sequenceBytes)
  }

  // Each output is an amount and a script.
  const outputCount = reader.count(outputBytesMin)
  for (let i = 0; i < outputCount; i++) {
    reader.take(amountBytes)
    takePrefixedBytes(reader)
  }
  const outputsEnd = reader.at

  if (hasWitnesses) skipWitnesses(reader, inputCount)
  const lockTime = reader.take(lockTimeBytes)

  // The ID covers everything but the marker and the witnesses.
  const { bytes } = reader
  const hashed = hasWitnesses
    ? joinBytes([bytes.subarray(start, start + versionBytes), bytes.subarray(inputsStart, outputsEnd), lockTime])
    : bytes.subarray(start, reader.at)
  hasher.bytes(hashed)
  return { id: hashText(hasher.hash), size: hashed.length, coinbase }
}

/** Each input has one witness, which is a list of byte strings. */
function skipWitnesses(reader: BlockReader, inputCount: number): void {
  for (let i = 0; i < inputCount; i++) {
    // An item has at least one byte, its length.
    const itemCount = reader.count(lengthBytesMin)
    for (let item = 0; item < itemCount; item++) takePrefixedBytes(reader)
  }
}

/** Reads a length, and then that many bytes. */
function takePrefixedBytes(reader: BlockReader): Uint8Array {
  return reader.take(reader.count(1))
}

/**
 * Whether an input spends no real output, as only a coinbase does. Its outpoint is then 32 zeros and four 0xff bytes.
 */
function spendsNothing(outpoint: Uint8Array): boolean {
  const idBytes = 32
  return outpoint.every((byte, i) => byte === (i < idBytes ? 0 : 0xff))
}
