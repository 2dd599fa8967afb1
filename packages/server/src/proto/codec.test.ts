import fc from 'fast-check'
import { expect, test } from 'vitest'
import { emptyHeader, WireError } from 'synod/internal/wire'
import * as reference from '../../test/fixtures/reference.ts'
import { alarmText } from './alarm-text.ts'
import { decode, encode } from './codec.ts'
import { message } from './interface.ts'
import type { Field, Message } from './interface.ts'
import type { MessageName } from './message-types.ts'
import { messages } from './schema.ts'

// Goal: the schema-driven codec reads and writes standard protobuf. Method: random messages through protobufjs, the
// reference implementation, and handwritten bytes for the special cases.

const names = Object.keys(messages) as MessageName[]
const hex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text.replaceAll(' ', ''), 'hex'))

/**
 * A generator for each scalar type of the schema. The last three are Synod's own names for 64-bit integers: the ID of a
 * member or cluster, the ID of a lease, and a fraction that is sent in thousandths.
 */
const anyScalar = {
  bool: fc.boolean(),
  bytes: fc.uint8Array({ maxLength: 5 }),
  string: fc.string({ unit: 'binary', maxLength: 5 }),
  int32: fc.integer(),
  uint32: fc.integer({ min: 0, max: 2 ** 32 - 1 }),
  int64: fc.maxSafeInteger(),
  uint64: fc.maxSafeNat(),
  id: fc.bigInt(0n, 2n ** 64n - 1n),
  leaseId: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n),
  thousandths: fc.nat().map((count) => count / 1000),
}

/** Generates random messages. They set all of etcd's fields, except that a oneof gets only its first field. */
function anyMessage({ byNumber }: Message): fc.Arbitrary<Record<string, unknown>> {
  const etcdFields = [...byNumber.values()]
  const isFirstOfOneof = (field: Field): boolean => field === etcdFields.find(({ oneof }) => oneof === field.oneof)
  const fields = etcdFields.filter((field) => field.oneof === undefined || isFirstOfOneof(field))
  return fc.record(Object.fromEntries(fields.map((field) => [field.property, anyValue(field)])))
}

function anyValue({ type, repeated }: Field): fc.Arbitrary<unknown> {
  let element: fc.Arbitrary<unknown>
  if (type.kind === 'message') element = anyMessage(type.message())
  else element = anyScalar[type.kind === 'enum' ? 'int32' : type.name]
  return repeated ? fc.array(element, { maxLength: 2 }) : element
}

test('every message survives a round trip through protobufjs', () => {
  for (const name of names) {
    const type = reference.messageType(name)
    fc.assert(
      fc.property(anyMessage(message(name)), (value) => {
        const ours = encode(name, value)
        const theirs = Uint8Array.from(type.encode(type.decode(ours)).finish())
        expect(decode(name, theirs), name).toMatchObject(value)
      }),
      { numRuns: 10 },
    )
  }
})

test("encoding maps the TypeScript names to etcd's, and keeps all 64 bits of an ID", () => {
  const id = 2n ** 64n - 1n
  const bytes = encode('MemberUpdateRequest', { id, peerUrls: ['http://a:1', ''] })
  expect(reference.decode('MemberUpdateRequest', bytes)).toEqual({ ID: String(id), peerURLs: ['http://a:1', ''] })
})

test("decoding maps etcd's names to the TypeScript ones, and keeps the sign of a lease ID", () => {
  const bytes = reference.encode('LeaseGrantRequest', { TTL: 60, ID: '-5' })
  expect(decode('LeaseGrantRequest', bytes)).toEqual({ ttl: 60, id: -5n })
})

test('defaults are not written, and absent fields are read as their defaults', () => {
  expect(encode('Member', { id: 0n, name: '', peerUrls: [], isLearner: false })).toHaveLength(0)
  expect(decode('MemberAddResponse', hex(''))).toEqual({ header: emptyHeader, member: undefined, members: [] })
})

test('a field of a oneof is written even with its default, and the last one counts', () => {
  const name = 'grpc.reflection.v1.ServerReflectionRequest'

  // Two fields of the same oneof, each as its tag, its length and its text.
  const emptyListServices = '3a 00'
  const fileByFilenameX = '1a 01 78'

  expect(encode(name, { listServices: '' })).toEqual(hex(emptyListServices))
  expect(decode(name, hex(emptyListServices + fileByFilenameX))).toEqual({ host: '', fileByFilename: 'x' })
})

test("Synod's own fields of a status keep their numbers, and etcd's clients skip them", () => {
  const ownFields = { engine: 'r', phis: [{ id: 1n, phi: 0.005 }], synodVersion: 'v', windowLow: 2, windowHigh: 3 }
  const bytes = encode('StatusResponse', ownFields)

  // Each group is one field: its tag of two bytes, for the numbers 1000 to 1004, and its value.
  expect(bytes).toEqual(hex('c23e0172 ca3e0408011005 d23e0176 d83e02 e03e03'))
  expect(decode('StatusResponse', bytes)).toMatchObject(ownFields)

  // `reference` knows only etcd's fields, so to it the message looks empty.
  expect(reference.decode('StatusResponse', bytes)).toEqual(reference.decode('StatusResponse', hex('')))
})

// In this message, field 1 (tag 0a) is a string, and field 3 (tag 1a) is a nested message. A length follows both tags.
test.each([
  { flaw: 'a number in place of a string', bytes: '08 00', error: 'proto: wrong wireType = 0, expected 2' },
  { flaw: 'invalid UTF-8', bytes: '0a 01 ff', error: 'proto: a string contains invalid UTF-8' },
  { flaw: 'a string that is cut short', bytes: '0a 05 01', error: 'unexpected EOF' },
  { flaw: 'a field that overruns its nested message', bytes: '1a 01 08 01', error: 'unexpected EOF' },
  { flaw: 'the field number 0', bytes: '00 00', error: 'proto: illegal tag 0 (wire type 0)' },
  { flaw: 'a group, which is obsolete', bytes: '3b 3c', error: 'proto: illegal wireType 3' },
])('a message with $flaw is refused', ({ bytes, error }) => {
  expect(() => decode('AuthUserAddRequest', hex(bytes))).toThrow(new WireError(error))
})

test('nesting is limited', () => {
  // Each level nests two messages, so 60 levels exceed the limit of 100.
  let txn = {}
  for (let level = 0; level < 60; level++) txn = { success: [{ requestTxn: txn }] }

  expect(() => decode('TxnRequest', encode('TxnRequest', txn))).toThrow('exceeded max recursion depth')
})

test('an alarm is formatted as in etcd', () => {
  expect(alarmText({ member: 2n ** 64n - 1n, alarm: 2 })).toBe('memberID:18446744073709551615 alarm:CORRUPT ')
  expect(alarmText({ member: 1n, alarm: 7 })).toBe('memberID:1 alarm:7 ')
})
