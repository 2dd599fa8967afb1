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
  const input = new BlockReader(bytes)
  const transaction = readTransaction(input)
  if (input.left > 0) throw new Malformed(`${input.left} bytes follow the transaction`)
  return transaction
}

/** Minimum sizes of an input, an output and a transaction. */
const inputBytesMin = 41
const outputBytesMin = 9
export const transactionBytesMin = 60

/** The sizes of the fixed-length fields. An outpoint is the transaction ID and output number that an input spends. */
const versionBytes = 4
const segwitMarkerBytes = 2
const outpointBytes = 36
const sequenceBytes = 4
const amountBytes = 8
const lockTimeBytes = 4

/**
 * Reads the next transaction: a version, the SegWit marker (optional), inputs, outputs, witnesses (only with the
 * marker), and a lock time.
 */
export function readTransaction(input: BlockReader, hasher: DoubleSha256 = new DoubleSha256()): Transaction {
  const start = input.at
  input.take(versionBytes)

  // A SegWit transaction keeps its signatures apart, as "witnesses". It is marked by the bytes 0 and 1 at this point.
  const hasWitnesses = input.left > 1 && input.bytes[input.at] === 0 && input.bytes[input.at + 1] === 1
  if (hasWitnesses) input.take(segwitMarkerBytes)

  const inputsStart = input.at
  // Each input is an outpoint, a script and a sequence number.
  const inputCount = input.count(inputBytesMin)
  if (inputCount === 0) throw new Malformed(`a transaction without inputs at offset ${start}`)

  let coinbase: Uint8Array | undefined
  for (let i = 0; i < inputCount; i++) {
    const outpoint = input.take(outpointBytes)
    const script = takePrefixedBytes(input)
    if (inputCount === 1 && spendsNothing(outpoint)) coinbase = script
    input.take(sequenceBytes)
  }

  // Each output is an amount and a script.
  const outputCount = input.count(outputBytesMin)
  for (let i = 0; i < outputCount; i++) {
    input.take(amountBytes)
    takePrefixedBytes(input)
  }
  const outputsEnd = input.at

  if (hasWitnesses) skipWitnesses(input, inputCount)
  const lockTime = input.take(lockTimeBytes)

  // The ID covers everything but the marker and the witnesses.
  const { bytes } = input
  const hashed = hasWitnesses
    ? joinBytes([bytes.subarray(start, start + versionBytes), bytes.subarray(inputsStart, outputsEnd), lockTime])
    : bytes.subarray(start, input.at)
  hasher.bytes(hashed)
  return { id: hashText(hasher.hash), size: hashed.length, coinbase }
}

/** Each input has one witness, which is a list of byte strings. */
function skipWitnesses(input: BlockReader, inputCount: number): void {
  for (let i = 0; i < inputCount; i++) {
    // An item has at least one byte, its length.
    const itemCount = input.count(1)
    for (let item = 0; item < itemCount; item++) takePrefixedBytes(input)
  }
}

/** Reads a length, and then that many bytes. */
function takePrefixedBytes(input: BlockReader): Uint8Array {
  return input.take(input.count(1))
}

/**
 * Whether an input spends no real output, as only a coinbase does. Its outpoint is then 32 zeros and four 0xff bytes.
 */
function spendsNothing(outpoint: Uint8Array): boolean {
  const idBytes = 32
  return outpoint.every((byte, i) => byte === (i < idBytes ? 0 : 0xff))
}
