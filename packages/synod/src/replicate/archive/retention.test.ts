import { expect, test } from 'vitest'
import { startTime, WrittenLineage } from '../../../test/fixtures/replicate/written-lineage.ts'
import { surveyLineage } from './restore/survey.ts'
import { deleteExpired, type RetentionPass } from './retention.ts'
import { MemoryStore } from '../../../../../verify/campaigns/replicate/archive/memory-store.ts'
import { StoreError, type ListOptions, type StoredObject } from './stores/store.ts'

// Goal: retention deletes only what no restore within `keep` needs.
// Method: a lineage in memory, in which the entry at index N has the time 00:00:N.

const yearMs = 365 * 86_400_000

function second(seconds: number): number {
  return startTime + seconds * 1000
}

/** Has snapshots at 2, 6 and 12, and a log up to 16. A segment spans each of the later snapshots. */
function writeLineage(store = new MemoryStore(), number = 0) {
  const lineage = new WrittenLineage(store, number)
  const snapshots = [lineage.snapshot(2), lineage.snapshot(6), lineage.snapshot(12)]
  for (const end of [4, 8, 10, 14, 16]) lineage.segment(end === 8 || end === 14 ? end - 4 : end - 2, end)
  lineage.latest(16)
  return { lineage, snapshots }
}

/** Runs a pass with `keep: '10s'`, and returns the ranges that are left. */
async function rangesAfter({ store, name }: WrittenLineage, pass: Partial<RetentionPass>): Promise<string[]> {
  const { signal } = new AbortController()
  await deleteExpired({
    store,
    lineage: name,
    keepMs: 10_000,
    now: 0,
    isAlone: false,
    damaged: new Set(),
    signal,
    ...pass,
  })

  const { ranges, damage } = await surveyLineage(store, name, {})
  return [...ranges.map(({ from, to }) => `${from.index} to ${to.index}`), ...damage]
}

/** A store whose own clock shows the given time for every object. */
class StoreWithClock extends MemoryStore {
  modifiedAt = (_key: string): number => 0

  override async *list(prefix: string, options?: ListOptions): AsyncIterable<StoredObject> {
    for await (const object of super.list(prefix, options)) yield { ...object, modifiedAt: this.modifiedAt(object.key) }
  }
}

test.each([
  [15, '2 to 16'],
  [16, '6 to 16'],
  [21, '6 to 16'],
  [22, '12 to 16'],
  [1_000_000, '12 to 16'],
])('at second %i, the indexes %s are left', async (now, range) => {
  const { lineage } = writeLineage()

  expect(await rangesAfter(lineage, { now: second(now) })).toEqual([range])
})

test('the expired objects are gone, and other lineages keep theirs', async () => {
  const store = new MemoryStore()
  const { lineage } = writeLineage(store)
  const { lineage: other } = writeLineage(store, 1)
  const countOf = ({ name }: WrittenLineage): number =>
    [...store.objects.keys()].filter((key) => key.startsWith(name)).length

  await rangesAfter(lineage, { now: second(100) })

  // A snapshot, two segments, a gap and `latest`.
  expect([countOf(lineage), countOf(other)]).toEqual([5, 9])
})

test('an old snapshot that arrives late does not look like damage', async () => {
  const { lineage, snapshots } = writeLineage()
  const [oldest = ''] = snapshots
  const bytes = lineage.store.objects.get(oldest) as Uint8Array
  await rangesAfter(lineage, { now: second(100) })

  lineage.store.objects.set(oldest, bytes)

  expect(await rangesAfter(lineage, { now: 0 })).toEqual(['2 to 2', '12 to 16'])
  expect(await rangesAfter(lineage, { now: second(100) })).toEqual(['12 to 16'])
})

test('a damaged snapshot does not replace the objects before it', async () => {
  const { lineage, snapshots } = writeLineage()
  const { objects } = lineage.store
  const newest = snapshots.at(-1) ?? ''
  objects.set(newest, (objects.get(newest) as Uint8Array).subarray(0, -1))

  expect(await rangesAfter(lineage, { now: second(100) })).toEqual(['6 to 16'])
})

test('a full store still loses its expired objects', async () => {
  const { lineage } = writeLineage()
  lineage.store.put = async () => Promise.reject(new StoreError('unavailable', 'the store is full'))

  await expect(rangesAfter(lineage, { now: second(100) })).rejects.toThrow('the store is full')

  expect(await rangesAfter(lineage, { now: 0 })).toEqual(['12 to 16'])
})

test("a single member whose clock is ahead goes by the store's clock", async () => {
  const store = new StoreWithClock()
  store.modifiedAt = (key) => (key.endsWith('/latest') ? second(16) : 0)
  const { lineage } = writeLineage(store)

  expect(await rangesAfter(lineage, { now: second(16) + yearMs, isAlone: true })).toEqual(['6 to 16'])
})

test('a snapshot from a clock that was behind counts from when the store received it', async () => {
  const store = new StoreWithClock()
  store.modifiedAt = () => second(16) + yearMs
  const { lineage } = writeLineage(store)

  expect(await rangesAfter(lineage, { now: second(17) + yearMs })).toEqual(['2 to 16'])
})
