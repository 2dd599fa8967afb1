import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { encode } from '../../test/fixtures/reference.ts'
import {
  ProtoReader,
  ProtoWriter,
  readDeleteRange,
  readPut,
  readRange,
  readTxn,
  readTxnResponse,
  TooDeep,
  WireError,
} from 'synod/internal/wire'

// The handwritten codecs skip unknown fields, and refuse malformed input with a `WireError`. The valid messages come
// from `encode`, a second implementation of protobuf.

const wireTypes = { varint: 0, fixed64: 1, bytes: 2, group: 3, fixed32: 5 }

/** Every field begins with a tag: a varint that combines the field's number with its wire type. */
function tag(field: number, wireType: keyof typeof wireTypes): number[] {
  const value = (field << 3) | wireTypes[wireType]
  // A varint has seven bits in each byte, the lowest first. The eighth bit says that another byte follows.
  return value < 0x80 ? [value] : [0x80 | (value & 0x7f), value >> 7]
}

function repeated(byte: number, count: number): number[] {
  return Array.from({ length: count }, () => byte)
}

describe('malformed and unusual input', () => {
  test('unknown fields of every wire type are skipped', () => {
    const unknownField = 100
    const unknown = [
      [...tag(unknownField, 'varint'), 1],
      [...tag(unknownField, 'fixed64'), 1, 2, 3, 4, 5, 6, 7, 8],
      // A length of 2, and two bytes.
      [...tag(unknownField, 'bytes'), 2, 9, 9],
      [...tag(unknownField, 'fixed32'), 1, 2, 3, 4],
    ].flat()
    const put = { key: Uint8Array.of(1), value: Uint8Array.of(2) }
    const bytes = new Uint8Array([...unknown, ...encode('PutRequest', put), ...unknown])

    expect(readPut(new ProtoReader(bytes))).toMatchObject(put)
  })

  test('a truncated message is refused, unless it ends between two of its fields', () => {
    const compare = [{ key: Uint8Array.of(1, 2), value: Uint8Array.of(3) }]
    const put = { requestPut: { key: Uint8Array.of(7), value: new Uint8Array(200) } }
    const nested = { requestTxn: { success: [{ requestRange: { key: Uint8Array.of(1) } }] } }
    const whole = encode('TxnRequest', { compare, success: [put, nested] })

    const acceptedLengths: number[] = []
    for (let length = 0; length < whole.length; length++) {
      try {
        readTxn(new ProtoReader(whole.subarray(0, length)))
        acceptedLengths.push(length)
      } catch (error) {
        expect(error).toBeInstanceOf(WireError)
      }
    }

    const endOfCompare = encode('TxnRequest', { compare }).length
    const endOfPut = encode('TxnRequest', { compare, success: [put] }).length
    expect(acceptedLengths).toEqual([0, endOfCompare, endOfPut])
  })

  test('random bytes are read or refused', () => {
    fc.assert(
      fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
        for (const read of [readTxn, readRange, readPut, readDeleteRange, readTxnResponse]) {
          try {
            read(new ProtoReader(bytes))
          } catch (error) {
            if (!(error instanceof WireError)) throw error
          }
        }
      }),
      { numRuns: 2000 },
    )
  })

  // The numbers of two fields of a put.
  const keyField = 1
  const leaseField = 3

  test.each([
    {
      flaw: 'a key of five bytes that ends after one',
      bytes: [...tag(keyField, 'bytes'), 5, 1],
      error: 'unexpected EOF',
    },
    {
      flaw: 'a key with a huge length',
      bytes: [...tag(keyField, 'bytes'), ...repeated(0xff, 8), 0x7f],
      error: 'unexpected EOF',
    },
    {
      flaw: 'a number of 11 bytes',
      bytes: [...tag(leaseField, 'varint'), ...repeated(0xff, 10), 1],
      error: 'proto: integer overflow',
    },
    { flaw: 'the field number 0', bytes: tag(0, 'varint'), error: 'proto: illegal tag 0 (wire type 0)' },
    { flaw: 'a group, which is obsolete', bytes: tag(7, 'group'), error: 'proto: illegal wireType 3' },
    {
      flaw: 'a number in place of the key',
      bytes: [...tag(keyField, 'varint'), 1],
      error: 'proto: wrong wireType = 0, expected 2',
    },
  ])('a put with $flaw is refused', ({ bytes, error }) => {
    const read = (): unknown => readPut(new ProtoReader(Uint8Array.from(bytes)))

    expect(read).toThrow(WireError)
    expect(read).toThrow(new WireError(error))
  })

  test('a transaction 20,000 levels deep is refused without recursing into it', () => {
    const out = new ProtoWriter()
    out.reset()
    const requestTxnField = 4
    const successField = 2
    const startMark = out.begin()
    for (let level = 0; level < 20_000; level++) {
      // The writer goes backwards: wrap all bytes so far in `RequestOp.request_txn`, and that in `TxnRequest.success`.
      out.end(requestTxnField, startMark)
      out.end(successField, startMark)
    }

    expect(() => readTxn(new ProtoReader(out.finish()))).toThrow(TooDeep)
  })
})
