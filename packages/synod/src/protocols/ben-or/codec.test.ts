import { expect, test } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { benOrCodec } from './codec.ts'
import type { Durable, Message } from './messages.ts'

// Tests the binary encoding for Ben-Or's consensus algorithm, in which the nodes agree on one bit.

/**
 * The messages that a node also writes to its disk, as _records_: its three kinds of votes, and its decision. A vote
 * for '?' means that the node has no bit to vote for.
 */
const records: Durable[] = [
  { type: 'report', round: 1, value: 0 },
  // A round that does not fit into 32 bits.
  { type: 'proposal', round: 2 ** 40, value: '?' },
  { type: 'proposal', round: 2, value: 1 },
  { type: 'confirmation', round: 3, value: '?' },
  { type: 'decided', round: 4, value: 1 },
]
/** `missing` asks a peer to resend its votes. It is the only message that is never a record. */
const messages: Message[] = [...records, { type: 'missing', round: 5 }]

/** Encodes a message. Records have the same encoding. */
function encode(message: Message): Uint8Array {
  const writer = new Writer()
  benOrCodec.message(message, writer)
  const buffer = writer.control
  return buffer.slice(0, writer.length)
}

const decodeMessage = (bytes: Uint8Array): Message => benOrCodec.readMessage(new Reader(bytes))
const decodeRecord = (bytes: Uint8Array): Durable => benOrCodec.readRecord(new Reader(bytes))

test('messages and records survive a round trip', () => {
  for (const message of messages) expect(decodeMessage(encode(message))).toEqual(message)
  for (const record of records) expect(decodeRecord(encode(record))).toEqual(record)
})

test('invalid bytes throw Malformed', () => {
  const report: Message = { type: 'report', round: 1, value: 0 }
  // The encoding is one byte for the type, eight bytes for the round (lowest byte first), and one byte for the value.
  const offsets = { type: 0, round: 1, value: 9 }
  const reportWithByte = (field: keyof typeof offsets, byte: number): Uint8Array => {
    const bytes = encode(report)
    bytes[offsets[field]] = byte
    return bytes
  }

  const unknownType = 9
  expect(() => decodeMessage(reportWithByte('type', unknownType))).toThrow(Malformed)
  expect(() => decodeMessage(reportWithByte('round', 0))).toThrow('no round 0')
  expect(() => decodeMessage(reportWithByte('value', 2))).toThrow('expected a bit, but got 2')

  const truncated = encode(report).slice(0, 5)
  expect(() => decodeMessage(truncated)).toThrow(Malformed)

  const notARecord = encode({ type: 'missing', round: 1 })
  expect(() => decodeRecord(notARecord)).toThrow(Malformed)
})
