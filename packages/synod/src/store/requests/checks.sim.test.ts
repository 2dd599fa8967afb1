import fc from 'fast-check'
import { expect, test } from 'vitest'
import {
  putOf,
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
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type TxnRequest,
} from '../index.ts'

// Tests the checks that a member makes before it proposes a request. Each returns an error, or undefined if the request
// is valid.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const none = new Uint8Array(0)

function put(key: string, more: Partial<PutRequest> = {}): PutRequest {
  return putOf(bytes(key), none, more)
}

const range = (key: string, more: Partial<RangeRequest> = {}): RangeRequest => rangeOf(bytes(key), more)

const remove = (key: string, end = ''): RequestOp => ({
  type: 'deleteRange',
  key: bytes(key),
  rangeEnd: bytes(end),
  prevKv: false,
})
const txn = (
  success: readonly RequestOp[],
  failure: readonly RequestOp[] = [],
  compare: readonly Compare[] = [],
): TxnRequest => ({ type: 'txn', compare, success, failure })
const comparison = (more: Partial<Compare>): Compare => ({
  result: 0,
  target: 0,
  key: bytes('k'),
  rangeEnd: none,
  operand: undefined,
  ...more,
})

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

  // Negative numbers in the other fields are no error.
  expect(checkRange(range('k', { limit: -5, revision: -5, minModRevision: -5 }))).toBeUndefined()
})

test('an unknown comparison is rejected instead of treated as true', () => {
  for (const number of unknownEnumValues) {
    expect(checkTxn(txn([], [], [comparison({ result: number })]))).toBe(errors.invalidCompareResult)
    expect(checkTxn(txn([txn([], [], [comparison({ target: number })])]))).toBe(errors.invalidCompareTarget)
  }
})

test('an empty key is rejected everywhere', () => {
  expect(checkRange(range(''))).toBe(errors.emptyKey)
  expect(checkPut(put('', { ignoreValue: true, value: bytes('v') }))).toBe(errors.emptyKey)
  expect(checkDeleteRange({ type: 'deleteRange', key: none, rangeEnd: bytes('z'), prevKv: false })).toBe(
    errors.emptyKey,
  )
  for (const op of [put(''), range(''), remove('')]) expect(checkTxn(txn([], [txn([op])]))).toBe(errors.emptyKey)

  // For an operation that is empty altogether, etcd has another error.
  expect(checkTxn(txn([undefined]))).toBe(errors.keyNotFound)
})

test("the maximum lease TTL is the same as etcd's", () => {
  expect(checkLeaseGrant(9_000_000_000)).toBeUndefined()
  expect(checkLeaseGrant(9_000_000_001)).toBe(errors.leaseTtlTooLarge)
  expect(checkLeaseGrant(-1)).toBeUndefined()
})

test('a transaction 20,000 levels deep is rejected without overflowing the stack', () => {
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

  const quota = 100
  expect(checkQuota(put('a'), quota, quota)).toBe(errors.noSpace)
  expect(checkQuota({ type: 'leaseGrant' }, quota, quota)).toBe(errors.noSpace)
  expect(checkQuota(remove('a'), quota, quota)).toBeUndefined()
})

