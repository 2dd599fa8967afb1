import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { decode, encode } from '../../test/fixtures/reference.ts'
import type { Plain } from '../../test/fixtures/reference.ts'
import type * as Requests from 'synod/internal/store'
import {
  readLeaseId,
  readCompaction,
  readDeleteRange,
  readPut,
  readRange,
  readTxn,
  writeCompaction,
  writeDeleteRange,
  writePut,
  writeRange,
  writeTxn,
  readDeleteRangeResponse,
  readPutResponse,
  readRangeResponse,
  readTxnResponse,
  writeDeleteRangeResult,
  writeHeader,
  writePutResult,
  writeRangeResult,
  ProtoReader,
  ProtoWriter,
  TooDeep,
  TooLong,
  WireError,
} from 'synod/internal/wire'
import type { ResponseHeader } from 'synod/internal/wire'
import type { KeyValue } from 'synod/internal/store'

// Goal: the hand-written codecs match the .proto files. Method: random messages go through them, and through "the
// reference" (`encode` and `decode`), a second implementation that reads those files. Both directions are tested.

function written(write: (out: ProtoWriter) => void): Uint8Array {
  const out = new ProtoWriter()
  write(out.reset())
  return out.finish().slice()
}

const someBytes = fc.uint8Array({ maxLength: 300 })
const safeInteger = fc.oneof(fc.constant(0), fc.integer({ min: -200, max: 200 }), fc.maxSafeInteger())
const anyId = fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }))
const unsignedId = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })
const anyEnum = fc.oneof(fc.integer({ min: 0, max: 4 }), fc.constantFrom(-1, 9, 2 ** 31 - 1, -(2 ** 31)))

const rangeRequest: fc.Arbitrary<Requests.RangeRequest> = fc.record({
  type: fc.constant('range'),
  key: someBytes,
  rangeEnd: someBytes,
  limit: safeInteger,
  revision: safeInteger,
  sortOrder: anyEnum,
  sortTarget: anyEnum,
  serializable: fc.boolean(),
  keysOnly: fc.boolean(),
  countOnly: fc.boolean(),
  minModRevision: safeInteger,
  maxModRevision: safeInteger,
  minCreateRevision: safeInteger,
  maxCreateRevision: safeInteger,
})
const putRequest: fc.Arbitrary<Requests.PutRequest> = fc.record({
  type: fc.constant('put'),
  key: someBytes,
  value: someBytes,
  lease: anyId,
  prevKv: fc.boolean(),
  ignoreValue: fc.boolean(),
  ignoreLease: fc.boolean(),
})
const deleteRequest: fc.Arbitrary<Requests.DeleteRangeRequest> = fc.record({
  type: fc.constant('deleteRange'),
  key: someBytes,
  rangeEnd: someBytes,
  prevKv: fc.boolean(),
})
const someOperand: fc.Arbitrary<Requests.CompareOperand> = fc.oneof(
  fc.record({ field: fc.constantFrom('version', 'createRevision', 'modRevision'), number: fc.integer({ min: 1 }) }),
  fc.record({ field: fc.constant('value'), bytes: someBytes }),
  fc.record({ field: fc.constant('lease'), id: anyId.filter((id) => id !== 0n) }),
)
const compare: fc.Arbitrary<Requests.Compare> = fc.record({
  result: anyEnum,
  target: anyEnum,
  key: someBytes,
  rangeEnd: someBytes,
  operand: fc.option(someOperand, { nil: undefined }),
})
const { txnRequest } = fc.letrec<{ txnRequest: Requests.TxnRequest; op: Requests.RequestOp }>((tie) => ({
  txnRequest: fc.record({
    type: fc.constant('txn'),
    compare: fc.array(compare, { maxLength: 3 }),
    success: fc.array(tie('op'), { maxLength: 3 }),
    failure: fc.array(tie('op'), { maxLength: 3 }),
  }),
  op: fc.oneof(
    { depthSize: 'small' },
    fc.constant(undefined),
    rangeRequest,
    putRequest,
    deleteRequest,
    tie('txnRequest'),
  ),
}))
const header: fc.Arbitrary<ResponseHeader> = fc.record({
  clusterId: unsignedId,
  memberId: unsignedId,
  revision: safeInteger,
  raftTerm: fc.maxSafeNat(),
})
const keyValue: fc.Arbitrary<KeyValue> = fc.record({
  key: someBytes,
  createRevision: safeInteger,
  modRevision: safeInteger,
  version: safeInteger,
  value: someBytes,
  lease: anyId,
})

/** Converts our message to the reference's form: 64-bit numbers as strings, no type tag, and oneof fields by name. */
function toReference(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value)
  if (Array.isArray(value)) return value.map(toReference)
  if (value instanceof Uint8Array || typeof value !== 'object' || value === null) return value
  return Object.fromEntries(
    Object.entries(value)
      .filter(([name]) => name !== 'type')
      .map(([name, inner]) => [name, toReference(inner)]),
  )
}

