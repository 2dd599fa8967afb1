import { describe, expect, test } from 'vitest'
import { Malformed, Reader, Writer, type Codec } from '../../core/index.ts'
import { oralMessagesCodec, signedMessagesCodec } from '../byzantine-generals/index.ts'
import { dolevStrongCodec } from '../dolev-strong/index.ts'
import type { Joined, LockStepMessage } from './messages.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`. Method: one message of each
// type, intact, truncated and modified.

const signature = Uint8Array.of(1, 2, 3)
// Messages of the algorithms that run in lock step. A `said` message carries one of them.
const signed = { value: 'red', signatures: [{ signer: 'a', signature }] }
const oral = { path: ['a', 'b'], order: 'attack' }

/** The bytes that `write` produces. */
function written(write: (out: Writer) => void): Uint8Array {
  const out = new Writer()
  write(out)
  return out.written.slice()
}

/** Defines the tests for one algorithm's codec. `message` is a sample of that algorithm's messages. */
function testMessages<Message>(codec: Codec<LockStepMessage<Message>, Joined>, message: Message): void {
  const begin = { type: 'begin', instance: 'x' } as const
  const said = { type: 'said', instance: 'x', round: 3, message } as const

  test.each([begin, said])('$type survives a round trip', (sent) => {
    const input = new Reader(written((out) => codec.message(sent, out)))

    expect(codec.readMessage(input)).toEqual(sent)
    input.done() // Throws if bytes are left over.
  })

  test.each([begin, said])('a truncated $type is rejected', (sent) => {
    const bytes = written((out) => codec.message(sent, out))

    for (let length = 0; length < bytes.length; length++)
      expect(() => codec.readMessage(new Reader(bytes.slice(0, length)))).toThrow(Malformed)
  })

  test('round 0 is rejected', () => {
    const bytes = written((out) => codec.message({ ...said, round: 0 }, out))

    expect(() => codec.readMessage(new Reader(bytes))).toThrow('no round 0')
  })

  test('an unknown type is rejected', () => {
    const unknownType = 9
    const emptyInstanceName = [0, 0, 0, 0]
    const bytes = Uint8Array.of(unknownType, ...emptyInstanceName)

    expect(() => codec.readMessage(new Reader(bytes))).toThrow('unknown lock-step message type 9')
  })
}

describe('oral messages', () => {
  testMessages(oralMessagesCodec, oral)
})

describe('signed messages', () => {
  testMessages(signedMessagesCodec, signed)
})

describe('Dolev–Strong messages', () => {
  testMessages(dolevStrongCodec, signed)
})

// All algorithms have the same journal records, so one codec stands for all.
test.each<Joined>([
  { type: 'joined', instance: 'x' },
  { type: 'joined', instance: 'x', decision: 'red' },
  { type: 'joined', instance: 'x', decision: '' },
  { type: 'joined', instance: 'x', decision: null },
])('a journal record survives a round trip: %j', (record) => {
  const bytes = written((out) => dolevStrongCodec.record(record, out))

  expect(dolevStrongCodec.readRecord(new Reader(bytes))).toEqual(record)
})

test.each(['[', '{}', '["x"]', '["x", 1]'])('a decision that is stored as %s is rejected', (json) => {
  // A decision is stored in place of the instance's name, as this prefix and `[instance, decision]` in JSON.
  const bytes = written((out) => dolevStrongCodec.record({ type: 'joined', instance: `\0decided ${json}` }, out))

  expect(() => dolevStrongCodec.readRecord(new Reader(bytes))).toThrow(Malformed)
})

test('a record of an unknown type is rejected', () => {
  expect(() => dolevStrongCodec.readRecord(new Reader(Uint8Array.of(3)))).toThrow('unknown lock-step record type 3')
})