test('a put costs its key, its value and 128 bytes, and a transaction costs its larger branch at every level', () => {
  const quota = 1000
  const small = put('a')
  const putBytes = 129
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

// A model of etcd's check for keys that are changed twice. It first collects a branch's own deletions. It then visits
// the nested transactions in order, and finally the branch's own puts. Each put is compared with the changes that were
// collected before it. A deletion is only collected, and not compared with earlier changes.
//
// A deletion with the end `\0` is "unbounded": it deletes all keys from its start on. But etcd's check takes that end
// literally, so it finds no key in such a deletion.

const keys = ['a', 'b', 'c', 'd', 'e', '\0']

interface Changes {
  readonly puts: readonly string[]
  readonly deletions: readonly { readonly start: string; readonly end: string }[]
}

const textOf = (value: Uint8Array): string => String.fromCharCode(...value)

/** Returns undefined if a key is changed twice. */
function changesOf(branch: readonly RequestOp[]): Changes | undefined {
  const puts: string[] = []
  const deletions = branch.flatMap((op) => {
    if (op?.type !== 'deleteRange') return []
    const start = textOf(op.key)
    // A deletion without an end covers one key, so it ends at the next possible key.
    const nextKey = `${start}\0`
    return [{ start, end: op.rangeEnd.length === 0 ? nextKey : textOf(op.rangeEnd) }]
  })
  const isFree = (key: string): boolean =>
    !puts.includes(key) && !deletions.some(({ start, end }) => key >= start && key < end)

  for (const op of branch) {
    if (op?.type !== 'txn') continue
    const both = [changesOf(op.success), changesOf(op.failure)]
    for (const changes of both) if (changes === undefined || !changes.puts.every(isFree)) return undefined
    for (const changes of both) {
      puts.push(...(changes?.puts ?? []))
      deletions.push(...(changes?.deletions ?? []))
    }
  }

  for (const op of branch) {
    if (op?.type !== 'put') continue
    if (!isFree(textOf(op.key))) return undefined
    puts.push(textOf(op.key))
  }
  return { puts, deletions }
}

test('changing a key twice is rejected exactly when etcd rejects it, at all levels', () => {
  const aKey = fc.constantFrom(...keys)
  const { txn: aTxn } = fc.letrec<{ txn: TxnRequest; op: RequestOp }>((tie) => ({
    txn: fc
      .tuple(fc.array(tie('op'), { maxLength: 4 }), fc.array(tie('op'), { maxLength: 2 }))
      .map(([success, failure]) => txn(success, failure)),
    op: fc.oneof(
      { maxDepth: 3 },
      aKey.map((key) => put(key)),
      fc.tuple(aKey, fc.constantFrom('', ...keys)).map(([key, end]) => remove(key, end)),
      aKey.map((key) => range(key)),
      tie('txn'),
      tie('txn'),
    ),
  }))
  const outcomes = { refused: 0, accepted: 0 }

  fc.assert(
    fc.property(aTxn, (request) => {
      const refused = changesOf(request.success) === undefined || changesOf(request.failure) === undefined
      outcomes[refused ? 'refused' : 'accepted']++

      expect(checkTxn(request)).toBe(refused ? errors.duplicateKey : undefined)
    }),
    { numRuns: 5000 },
  )

  // The generator must produce plenty of both.
  expect(Math.min(outcomes.refused, outcomes.accepted)).toBeGreaterThan(500)
})

test('a put and a deletion of the same key are allowed together when etcd allows them', () => {
  const unboundedDeletion = remove('a', '\0')

  // etcd's check finds no key in an unbounded deletion.
  expect(checkTxn(txn([unboundedDeletion, put('k')]))).toBeUndefined()
  expect(checkTxn(txn([put('k'), unboundedDeletion]))).toBeUndefined()

  // A nested deletion conflicts only with the puts that are visited after it.
  expect(checkTxn(txn([txn([put('k')]), txn([remove('k')])]))).toBeUndefined()
  expect(checkTxn(txn([txn([remove('k')]), txn([put('k')])]))).toBe(errors.duplicateKey)

  // A branch's own deletions are collected first, wherever they stand.
  expect(checkTxn(txn([txn([put('k')]), remove('k')]))).toBe(errors.duplicateKey)
})

test('a put that needs its key is rejected after an unbounded deletion, where etcd would panic', () => {
  const unboundedDeletion = remove('a', '\0')

  // These puts keep the key's current value or lease, so the key must exist.
  for (const needsKey of [put('k', { ignoreValue: true }), put('k', { ignoreLease: true })]) {
    expect(checkTxn(txn([unboundedDeletion, needsKey]))).toBe(errors.duplicateKey)
    expect(checkTxn(txn([txn([unboundedDeletion]), txn([needsKey])]))).toBe(errors.duplicateKey)

    // The put is allowed if it comes first, or if the deletion starts after its key.
    expect(checkTxn(txn([needsKey, unboundedDeletion]))).toBeUndefined()
    expect(checkTxn(txn([remove('l', '\0'), needsKey]))).toBeUndefined()
  }
})

test('a transaction cannot read at a negative revision, except -1 before the first compaction, as in etcd', () => {
  const reading = (revision: number): TxnRequest => txn([txn([], [range('k', { revision })]), put('k')])
  const compactedRevision = 1

  expect(checkTxn(reading(-1))).toBeUndefined()
  expect(checkTxn(reading(-2))).toBe(errors.compacted)
  expect(checkTxn(reading(-1), compactedRevision)).toBe(errors.compacted)
  expect(checkTxn(reading(0), compactedRevision)).toBeUndefined()
})
