import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { decode, encode } from '../../test/fixtures/reference.ts'
import { bytesWrittenBy } from '../../test/fixtures/proto/written-bytes.ts'
import {
  ProtoReader,
  readDeleteRangeResponse,
  readPutResponse,
  readRangeResponse,
  readTxnResponse,
  writeDeleteRangeResult,
  writeHeader,
  writePutResult,
  writeRangeResult,
} from 'synod/internal/wire'
import type { ResponseHeader } from 'synod/internal/wire'
import type { KeyValue } from 'synod/internal/store'
import { anyId, safeInteger, someBytes, toReference } from '../../test/fixtures/proto/random-messages.ts'

// The handwritten codecs for KV responses match the .proto files. Random responses go through them, and through "the
// reference" (`encode` and `decode`), a second implementation that reads those files. `toReference` converts a value
// to the form that the reference takes.

const unsignedId = fc.bigInt({ min: 0n, max: 2n ** 64n - 1n })

const anyHeader: fc.Arbitrary<ResponseHeader> = fc.record({
  clusterId: unsignedId,
  memberId: unsignedId,
  revision: safeInteger,
  raftTerm: fc.maxSafeNat(),
})
const anyKeyValue: fc.Arbitrary<KeyValue> = fc.record({
  key: someBytes,
  createRevision: safeInteger,
  modRevision: safeInteger,
  version: safeInteger,
  value: someBytes,
  lease: anyId,
})

const runs = { numRuns: 150 }

describe('responses match the reference, and are read back unchanged', () => {
  const anyKeyValues = fc.array(anyKeyValue, { maxLength: 4 })

  test('RangeResponse', () => {
    fc.assert(
      fc.property(anyHeader, anyKeyValues, fc.boolean(), safeInteger, (header, kvs, more, count) => {
        const ours = bytesWrittenBy((out) => {
          writeRangeResult(out, { kvs, more, count })
          writeHeader(out, header)
        })
        const theirs = encode('RangeResponse', { header: toReference(header), kvs: toReference(kvs), more, count })

        expect(decode('RangeResponse', ours)).toEqual(decode('RangeResponse', theirs))
        expect(readRangeResponse(new ProtoReader(ours))).toEqual({ type: 'range', header, kvs, more, count })
      }),
      runs,
    )
  })

  test('PutResponse', () => {
    fc.assert(
      fc.property(anyHeader, fc.option(anyKeyValue, { nil: undefined }), (header, prevKv) => {
        const ours = bytesWrittenBy((out) => {
          writePutResult(out, prevKv)
          writeHeader(out, header)
        })
        const theirs = encode('PutResponse', { header: toReference(header), prevKv: prevKv && toReference(prevKv) })

        expect(decode('PutResponse', ours)).toEqual(decode('PutResponse', theirs))
        expect(readPutResponse(new ProtoReader(ours))).toEqual({ type: 'put', header, prevKv })
      }),
      runs,
    )
  })

  test('DeleteRangeResponse', () => {
    fc.assert(
      fc.property(anyHeader, anyKeyValues, safeInteger, (header, prevKvs, deleted) => {
        const ours = bytesWrittenBy((out) => {
          writeDeleteRangeResult(out, { deleted, prevKvs })
          writeHeader(out, header)
        })
        const referenceForm = { header: toReference(header), deleted, prevKvs: toReference(prevKvs) }
        const theirs = encode('DeleteRangeResponse', referenceForm)

        expect(decode('DeleteRangeResponse', ours)).toEqual(decode('DeleteRangeResponse', theirs))
        expect(readDeleteRangeResponse(new ProtoReader(ours))).toMatchObject({ deleted, prevKvs })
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