const opNames = {
  range: 'requestRange',
  put: 'requestPut',
  deleteRange: 'requestDeleteRange',
  txn: 'requestTxn',
} as const

function operandValue(operand: Requests.CompareOperand): unknown {
  if (operand.field === 'value') return operand.bytes
  return operand.field === 'lease' ? String(operand.id) : operand.number
}

function txnToReference(txn: Requests.TxnRequest): Plain {
  const ops = (list: readonly Requests.RequestOp[]): Plain[] =>
    list.map((op) => {
      if (op === undefined) return {}
      return { [opNames[op.type]]: op.type === 'txn' ? txnToReference(op) : toReference(op) }
    })

  const compares = txn.compare.map(({ operand, ...rest }) => {
    if (operand === undefined) return toReference(rest)
    return { ...(toReference(rest) as Plain), [operand.field]: operandValue(operand) }
  })

  return { compare: compares, success: ops(txn.success), failure: ops(txn.failure) }
}

const runs = { numRuns: 150 }

describe('requests match the reference in both directions', () => {
  const requests = [
    { name: 'RangeRequest', values: rangeRequest, read: readRange, write: writeRange },
    { name: 'PutRequest', values: putRequest, read: readPut, write: writePut },
    { name: 'DeleteRangeRequest', values: deleteRequest, read: readDeleteRange, write: writeDeleteRange },
    {
      name: 'CompactionRequest',
      values: fc.record({ revision: safeInteger, physical: fc.boolean() }),
      read: readCompaction,
      write: writeCompaction,
    },
  ] as {
    name: string
    values: fc.Arbitrary<object>
    read: (input: ProtoReader) => object
    write: (out: ProtoWriter, value: object) => void
  }[]
  for (const { name, values, read, write } of requests) {
    test(name, () => {
      fc.assert(
        fc.property(values, (value) => {
          const referenceForm = toReference(value) as Plain
          expect(read(new ProtoReader(encode(name, referenceForm)))).toEqual(value)

          const ours = written((out) => write(out, value))
          expect(read(new ProtoReader(ours))).toEqual(value)
          expect(decode(name, ours)).toEqual(decode(name, encode(name, referenceForm)))
        }),
        runs,
      )
    })
  }

  test('TxnRequest, nested', () => {
    fc.assert(
      fc.property(txnRequest, (txn) => {
        const theirs = encode('TxnRequest', txnToReference(txn))
        expect(readTxn(new ProtoReader(theirs))).toEqual(txn)

        const ours = written((out) => writeTxn(out, txn))
        expect(readTxn(new ProtoReader(ours))).toEqual(txn)
        expect(decode('TxnRequest', ours)).toEqual(decode('TxnRequest', theirs))
      }),
      runs,
    )
  })

  test('LeaseRevokeRequest', () => {
    fc.assert(
      fc.property(anyId, (id) => {
        expect(readLeaseId(new ProtoReader(encode('LeaseRevokeRequest', { ID: String(id) })))).toBe(id)
      }),
      runs,
    )
  })
})

describe('responses match the reference in both directions', () => {
  test('RangeResponse, PutResponse, DeleteRangeResponse', () => {
    fc.assert(
      fc.property(header, fc.array(keyValue, { maxLength: 4 }), fc.boolean(), safeInteger, (head, kvs, more, count) => {
        const referenceForm = { header: toReference(head), kvs: toReference(kvs), more, count }

        const range = written((out) => {
          writeRangeResult(out, { kvs, more, count })
          writeHeader(out, head)
        })
        expect(decode('RangeResponse', range)).toEqual(decode('RangeResponse', encode('RangeResponse', referenceForm)))
        expect(readRangeResponse(new ProtoReader(range))).toEqual({ type: 'range', header: head, kvs, more, count })

        const put = written((out) => {
          writePutResult(out, kvs[0])
          writeHeader(out, head)
        })
        expect(readPutResponse(new ProtoReader(put))).toEqual({ type: 'put', header: head, prevKv: kvs[0] })

        const deleted = written((out) => {
          writeDeleteRangeResult(out, { deleted: count, prevKvs: kvs })
          writeHeader(out, head)
        })
        const referenceDeletion = { header: referenceForm.header, deleted: count, prevKvs: referenceForm.kvs }
        expect(decode('DeleteRangeResponse', deleted)).toEqual(
          decode('DeleteRangeResponse', encode('DeleteRangeResponse', referenceDeletion)),
        )
        expect(readDeleteRangeResponse(new ProtoReader(deleted))).toMatchObject({ deleted: count, prevKvs: kvs })
      }),
      runs,
    )
  })

  test('TxnResponse is read as the reference writes it', () => {
    const kvs = [
      {
        key: new Uint8Array([1]),
        value: new Uint8Array([2]),
        lease: '7',
        version: 1,
        createRevision: 2,
        modRevision: 3,
      },
    ]
    const bytes = encode('TxnResponse', {
      header: { revision: 9 },
      succeeded: true,
      responses: [
        { responsePut: {} },
        { responseRange: { kvs, count: 1 } },
        { responseTxn: { responses: [{ responseDeleteRange: { deleted: 2 } }] } },
      ],
    })

    expect(readTxnResponse(new ProtoReader(bytes))).toMatchObject({
      succeeded: true,
      header: { revision: 9 },
      responses: [
        { type: 'put' },
        { type: 'range', count: 1, kvs: [{ lease: 7n, modRevision: 3 }] },
        { type: 'txn', succeeded: false, responses: [{ type: 'deleteRange', deleted: 2 }] },
      ],
    })
  })
})

