import { expect, test } from 'vitest'
import { bytes, put, remove, txn } from '../../../test/fixtures/store/text-requests.ts'
import {
  checkDeleteRange,
  checkLeaseGrant,
  checkPut,
  checkQuota,
  checkRange,
  checkTxn,
  errors,
  isReadOnly,
  isSerializable,
  rangeOf,
  takesSpace,
  type Compare,
  type RangeRequest,
  type TxnRequest,
} from '../index.ts'

// Tests the checks that a member makes before it proposes a request. Each returns an error, or undefined if the request
// is valid. `txn(success, failure)` builds a transaction from its two branches.

const range = (key: string, more: Partial<RangeRequest> = {}): RangeRequest => rangeOf(bytes(key), more)

/** A transaction without operations, whose only comparison is valid except for `fields`. */
function comparing(fields: Partial<Compare>): TxnRequest {
  const valid = { result: 0, target: 0, key: bytes('k'), rangeEnd: bytes(''), operand: undefined }
  return { type: 'txn', compare: [{ ...valid, ...fields }], success: [], failure: [] }
}

/** A put inside this many levels of transactions. */
function nestedTxn(levels: number): TxnRequest {
  let nested = txn([put('k')])
  for (let level = 1; level < levels; level++) nested = txn([nested])
  return nested
}

/** Values that are not in any of the API's enums. */
const unknownEnumValues = [-1, 9, 2 ** 31 - 1]

test('an unknown sort option is rejected', () => {
  for (const number of unknownEnumValues) {
    expect(checkRange(range('k', { sortOrder: number }))).toBe(errors.invalidSortOption)
    expect(checkRange(range('k', { sortTarget: number }))).toBe(errors.invalidSortOption)
    expect(checkTxn(txn([], [range('k', { sortTarget: number })]))).toBe(errors.invalidSortOption)
  }
})

test('a range may have a negative limit, revision or filter', () => {
  expect(checkRange(range('k', { limit: -5, revision: -5, minModRevision: -5 }))).toBeUndefined()
})

test('an unknown comparison is rejected instead of treated as true', () => {
  for (const number of unknownEnumValues) {
    expect(checkTxn(comparing({ result: number }))).toBe(errors.invalidCompareResult)
    expect(checkTxn(txn([comparing({ target: number })]))).toBe(errors.invalidCompareTarget)
  }
})

test('an empty key is rejected everywhere', () => {
  expect(checkRange(range(''))).toBe(errors.emptyKey)
  expect(checkPut(put('', 'v', { ignoreValue: true }))).toBe(errors.emptyKey)
  expect(checkDeleteRange(remove('', 'z'))).toBe(errors.emptyKey)
  for (const op of [put(''), range(''), remove('')]) expect(checkTxn(txn([], [txn([op])]))).toBe(errors.emptyKey)
})

test('an empty operation is rejected with "key not found", as in etcd', () => {
  expect(checkTxn(txn([undefined]))).toBe(errors.keyNotFound)
})

test("the maximum lease TTL is the same as etcd's", () => {
  expect(checkLeaseGrant(9_000_000_000)).toBeUndefined()
  expect(checkLeaseGrant(9_000_000_001)).toBe(errors.leaseTtlTooLarge)
  expect(checkLeaseGrant(-1)).toBeUndefined()
})

test('transactions may nest 128 levels deep, and far deeper ones are rejected without overflowing the stack', () => {
  expect(checkTxn(nestedTxn(20_001))).toBe(errors.tooManyOperations)
  expect(checkTxn(nestedTxn(128))).toBeUndefined()
  expect(checkTxn(nestedTxn(129))).toBe(errors.tooManyOperations)
})

test('a higher limit on operations allows long branches, but no deeper nesting', () => {
  const puts = Array.from({ length: 20_000 }, (_, i) => put(`k${i}`))
  const neverCompacted = 0
  const checkWithLimit = (request: TxnRequest, operationsMax: number) =>
    checkTxn(request, neverCompacted, operationsMax)

  expect(checkWithLimit(txn(puts, puts), 20_000)).toBeUndefined()
  expect(checkWithLimit(txn(puts, puts), 19_999)).toBe(errors.tooManyOperations)
  expect(checkWithLimit(txn([...puts, put('k9999')]), 20_001)).toBe(errors.duplicateKey)
  expect(checkWithLimit(nestedTxn(129), 20_000)).toBe(errors.tooManyOperations)
})

test('only puts and lease grants use space, and only they are rejected when the store is full', () => {
  expect(takesSpace(txn([range('a')], [txn([], [put('a')])]))).toBe(true)
  expect(takesSpace(txn([remove('a')], [range('a')]))).toBe(false)

  // The arguments after the request are the bytes in use and the quota. They are equal here, so the store is full.
  const quota = 100
  expect(checkQuota(put('a'), quota, quota)).toBe(errors.noSpace)
  expect(checkQuota({ type: 'leaseGrant' }, quota, quota)).toBe(errors.noSpace)
  expect(checkQuota(remove('a'), quota, quota)).toBeUndefined()
})

test('a put costs its key, its value and 128 bytes, and a transaction costs its larger branch at every level', () => {
  const quota = 1000
  // This put has an empty value.
  const small = put('a')
  const putBytes = 'a'.length + 128
  // The success branch has three puts, and the failure branch only one.
  const threePuts = txn([txn([small, small]), small], [small])

  expect(checkQuota(small, quota - putBytes, quota)).toBeUndefined()
  expect(checkQuota(small, quota - putBytes + 1, quota)).toBe(errors.noSpace)
  expect(checkQuota(threePuts, quota - 3 * putBytes, quota)).toBeUndefined()
  expect(checkQuota(threePuts, quota - 3 * putBytes + 1, quota)).toBe(errors.noSpace)
})

test('a transaction is read-only or serializable only if all its operations are', () => {
  expect(isReadOnly(txn([range('a'), txn([range('b')])]))).toBe(true)
  expect(isReadOnly(txn([range('a')], [txn([remove('b')])]))).toBe(false)
  expect(isSerializable(txn([range('a', { serializable: true })]))).toBe(true)
  expect(isSerializable(txn([range('a', { serializable: true }), txn([range('b')])]))).toBe(false)
})

test('a transaction cannot read at a negative revision, except -1 before the first compaction, as in etcd', () => {
  const reading = (revision: number): TxnRequest => txn([txn([], [range('k', { revision })]), put('k')])
  const compactedRevision = 1

  expect(checkTxn(reading(-1))).toBeUndefined()
  expect(checkTxn(reading(-2))).toBe(errors.compacted)
  expect(checkTxn(reading(-1), compactedRevision)).toBe(errors.compacted)
  expect(checkTxn(reading(0), compactedRevision)).toBeUndefined()
})
