import { expect, test } from 'vitest'
import { Message, MessageWriter } from './protobuf.ts'

// The benchmarks have their own protobuf reader and writer. The first argument of their methods is a field number.

const uint64Max = 2n ** 64n - 1n
const wireTypes = { varint: 0, fixed64: 1, bytes: 2, group: 3, fixed32: 5 }

/** The byte that precedes a field's value. */
const tag = (field: number, type: keyof typeof wireTypes): number => (field << 3) | wireTypes[type]

test("integers are 64-bit varints in two's complement", () => {
  const bytes = new MessageWriter().int(1, 300).int(2, -2).int(3, 0).oneofInt(4, 0).int(5, uint64Max).done()

  // Field 3 is left out because it is 0, but a member of a oneof is always written.
  const fields = ['08ac02', '10feffffffffffffffff01', '2000', '28ffffffffffffffffff01']
  expect(Buffer.from(bytes).toString('hex')).toBe(fields.join(''))

  const message = new Message(bytes)
  expect(message.int(1)).toBe(300)
  expect(message.int(2)).toBe(-2)
  expect(message.int(3)).toBe(0)
  expect(message.id(5)).toBe(uint64Max)
})

test('the last occurrence of a field wins, and all() returns every occurrence', () => {
  const message = new Message(new MessageWriter().bytes(1, 'a').bytes(1, 'b').int(2, 1).int(2, 2).done())

  expect(message.text(1)).toBe('b')
  expect(message.int(2)).toBe(2)
  expect(message.all(1)).toHaveLength(2)
})

test('fixed-width fields are skipped', () => {
  const fixed64 = [tag(1, 'fixed64'), 1, 2, 3, 4, 5, 6, 7, 8]
  const fixed32 = [tag(2, 'fixed32'), 1, 2, 3, 4]
  const message = new Message(Uint8Array.of(...fixed64, ...fixed32, tag(3, 'varint'), 7))

  expect(message.int(3)).toBe(7)
})

test.each([
  ['a truncated varint', [tag(1, 'varint'), 0x80]],
  ['a varint of eleven bytes', [tag(1, 'varint'), ...Array.from({ length: 11 }, () => 0xff)]],
  ['a length of 5 with only one byte after it', [tag(1, 'bytes'), 5, 1]],
  ['a group', [tag(1, 'group')]],
])('%s is refused', (_what, bytes) => {
  expect(() => new Message(Uint8Array.from(bytes))).toThrow(Error)
})
