import { expect, test } from 'vitest'
import { checkComparisons, errors, rangeOf, Store, putOf } from '../index.ts'
import type { RangeRequest, RangeResult, TxnRequest } from '../index.ts'

// Goal: the cost of a page of results does not grow with the keys that are not on it. Method: in a large store, count
// the keys that a range visits, instead of measuring time.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const total = 50_000
const name = (i: number): string => `key${String(i).padStart(6, '0')}`

function put(store: Store, key: string): void {
  store.apply(putOf(bytes(key), bytes('v')))
}

function remove(store: Store, from: string, to: string): void {
  store.apply({ type: 'deleteRange', key: bytes(from), rangeEnd: bytes(to), prevKv: false })
}

function filled(): Store {
  const store = new Store()
  for (let i = 0; i < total; i++) put(store, name(i))
  return store
}

const everything = rangeOf(bytes('key'), { rangeEnd: bytes('kez'), keysOnly: true })

/** Returns the result, and how many keys were visited. */
function page(store: Store, asked: Partial<RangeRequest>): RangeResult & { looked: number } {
  const request: RangeRequest = { ...everything, ...asked }
  let looked = 0
  const { tree } = store
  for (const way of ['scan', 'scanExisting'] as const) {
    const real = tree[way].bind(tree)
    tree[way] = (start, end, visit) =>
      real(start, end, (key) => {
        looked++
        return visit(key)
      })
  }
  const result = store.range(request)
  // Restore the prototype's methods.
  Reflect.deleteProperty(tree, 'scan')
  Reflect.deleteProperty(tree, 'scanExisting')
  if (result.type === 'error') throw new Error(result.message)
  return { ...result, looked }
}

test('reading one key and the total count visits about two keys, now and at a past revision', () => {
  const store = filled()
  const { revision } = store
  for (let i = 0; i < 500; i++) put(store, `${name(i)}x`)
  remove(store, name(total - 100), 'kez')
  put(store, name(total - 50))
  expect(page(store, { limit: 1 })).toMatchObject({ count: total + 401, more: true, looked: 2 })
  // One key that was added later lies between the two.
  expect(page(store, { limit: 1, revision })).toMatchObject({ count: total, more: true, looked: 3 })
  expect(page(store, { countOnly: true, revision })).toMatchObject({ count: total, looked: 0 })
  const rest = { key: bytes(name(total - 1000)), limit: 10 }
  expect(page(store, { ...rest, revision })).toMatchObject({ count: 1000, looked: 11 })
  expect(page(store, rest)).toMatchObject({ count: 901, looked: 11 })
})

test('keys are counted one by one if there have been more changes than keys', () => {
  const store = new Store()
  for (let i = 0; i < 50; i++) put(store, name(i))
  const { revision } = store
  for (let round = 0; round < 50; round++) for (let i = 0; i < 50; i++) put(store, name(2 * i))
  remove(store, name(0), name(30))
  expect(page(store, { limit: 1, revision })).toMatchObject({ count: 50, looked: 2 + 75 })
  expect(page(store, { limit: 1 })).toMatchObject({ count: 45 })
})

test('a transaction that reads too many keys is rejected before it changes anything', () => {
  const store = filled()
  const { revision } = store
  const all = { ...everything, keysOnly: true }
  const put = putOf(bytes('a'), bytes('v'))
  const txn = (ranges: readonly RangeRequest[]): TxnRequest => ({
    type: 'txn',
    compare: [],
    success: [put, ...ranges.slice(1), { type: 'txn', compare: [], success: ranges.slice(0, 1), failure: [] }],
    failure: [],
  })
  const times = (count: number, range: RangeRequest): RangeRequest[] => Array.from({ length: count }, () => range)
  // Compare by identity, because an unexpected result would be too large to print.
  expect(store.apply(txn(times(21, all))) === errors.tooManyKeys).toBe(true)
  expect(store.apply(txn(times(21, { ...all, limit: 1, sortOrder: 2 }))) === errors.tooManyKeys).toBe(true)
  expect(store.revision).toBe(revision)
  expect(store.apply(txn(times(100, { ...all, countOnly: true })))).toMatchObject({ type: 'txn' })
  expect(store.apply(txn(times(100, { ...all, limit: 10 })))).toMatchObject({ type: 'txn' })
})

test('a write compares many keys in steps, and needs its bytes only when it begins', () => {
  const store = filled()
  const { revision } = store
  const operand = { field: 'value', bytes: bytes('v') } as const
  const compare = { key: bytes('key'), rangeEnd: bytes('kez'), result: 0, target: 3, operand }
  const written = putOf(bytes('a'), bytes('b'))
  let result = store.begin({ type: 'txn', compare: [compare], success: [written], failure: [] }, 2000)
  for (const view of [compare.key, compare.rangeEnd, operand.bytes, written.key, written.value]) view.fill(1)
  let steps = 0
  for (; result === undefined; steps++) result = store.proceed(2000)
  expect(steps).toBeGreaterThan(5)
  expect(result).toMatchObject({ succeeded: true, revision: revision + 1 })
  expect(store.range(rangeOf(bytes('a')))).toMatchObject({ kvs: [{ value: bytes('b') }] })
})

test('a read in progress delays only the compactions that follow its start', () => {
  const store = new Store()
  const compact = (): boolean => {
    for (let i = 0; i < 3; i++) put(store, 'a')
    store.apply({ type: 'compact', revision: store.revision, physical: false })
    return store.reclaim(Infinity)
  }
  const releaseFirst = store.log.hold(store.compacted)
  expect([compact(), store.log.count]).toEqual([true, 3])
  store.log.hold(store.compacted)
  releaseFirst()
  expect([store.reclaim(Infinity), store.log.count]).toEqual([false, 1])
  expect([compact(), store.log.count]).toEqual([true, 4])
})

test('a proposer rejects a transaction whose comparisons would visit too many keys', () => {
  const { tree } = filled()
  const { key, rangeEnd } = everything
  const comparing = (count: number, failure: TxnRequest['failure'] = []): TxnRequest => {
    const compare = Array.from({ length: count }, () => ({ key, rangeEnd, result: 0, target: 0, operand: undefined }))
    return { type: 'txn', compare, success: [], failure }
  }
  expect(checkComparisons(comparing(11), tree)).toBeUndefined()
  expect(checkComparisons(comparing(11, [comparing(11)]), tree)).toBe(errors.tooManyKeys)
})
