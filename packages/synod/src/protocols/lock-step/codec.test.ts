import { expect, test } from 'vitest'
import { Malformed, Reader, Writer, type Codec } from '../../core/index.ts'
import { oralMessagesCodec, signedMessagesCodec } from '../byzantine-generals/index.ts'
import { dolevStrongCodec } from '../dolev-strong/index.ts'
import type { Joined, LockStepMessage } from './messages.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`. Method: one message of each
// type, intact, truncated and modified.

const signature = Uint8Array.of(1, 2, 3)
const signed = { value: 'red', signatures: [{ signer: 'a', signature }] }
const oral = { path: ['a', 'b'], order: 'attack' }

function bytesOf<Message>(
  codec: Codec<LockStepMessage<Message>, Joined>,
  message: LockStepMessage<Message>,
): Uint8Array {
  const out = new Writer()
  codec.message(message, out)
  return out.control.slice(0, out.length)
}

/** Checks the round trip of both message types, and the rejection of truncated and invalid bytes. */
function expectCoded<Message>(codec: Codec<LockStepMessage<Message>, Joined>, message: Message): void {
  const begin = { type: 'begin', instance: 'x' } as const
  const inRound = { type: 'said', instance: 'x', round: 3, message } as const

  for (const sent of [begin, inRound]) {
    const bytes = bytesOf(codec, sent)
    const input = new Reader(bytes)
    expect(codec.readMessage(input)).toEqual(sent)
    input.done()

    for (let length = 0; length < bytes.length; length++)
      expect(() => codec.readMessage(new Reader(bytes.slice(0, length)))).toThrow(Malformed)
  }

  expect(() => codec.readMessage(new Reader(bytesOf(codec, { ...inRound, round: 0 })))).toThrow('no round 0')
  expect(() => codec.readMessage(new Reader(Uint8Array.of(9, 0, 0, 0, 0)))).toThrow('unknown lock-step message type 9')
}

test('messages survive a round trip, and invalid ones are rejected', () => {
  expectCoded(oralMessagesCodec, oral)
  expectCoded(signedMessagesCodec, signed)
  expectCoded(dolevStrongCodec, signed)
})

test.each<Joined>([
  { type: 'joined', instance: 'x' },
  { type: 'joined', instance: 'x', decision: 'red' },
  { type: 'joined', instance: 'x', decision: '' },
  { type: 'joined', instance: 'x', decision: null },
])('a journal record survives a round trip: %j', (record) => {
  const out = new Writer()

  dolevStrongCodec.record(record, out)

  expect(dolevStrongCodec.readRecord(new Reader(out.control.slice(0, out.length)))).toEqual(record)
})

test.each(['[', '{}', '["x"]', '["x", 1]'])('a decision that is stored as %s is rejected', (json) => {
  const out = new Writer()

  // A decision is stored in place of the instance's name, as this prefix and `[instance, decision]` in JSON.
  dolevStrongCodec.record({ type: 'joined', instance: `\0decided ${json}` }, out)

  expect(() => dolevStrongCodec.readRecord(new Reader(out.control.slice(0, out.length)))).toThrow(Malformed)
})

test('a record of an unknown type is rejected', () => {
  expect(() => dolevStrongCodec.readRecord(new Reader(Uint8Array.of(3)))).toThrow('unknown lock-step record type 3')
})