describe('malformed and unusual input', () => {
  test('unknown fields of every wire type are skipped', () => {
    // Field 100 four times: as a varint, as 64 bits, with a length, and as 32 bits.
    const unknown = Uint8Array.of(0xa0, 6, 1, 0xa1, 6, 1, 2, 3, 4, 5, 6, 7, 8, 0xa2, 6, 2, 9, 9, 0xa5, 6, 1, 2, 3, 4)
    const put = { key: Uint8Array.of(1), value: Uint8Array.of(2) }
    const bytes = new Uint8Array([...unknown, ...encode('PutRequest', put), ...unknown])

    expect(readPut(new ProtoReader(bytes))).toMatchObject(put)
  })

  test('every truncation of a message is an error or a shorter message, never a read beyond its end', () => {
    const whole = encode('TxnRequest', {
      compare: [{ key: Uint8Array.of(1, 2), value: Uint8Array.of(3) }],
      success: [
        { requestPut: { key: Uint8Array.of(7), value: new Uint8Array(200) } },
        { requestTxn: { success: [{ requestRange: { key: Uint8Array.of(1) } }] } },
      ],
    })

    for (let length = 0; length < whole.length; length++) {
      try {
        readTxn(new ProtoReader(whole.subarray(0, length)))
      } catch (error) {
        expect(error).toBeInstanceOf(WireError)
      }
    }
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

  test('a length beyond the message, a number of 11 bytes, field 0 and a group are refused', () => {
    const errorOf = (...bytes: number[]): string => {
      try {
        readPut(new ProtoReader(Uint8Array.from(bytes)))
        return 'no error'
      } catch (error) {
        return error instanceof WireError ? error.message : 'an error of another class'
      }
    }

    // A field begins with a tag: its number and its wire type. In a put, field 1 is the key, and field 3 the lease.
    const wireTypes = { varint: 0, bytes: 2, group: 3 }
    const tag = (field: number, wireType: keyof typeof wireTypes): number => (field << 3) | wireTypes[wireType]

    // A key of five bytes of which only one follows, and a key with a huge length.
    expect(errorOf(tag(1, 'bytes'), 5, 1)).toBe('unexpected EOF')
    expect(errorOf(tag(1, 'bytes'), 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f)).toBe('unexpected EOF')

    expect(errorOf(tag(3, 'varint'), ...Array.from({ length: 10 }, () => 0xff), 1)).toBe('proto: integer overflow')
    expect(errorOf(tag(0, 'varint'))).toBe('proto: illegal tag 0 (wire type 0)')
    expect(errorOf(tag(7, 'group'))).toBe('proto: illegal wireType 3')

    // A number in place of the key is refused too.
    expect(errorOf(tag(1, 'varint'), 1)).toBe('proto: wrong wireType = 0, expected 2')
  })

  test('a transaction 20,000 levels deep is refused without recursing into it', () => {
    const out = new ProtoWriter()
    out.reset()
    for (let level = 0; level < 20_000; level++) {
      // The writer goes backwards: wrap all bytes so far in `RequestOp.request_txn`, and that in `TxnRequest.success`.
      out.end(4, 0)
      out.end(2, 0)
    }

    expect(() => readTxn(new ProtoReader(out.finish()))).toThrow(TooDeep)
  })

  test('the writer grows, and releases a buffer of many megabytes', () => {
    const out = new ProtoWriter()
    const large = new Uint8Array(9_000_000).fill(7)

    out.reset().bytes(1, large)
    // The tag takes one byte, and the length four.
    expect(out.finish().length).toBe(large.length + 5)

    // The next message only has the number 5 in field 3, whose tag is 0x18.
    out.reset().number(3, 5)
    expect(out.finish()).toEqual(Uint8Array.of(0x18, 5))
    expect(out.finish().buffer.byteLength).toBeLessThan(10_000)
  })
})

test('a response may be exactly as long as the limit, and no longer', () => {
  const out = new ProtoWriter(5000).reset()
  out.raw(new Uint8Array(4999))
  // A default takes no bytes.
  out.flag(1, false)
  out.raw(Uint8Array.of(1))

  expect(out.finish()).toHaveLength(5000)
  expect(() => out.raw(Uint8Array.of(1))).toThrow(TooLong)
  expect(() => out.reset().raw(new Uint8Array(5001))).toThrow('larger than max (5001 vs. 5000)')

  out.reset().raw(Uint8Array.of(1, 2))
  expect(out.finish()).toEqual(Uint8Array.of(1, 2))
})
