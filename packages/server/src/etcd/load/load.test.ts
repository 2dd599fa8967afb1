import { expect, test, vi } from 'vitest'
import { interval, keyBytes, keyText, putOf, Store } from 'synod/internal/store'
import { StepQueue } from '../step-queue.ts'
import { Census } from './census.ts'
import { prefixOfKey, prefixOfRange } from './key-prefix.ts'
import { LoadTables, noAmounts } from './load-tables.ts'
import { countStored } from './member-load.ts'
import { RecentLoad } from './recent-load.ts'
import { TopTable } from './top-table.ts'

// Goal: the load report finds the heavy sources in bounded memory and short steps. Method: test each part with its own
// clock. cli/top/top-command.system.test.ts tests them together on a real member.

// The report groups keys by prefix. A path's prefix is its first two segments, or only the first if the second looks
// like an ID. The prefix of any other key ends before its first digit. A prefix has at most 64 bytes.
test.each([
  ['/registry/pods/default/web', '/registry/pods/'],
  ['/registry/apiextensions.k8s.io/x', '/registry/apiextensions.k8s.io/'],
  ['app/v1/flag', 'app/v1/'],
  ['app/flag', 'app/'],
  ['users/7/name', 'users/'],
  ['jobs/a3f9/state', 'jobs/'],
  ['/leader', '/leader'],
  ['key00017', 'key'],
  ['\n\n/\n/x', '\n\n/\n/'],
  ['x'.repeat(1000), 'x'.repeat(64)],
])('the prefix of %j is %j', (key, prefix) => {
  expect(prefixOfKey(key)).toBe(prefix)
})

// Each row has a range's key, its end, and the prefix under which it is reported. An empty end selects one key, and
// '\0' all keys from there on. An empty prefix means that none covers the range.
test.each([
  ['app/a/x', '', 'app/a/'],
  ['app/a/', 'app/a0', 'app/a/'],
  ['app/a/x\0', 'app0', 'app/'],
  ['/app/a/', '0', '/'],
  ['app', 'apq', 'app'],
  ['app/a/', 'zoo', ''],
  ['app/a/', '\0', ''],
  ['\xff/', '\x01', ''],
])('the range from %j to %j counts for %j', (key, end, prefix) => {
  expect(prefixOfRange(interval(keyBytes(key), keyBytes(end)))).toBe(prefix)
})

test('a table keeps the heaviest rows by each measure among any number of light ones', () => {
  const table = new TopTable<'requests' | 'bytes', undefined>(['requests', 'bytes'])
  table.add('large', undefined, { requests: 1, bytes: 1e6 })

  for (let i = 0; i < 20_000; i++) {
    table.add(`light ${i}`, undefined, { requests: 2, bytes: 10 })
    if (i % 10 === 0) table.add('frequent', undefined, { requests: 1, bytes: 0 })
  }

  expect(table.heaviest(1).map(({ id, sums }) => [id, sums])).toEqual([
    ['frequent', { requests: 2000, bytes: 0 }],
    ['large', { requests: 1, bytes: 1e6 }],
  ])
  const rowsMax = 256
  expect(table.heaviest(Infinity).length).toBeLessThanOrEqual(rowsMax)
})

test('a report covers the period that it states, and old load is forgotten', () => {
  const load = new RecentLoad(0)
  /** The period that the report covers, in milliseconds, and each client with its number of requests. */
  const last = (seconds: number, now: number): unknown[] => {
    const { milliseconds, slices } = load.last(seconds, now)
    const sum = new LoadTables()
    for (const slice of slices) sum.addAll(slice)
    return [milliseconds, sum.report().clients?.map(({ client, requests }) => `${client} ${requests}`)]
  }
  expect(last(10, 2000)).toEqual([2000, []])

  // One request per second, each from another port of the same client.
  for (let second = 0; second < 302; second++) {
    const source = { peer: `[::1]:${second}`, user: undefined, method: 'KV/Put', prefix: 'a/' }
    load.add(source, { ...noAmounts, requests: 1 }, 1000 * second)
  }

  // Load is kept in slices of 5 seconds, so a report begins at the start of a slice. At most a minute is kept.
  expect(last(10, 302_000)).toEqual([12_000, ['[::1] 12']])
  expect(last(60, 302_000)).toEqual([62_000, ['[::1] 62']])
  expect(load.last(1000, 302_000).slices).toHaveLength(13)
  expect(last(10, 400_000)).toEqual([10_000, []])
})

test('stored keys are counted once each, in steps, without old values and deleted keys', () => {
  const store = new Store()
  const put = (key: string, size: number): unknown => store.apply(putOf(keyBytes(key), new Uint8Array(size)))
  for (let i = 10_000; i < 15_000; i++) put(`a/${i}`, 3)
  for (const key of ['b/x', 'c/x']) put(key, 500)
  put('b/x', 97)
  store.apply({ type: 'deleteRange', key: keyBytes('c/x'), rangeEnd: keyBytes(''), prevKv: false })

  // A step counts 1,024 keys, so the fifth is the last. The bytes include the keys: 7 + 3 each under a/, 3 + 97 under
  // b/.
  const steps = countStored({ store })
  for (let i = 0; i < 4; i++) expect(steps.next().done).toBe(false)

  const { stored } = steps.next().value ?? {}
  expect(stored?.map(({ prefix, keys, bytes }) => [prefix && keyText(prefix), keys, bytes])).toEqual([
    ['a/', 5000, 50_000],
    ['b/', 1, 100],
  ])
})

test('a count is shared, and is repeated only after a hundred times its duration', async ({ onTestFinished }) => {
  let now = 0
  const clock = vi.spyOn(performance, 'now').mockImplementation(() => now)
  onTestFinished(() => clock.mockRestore())

  // A census runs an expensive count, such as that of the stored keys, on behalf of all its callers. The count below
  // takes 10 ms, and returns how often it has run.
  let runs = 0
  const census = new Census(new StepQueue(), function* count() {
    runs++
    yield
    now += 10
    return runs
  })

  // Two callers ask at this time. Returns how often the count has run.
  const askAt = async (time: number): Promise<number | undefined> => {
    now = time
    census.refresh()
    census.refresh()
    await vi.waitUntil(() => !census.isCounting, { interval: 1, timeout: 30_000 })
    return census.latest
  }

  // The first count takes 10 ms, so the next may begin 1,000 ms after its end.
  expect(await askAt(0)).toBe(1)
  expect(await askAt(1009)).toBe(1)
  expect(await askAt(1010)).toBe(2)

  // After `stop`, no count begins, however much later.
  census.stop()
  expect(await askAt(1e9)).toBe(2)
})
