import fc from 'fast-check'
import { expect, test } from 'vitest'
import { Malformed, Reader, Writer } from '../../core/index.ts'
import { chandraTouegCodec, strongCodec } from './codec.ts'
import type { Durable, Message, StrongMessage } from './messages.ts'

// Goal: messages and records survive a round trip, and invalid bytes throw `Malformed`. Method: generated messages and
// random bytes. A record is what a node stores on disk (`Durable`), whereas `fc.record` generates any object.

const type = <const T extends string>(...names: T[]): fc.Arbitrary<T> => fc.constantFrom(...names)
const number = fc.maxSafeNat()
const node = fc.stringMatching(/^[a-z]{1,3}$/)
const value = fc.record({ origin: node, sequence: number, checksum: fc.nat(), bytes: fc.uint8Array({ maxLength: 9 }) })
const estimate = { estimate: fc.option(value, { nil: undefined }), timestamp: number }
const roundFields = { round: number, again: fc.boolean() }
const stamp = { incarnation: number, sequence: number }
const detector = fc.record({ type: type('detector'), message: fc.record({ type: type('heartbeat', 'ask'), ...stamp }) })

const message: fc.Arbitrary<Message> = fc.oneof(
  fc.record({ type: type('estimate'), ...estimate, ...roundFields }),
  fc.record({ type: type('proposal'), value, ...roundFields }),
  fc.record({ type: type('ack', 'nack', 'round'), ...roundFields }),
  fc.record({ type: type('decision'), value }),
  fc.record({ type: type('broadcast'), message: fc.record({ origin: node, sequence: number, value }) }),
  detector,
)
const record: fc.Arbitrary<Durable> = fc.oneof(
  fc.record({ type: type('life'), incarnation: number }),
  fc.record({ type: type('stand'), round: number, ...estimate }),
  fc.record({ type: type('decided'), value }),
)
const values = fc.dictionary(node, value, { maxKeys: 4, noNullPrototype: true })
const strong: fc.Arbitrary<StrongMessage> = fc.oneof(
  fc.record({ type: type('values'), values, ...roundFields }),
  detector,
)

/** Encodes something, decodes it again, and checks that no bytes are left over. */
function roundTrip<T>(write: (out: Writer) => void, read: (input: Reader) => T): T {
  const out = new Writer()
  write(out)

  const payload = new Uint8Array(out.payloadLength)
  let at = 0
  for (const bytes of out.payload) {
    payload.set(bytes, at)
    at += bytes.length
  }

  const input = new Reader(out.written.slice(), payload)
  const found = read(input)
  input.done()
  return found
}

test('messages survive a round trip', () => {
  fc.assert(
    fc.property(message, (sent) => {
      const decoded = roundTrip(
        (out) => chandraTouegCodec.message(sent, out),
        (input) => chandraTouegCodec.readMessage(input),
      )

      expect(decoded).toEqual(sent)
    }),
  )
})

test('records survive a round trip', () => {
  fc.assert(
    fc.property(record, (written) => {
      const decoded = roundTrip(
        (out) => chandraTouegCodec.record(written, out),
        (input) => chandraTouegCodec.readRecord(input),
      )

      expect(decoded).toEqual(written)
    }),
  )
})

test('the messages of StrongConsensus survive a round trip', () => {
  fc.assert(
    fc.property(strong, (sent) => {
      const decoded = roundTrip(
        (out) => strongCodec.message(sent, out),
        (input) => strongCodec.readMessage(input),
      )

      expect(decoded).toEqual(sent)
    }),
  )
})

test('decoding arbitrary bytes throws only Malformed', () => {
  const readers: ((input: Reader) => unknown)[] = [
    (input) => chandraTouegCodec.readMessage(input),
    (input) => chandraTouegCodec.readRecord(input),
    (input) => strongCodec.readMessage(input),
    (input) => strongCodec.readRecord(input),
  ]

  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      for (const read of readers) {
        try {
          read(new Reader(bytes))
        } catch (error) {
          expect(error).toBeInstanceOf(Malformed)
        }
      }
    }),
  )
})
