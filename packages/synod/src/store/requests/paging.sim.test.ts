import { expect, test } from 'vitest'
import {
  checkComparisons,
  compareResults,
  compareTargets,
  errors,
  rangeOf,
  sortOrders,
  Store,
  putOf,
} from '../index.ts'
import type { RangeRequest, RangeResult, TxnRequest } from '../index.ts'

// Goal: the cost of a page of results does not grow with the keys that are not on it. Method: in a large store, count
// the keys that a range visits, instead of measuring time. The store's tree holds every key that has any history, even
// a deleted one, so a range may visit keys that do not exist at the revision that it reads.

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

/** All names begin with "key", so they sort before "kez". */
const everything = rangeOf(bytes('key'), { rangeEnd: bytes('kez'), keysOnly: true })

/** Returns the result, and how many keys were visited. */
function page(store: Store, options: Partial<RangeRequest>): RangeResult & { visited: number } {
  // Wrap both of the tree's scans, to count the keys that they visit.
  let visited = 0
  const { tree } = store
  for (const method of ['scan', 'scanExisting'] as const) {
    const original = tree[method].bind(tree)
    tree[method] = (start, end, visit) =>
      original(start, end, (key) => {
        visited++
        return visit(key)
      })
  }

  const result = store.range({ ...everything, ...options })

  // Restore the prototype's methods.
  Reflect.deleteProperty(tree, 'scan')
  Reflect.deleteProperty(tree, 'scanExisting')
  if (result.type === 'error') throw new Error(result.message)
  return { ...result, visited }
}

test('reading one key and the total count visits about two keys, now and at a past revision', () => {
  const store = filled()
  const { revision } = store

  // After that revision, add 500 keys, delete the last 100, and create one of those again.
  for (let i = 0; i < 500; i++) put(store, `${name(i)}x`)
  remove(store, name(total - 100), 'kez')
  put(store, name(total - 50))

  // The second key is visited to learn whether there are `more`. The count is higher by 500 - 100 + 1.
  expect(page(store, { limit: 1 })).toMatchObject({ count: total + 401, more: true, visited: 2 })
  // At the past revision, the scan also passes over one of the added keys, which lies between the first two.
  expect(page(store, { limit: 1, revision })).toMatchObject({ count: total, more: true, visited: 3 })
  expect(page(store, { countOnly: true, revision })).toMatchObject({ count: total, visited: 0 })

  // A page of ten keys from the last thousand.
  const rest = { key: bytes(name(total - 1000)), limit: 10 }
  expect(page(store, { ...rest, revision })).toMatchObject({ count: 1000, visited: 11 })
  expect(page(store, rest)).toMatchObject({ count: 901, visited: 11 })
})

test('keys are counted one by one if there have been more changes than keys', () => {
  const store = new Store()
  for (let i = 0; i < 50; i++) put(store, name(i))
  const { revision } = store

  // Write the even keys up to 98 many times, which adds 25 keys. Then delete the first 30, which leaves 45.
  for (let round = 0; round < 50; round++) for (let i = 0; i < 50; i++) put(store, name(2 * i))
  remove(store, name(0), name(30))

  // The page visits 2 keys, and the count visits all 75 that are in the tree.
  expect(page(store, { limit: 1, revision })).toMatchObject({ count: 50, visited: 2 + 75 })
  expect(page(store, { limit: 1 })).toMatchObject({ count: 45 })
})

test('a transaction that reads too many keys is rejected before it changes anything', () => {
  const store = filled()
  const { revision } = store
  const all = { ...everything, keysOnly: true }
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
  const lastKey = { ...all, limit: 1, sortOrder: sortOrders.descend }
  expect(store.apply(txn(times(21, all))) === errors.tooManyKeys).toBe(true)
  expect(store.apply(txn(times(21, lastKey))) === errors.tooManyKeys).toBe(true)
  expect(store.revision).toBe(revision)

  // A count reads no keys, and an unsorted range only as many as its limit.
  expect(store.apply(txn(times(100, { ...all, countOnly: true })))).toMatchObject({ type: 'txn' })
  expect(store.apply(txn(times(100, { ...all, limit: 10 })))).toMatchObject({ type: 'txn' })
})

test('a write compares many keys in steps, and needs its bytes only when it begins', () => {
  const store = filled()
  const { revision } = store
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

test('a read in progress delays only the compactions that follow its start', () => {
  const store = new Store()
  const writeAndCompact = (): void => {
    for (let i = 0; i < 3; i++) put(store, 'a')
    store.apply({ type: 'compact', revision: store.revision, physical: false })
  }
  /** Frees all compacted changes that it may. Returns whether some had to stay, and how many the store's log has. */
  const reclaim = (): { isBlocked: boolean; changes: number } => {
    const isBlocked = store.reclaim(Infinity)
    return { isBlocked, changes: store.log.count }
  }

  // A read calls `hold` to keep the revisions that are readable at its start. So a later compaction frees nothing.
  const releaseFirst = store.log.hold(store.compacted)
  writeAndCompact()
  expect(reclaim()).toEqual({ isBlocked: true, changes: 3 })

  // A second read starts before the first ends, but does not delay that compaction. Only the newest value is left.
  store.log.hold(store.compacted)
  releaseFirst()
  expect(reclaim()).toEqual({ isBlocked: false, changes: 1 })

  // It does delay the next one.
  writeAndCompact()
  expect(reclaim()).toEqual({ isBlocked: true, changes: 4 })
})

test('a proposer rejects a transaction whose comparisons would visit too many keys', () => {
  const { tree } = filled()
  const { key, rangeEnd } = everything
  const comparing = (count: number, failure: TxnRequest['failure'] = []): TxnRequest => {
    const compare = Array.from({ length: count }, () => ({ key, rangeEnd, result: 0, target: 0, operand: undefined }))
    return { type: 'txn', compare, success: [], failure }
  }

  // 11 comparisons of 50,000 keys are within the limit of a million, and 22 are not.
  expect(checkComparisons(comparing(11), tree)).toBeUndefined()
  expect(checkComparisons(comparing(11, [comparing(11)]), tree)).toBe(errors.tooManyKeys)
})
