import fc from 'fast-check'
import { expect, test } from 'vitest'
import { decode, encode, hex, listBytesMax } from '../../../test/fixtures/grpc/header-blocks.ts'
import { ConnectionError } from './frames.ts'
import { HeaderDecoder } from './hpack-decoder.ts'
import { HeaderEncoder } from './hpack-encoder.ts'
import { decodeHuffman } from './huffman.ts'

// Checks HPACK, the compression of HTTP/2's headers, with random lists and invalid blocks. Encoder and decoder each
// keep a table of recent fields, to which later blocks can refer, so the two tables must stay the same.

test('header lists round-trip across any changes of table size', () => {
  const text = fc.string({
    maxLength: 40,
    unit: fc.integer({ min: 0, max: 255 }).map((code) => String.fromCharCode(code)),
  })
  // A step may set the table's size, then encodes one list, and may decode the same block a second time.
  const step = fc.record({
    limit: fc.option(fc.constantFrom(0, 40, 100, 256, 4096, 65_536), { nil: undefined }),
    fields: fc.array(
      fc.tuple(fc.constantFrom('a', 'b', ':path', 'te'), fc.oneof(fc.constantFrom('1', '2', '3'), text)),
      { maxLength: 8 },
    ),
    reuse: fc.boolean(),
  })

  fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
      const encoder = new HeaderEncoder()
      const decoder = new HeaderDecoder(100_000)

      for (const { limit, fields, reuse } of steps) {
        if (limit !== undefined) encoder.limitTable(limit)
        const before = encoder.generation
        const block = encode(encoder, fields)
        expect(decode(decoder, block)).toEqual(fields)

        // `generation` counts the changes to the encoder's table. A block that made none can be sent again, which
        // cached response headers rely on.
        if (reuse && encoder.generation === before) expect(decode(decoder, block)).toEqual(fields)
      }
    }),
  )
})

/** A block with the field `a: 1`, which the decoder also adds to its dynamic table. */
const addFieldA = hex('4001 6101 31')
/** The same for `b: 2`. */
const addFieldB = hex('4001 6201 32')
/** A reference to the field that was added to the table last. */
const newestEntry = hex('be')
/** Sets the table's size to 0, which empties it. */
const resizeToZero = hex('20')

test('a cached block is decoded again after the table has changed', () => {
  const decoder = new HeaderDecoder(listBytesMax)

  decode(decoder, addFieldA)
  expect(decode(decoder, newestEntry)).toEqual([['a', '1']])
  // This time the block is in the cache.
  expect(decode(decoder, newestEntry)).toEqual([['a', '1']])

  decode(decoder, addFieldB)
  expect(decode(decoder, newestEntry)).toEqual([['b', '2']])

  decode(decoder, resizeToZero)
  expect(() => decode(decoder, newestEntry)).toThrow(ConnectionError)
})

test('a header list above the limit is truncated and flagged, and the table stays in sync', () => {
  const decoder = new HeaderDecoder(100)
  // The field `a: 1`, which counts as 34 bytes, and four references to it. Two of the five fit into 100 bytes.
  const block = Buffer.concat([addFieldA, newestEntry, newestEntry, newestEntry, newestEntry])

  const list = decoder.decode(block, 0, block.length)

  expect(list.tooLarge).toBe(true)
  expect(list.fields.length).toBe(2)
  expect(decode(decoder, newestEntry)).toEqual([['a', '1']])
})

test.each([
  ['index 0', '80'],
  ['an index beyond both tables', 'be'],
  ['an index that ends inside', 'ff'],
  ['an index of more than 28 bits', 'ffff ffff ffff 7f'],
  ['a string longer than the block', '0005 61'],
  ['a literal without a value', '0001 61'],
  ['a table larger than allowed', '3fe2 1f'],
  ['a table size after a field', '8220'],
  ['Huffman padding of zeros', '0001 6181 00'],
  ['Huffman padding of eight bits', '0001 6182 1fff'],
  ['a Huffman-coded end of string', '0001 6184 ffff ffff'],
])('%s is a compression error', (_, block) => {
  expect(() => decode(new HeaderDecoder(listBytesMax), hex(block))).toThrow(ConnectionError)
})

test('a shortest and a longest Huffman code are decoded', () => {
  // The code of 'a' is 00011, and padding is ones: 0001_1111.
  expect(decodeHuffman(hex('1f'), 0, 1)).toBe('a')

  // One of the longest codes, with 30 bits: 0x0a is 11111111_11111111_11111111_111100.
  expect(decodeHuffman(hex('fffffff3'), 0, 4)).toBe('\n')
})
