import { expect, test } from 'vitest'
import { allKeys, storeWith50000Keys } from '../../../test/fixtures/store/large-store.ts'
import { bytes } from '../../../test/fixtures/store/text-requests.ts'
import { checkComparisons, compareResults, compareTargets, errors, putOf, rangeOf, sortOrders } from '../index.ts'
import type { RangeRequest, TxnRequest } from '../index.ts'

// A transaction that reads or compares very many keys must not stall the members. It either runs in steps, or is
// rejected.

test('a transaction that reads too many keys is rejected before it changes anything', () => {
  const store = storeWith50000Keys()
  const { revision } = store
  const write = putOf(bytes('a'), bytes('v'))
  /** A transaction that writes, and then reads the ranges. One range is in a nested transaction, which counts too. */
  const txn = (ranges: readonly RangeRequest[]): TxnRequest => ({
    type: 'txn',
    compare: [],
    success: [write, ...ranges.slice(1), { type: 'txn', compare: [], success: ranges.slice(0, 1), failure: [] }],
    failure: [],
  })
  const times = (count: number, range: RangeRequest): RangeRequest[] => Array.from({ length: count }, () => range)

  // 21 ranges of 50,000 keys exceed the limit of a million. A sorted range reads all its keys, whatever its limit.
  // Compare by identity, because an unexpected result would be too large to print.
  const lastKey = { ...allKeys, limit: 1, sortOrder: sortOrders.descend }
  expect(store.apply(txn(times(21, allKeys))) === errors.tooManyKeys).toBe(true)
  expect(store.apply(txn(times(21, lastKey))) === errors.tooManyKeys).toBe(true)
  expect(store.revision).toBe(revision)

  // A count reads no keys, and an unsorted range only as many as its limit.
  expect(store.apply(txn(times(100, { ...allKeys, countOnly: true })))).toMatchObject({ type: 'txn' })
  expect(store.apply(txn(times(100, { ...allKeys, limit: 10 })))).toMatchObject({ type: 'txn' })
})

test("a transaction compares many keys in steps, and does not rely on its request's buffer after the first", () => {
  const store = storeWith50000Keys()
  const { revision } = store
  // The condition is that all 50,000 keys have the value "v", which is true.
  const operand = { field: 'value', bytes: bytes('v') } as const
  const compare = {
    key: bytes('key'),
    rangeEnd: bytes('kez'),
    result: compareResults.equal,
    target: compareTargets.value,
    operand,
  }
  const written = putOf(bytes('a'), bytes('b'))

  // `begin` and `proceed` each take one step of limited size, and return undefined until the operation is complete.
  const keysPerStep = 2000
  let result = store.begin({ type: 'txn', compare: [compare], success: [written], failure: [] }, keysPerStep)
  // Overwrite the request's bytes, as the reuse of a command's buffer would.
  for (const view of [compare.key, compare.rangeEnd, operand.bytes, written.key, written.value]) view.fill(1)
  let steps = 0
  for (; result === undefined; steps++) result = store.proceed(keysPerStep)

  expect(steps).toBeGreaterThan(5)
  expect(result).toMatchObject({ succeeded: true, revision: revision + 1 })
  expect(store.range(rangeOf(bytes('a')))).toMatchObject({ kvs: [{ value: bytes('b') }] })
})

// A member calls `checkComparisons` before it proposes a transaction. `tree` is the store's index of keys.
test('a proposer rejects a transaction whose comparisons would visit too many keys', () => {
  const { tree } = storeWith50000Keys()
  const { key, rangeEnd } = allKeys
  /** A transaction with `count` comparisons over all keys. What they compare does not matter. */
  const comparing = (count: number, failure: TxnRequest['failure'] = []): TxnRequest => {
    const compare = Array.from({ length: count }, () => ({ key, rangeEnd, result: 0, target: 0, operand: undefined }))
    return { type: 'txn', compare, success: [], failure }
  }

  // 11 comparisons of 50,000 keys are within the limit of a million. With 11 more in a nested transaction, they exceed
  // it.
  expect(checkComparisons(comparing(11), tree)).toBeUndefined()
  expect(checkComparisons(comparing(11, [comparing(11)]), tree)).toBe(errors.tooManyKeys)
})
