import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { decode, encode } from '../../test/fixtures/reference.ts'
import type { Plain } from '../../test/fixtures/reference.ts'
import { bytesWrittenBy } from '../../test/fixtures/proto/written-bytes.ts'
import type * as Requests from 'synod/internal/store'
import {
  ProtoReader,
  readCompaction,
  readDeleteRange,
  readLeaseId,
  readPut,
  readRange,
  readTxn,
  writeCompaction,
  writeDeleteRange,
  writePut,
  writeRange,
  writeTxn,
  type ProtoWriter,
} from 'synod/internal/wire'
import { anyId, safeInteger, someBytes, toReference } from '../../test/fixtures/proto/random-messages.ts'

// The handwritten codecs for KV requests match the .proto files. Random requests go through them, and through "the
// reference" (`encode` and `decode`), a second implementation that reads those files. `toReference` converts a request
// to the form that the reference takes.

/** The values of the API's enums, and some that no enum defines. */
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
/** Transactions contain operations, which may be transactions. An operation that sets no request is `undefined`. */
const txnRequest: fc.Arbitrary<Requests.TxnRequest> = fc.letrec<{
  txnRequest: Requests.TxnRequest
  op: Requests.RequestOp
}>((tie) => ({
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
})).txnRequest

/** For each type of operation, its field in the oneof of `RequestOp`. */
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

/** Like `toReference`, for a transaction, whose operands and operations are oneofs. */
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

/** Checks that random requests of one type are read as the reference writes them, and written as it reads them. */
function expectCodecMatches<Request>(
  name: string,
  requests: fc.Arbitrary<Request>,
  read: (input: ProtoReader) => Request,
  write: (out: ProtoWriter, request: Request) => void,
  convert: (request: Request) => Plain = (request) => toReference(request) as Plain,
): void {
  fc.assert(
    fc.property(requests, (request) => {
      const theirs = encode(name, convert(request))
      expect(read(new ProtoReader(theirs))).toEqual(request)

      const ours = bytesWrittenBy((out) => write(out, request))
      expect(read(new ProtoReader(ours))).toEqual(request)
      expect(decode(name, ours)).toEqual(decode(name, theirs))
    }),
    runs,
  )
}

describe('requests match the reference in both directions', () => {
  test('RangeRequest', () => expectCodecMatches('RangeRequest', rangeRequest, readRange, writeRange))

  test('PutRequest', () => expectCodecMatches('PutRequest', putRequest, readPut, writePut))

  test('DeleteRangeRequest', () =>
    expectCodecMatches('DeleteRangeRequest', deleteRequest, readDeleteRange, writeDeleteRange))

  test('CompactionRequest', () => {
    const compactionRequest = fc.record({ revision: safeInteger, physical: fc.boolean() })
    expectCodecMatches('CompactionRequest', compactionRequest, readCompaction, writeCompaction)
  })

  test('TxnRequest, nested', () => expectCodecMatches('TxnRequest', txnRequest, readTxn, writeTxn, txnToReference))

  test('LeaseRevokeRequest', () => {
    fc.assert(
      fc.property(anyId, (id) => {
        const theirs = encode('LeaseRevokeRequest', { ID: String(id) })
        expect(readLeaseId(new ProtoReader(theirs))).toBe(id)
      }),
      runs,
    )
  })
})
