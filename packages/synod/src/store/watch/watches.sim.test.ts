import fc from 'fast-check'
import { expect, test, vi } from 'vitest'
import { present } from '../../core/index.ts'
import { putOf, ReplicatedStore } from '../index.ts'
import type { KeyValue, Operation, Store } from '../index.ts'
import { restored, snapshotOf } from '../../../test/fixtures/store/snapshot-pieces.ts'
import { Watches } from './watches.ts'
import type { Watch, WatchEvent, WatchReader, WatchRequest } from './watches.ts'

// Goal: a watch receives each change in its interval once, in order, and in complete revisions, whatever happens to its
// member and however slow its reader is. Method: random writes, compactions and snapshots that skip revisions, with
// readers that pause and resume, checked against a record of all changes.
//
// A watch covers the keys from `key` up to `rangeEnd`. An empty `rangeEnd` means that one key, and "\0" means no upper
// limit. `from` is the first revision, or 0 for the next one. A new store has revision 1, so the first put has 2.
// `watches.work()` does one step of delivery, and returns true if more remains.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const put = (key: string, value = ''): Extract<Operation, { type: 'put' }> => putOf(bytes(key), bytes(value))
const remove = (key: string, end = ''): Extract<Operation, { type: 'deleteRange' }> => ({
  type: 'deleteRange',
  key: bytes(key),
  rangeEnd: bytes(end),
  prevKv: false,
})
const compact = (revision: number): Operation => ({ type: 'compact', revision, physical: false })

/** Describes a change as "3: a=1" or "4: a deleted", where the number is its revision. */
function textOf({ key, value, modRevision, version }: KeyValue): string {
  const change = version === 0 ? ' deleted' : `=${String.fromCharCode(...value)}`
  return `${modRevision}: ${String.fromCharCode(...key)}${change}`
}

/** Records the events of one watch, and the size of each batch in which they arrive. */
class Reader implements WatchReader {
  isReady = true
  readonly received: string[] = []
  readonly batches: number[] = []
  /** The revision up to which the watch has claimed to be complete. */
  through = 0
  /** The oldest watchable revision, if the watch ended because of a compaction. */
  oldest: number | undefined

  take(events: readonly WatchEvent[], through: number): void {
    expectNext(this, events, through)
    this.through = through
    this.batches.push(events.length)
    this.received.push(...events.map(({ kv }) => textOf(kv)))
  }

  compacted(oldest: number): void {
    this.oldest = oldest
  }
}

/** A watch, with its request, its first revision and its reader. */
interface Watcher {
  readonly request: WatchRequest
  readonly from: number
  readonly watch: Watch
  readonly reader: Reader
}

/** A compaction frees nothing by itself. `reclaim` then frees the history, this many pages at a time. */
const pagesPerReclaim = 2

/** A member under test, and a second one that never lags and supplies its snapshots. */
class World {
  readonly machine = new ReplicatedStore()
  private readonly ahead = new ReplicatedStore()
  // The callback would schedule `work`, but the tests call that themselves.
  readonly watches = new Watches(this.machine.store, () => {})
  /** The operations that the member under test has missed while it was cut off. */
  private readonly missed: Operation[] = []
  private isCutOff = false
  /** Every change so far. */
  readonly changes: KeyValue[] = []
  readonly watchers: Watcher[] = []

  constructor() {
    this.machine.observe(this.watches)
    this.ahead.observe({ changed: (_, changes) => void this.changes.push(...changes) })
  }

  get store(): Store {
    return this.machine.store
  }

  apply(operation: Operation): void {
    this.ahead.store.apply(operation)
    this.ahead.store.reclaim(pagesPerReclaim)
    if (this.isCutOff) {
      this.missed.push(operation)
      return
    }
    this.machine.store.apply(operation)
    this.machine.store.reclaim(pagesPerReclaim)
  }

  cutOff(): void {
    this.isCutOff = true
  }

  /** Catches up, either from the log or from a snapshot. */
  reconnect(bySnapshot: boolean): void {
    this.isCutOff = false
    const missed = this.missed.splice(0)
    if (!bySnapshot) {
      for (const operation of missed) this.machine.store.apply(operation)
      return
    }

    const source = this.ahead.snapshot()
    const sink = this.machine.install()
    for (let piece = source.next(); piece !== undefined; piece = source.next()) sink.write(piece)
    source.close()
    sink.finish()
  }

  watch(key: string, rangeEnd = '', from = 0, wants: Partial<WatchRequest> = {}): Reader {
    const request = { key: bytes(key), rangeEnd: bytes(rangeEnd), from, puts: true, deletions: true, ...wants }
    const reader = new Reader()
    const first = from === 0 ? this.store.revision + 1 : from
    const watch = this.watches.add(request, reader)
    if (watch !== undefined) this.watchers.push({ request, from: first, watch, reader })
    return reader
  }

  /** Delivers everything that the readers are ready to take. */
  work(): void {
    while (this.watches.work()) continue
  }

  /** Makes one of the readers stop taking events. Any number selects one. */
  pause(at: number): void {
    const watcher = this.watchers[at % this.watchers.length]
    if (watcher !== undefined) watcher.reader.isReady = false
  }

  resumeAll(): void {
    for (const { reader, watch } of this.watchers) {
      reader.isReady = true
      this.watches.resume(watch)
    }
  }

  /** The events that a watch should have received by now, if its reader accepted everything. */
  wanted({ request, from, watch }: Watcher): string[] {
    const { start, end } = watch.interval
    return this.changes
      .filter((kv) => {
        const key = String.fromCharCode(...kv.key)
        const isWanted = kv.version === 0 ? request.deletions : request.puts
        const isReached = kv.modRevision >= from && kv.modRevision <= this.store.revision
        return isWanted && isReached && key >= start && (end === undefined || key < end)
      })
      .map(textOf)
  }
}

/** Checks that events are in order, and later than the revision that was claimed to be complete. */
function expectNext(reader: Reader, events: readonly WatchEvent[], through: number): void {
  expect(reader.isReady).toBe(true)
  const revisions = events.map(({ kv }) => kv.modRevision)
  expect(revisions).toEqual(revisions.toSorted((a, b) => a - b))
  expect(revisions[0]).toBeGreaterThan(reader.through)
  expect(revisions.at(-1)).toBeLessThanOrEqual(through)
}

/** Checks that each watch that claims to be current has all its events. Progress notifications rely on that. */
function expectNoneEarly(world: World): void {
  for (const watcher of world.watchers)
    if (world.watches.isCurrent(watcher.watch)) expect(watcher.reader.received).toEqual(world.wanted(watcher))
}

/** Lets all readers catch up, and checks that each has exactly the events that it should. */
function expectComplete(world: World): void {
  world.resumeAll()
  world.work()

  for (const watcher of world.watchers) {
    const { received, oldest } = watcher.reader
    if (oldest === undefined) {
      expect(received).toEqual(world.wanted(watcher))
      const startsInFuture = watcher.from > world.store.revision + 1
      expect(world.watches.isCurrent(watcher.watch)).toBe(!startsInFuture)
    } else {
      // It has received everything before the compacted events, and nothing after them.
      expect(received).toEqual(world.wanted(watcher).slice(0, received.length))
      expect(world.store.compacted).toBeGreaterThanOrEqual(oldest - 1)
    }
  }
  expect(world.watches.pendingEvents).toBe(0)
}

type Step = (world: World) => void

const aKey = fc.constantFrom('a', 'b', 'c', 'd')

const aPut = fc.tuple(aKey, fc.nat(9)).map(([key, value]) => put(key, `${value}`))
const aDeletion = fc.tuple(aKey, aKey).map(([key, end]) => remove(key, end))
const twoPuts: Operation = { type: 'txn', compare: [], success: [put('c'), put('a')], failure: [] }

function applying(operation: Operation): Step {
  return (world) => world.apply(operation)
}

/** Starts a watch `back` revisions in the past. A negative `back` is in the future, and 0 is now. */
const aNewWatch = fc
  .record({
    key: aKey,
    end: fc.constantFrom('', '\0', 'c'),
    back: fc.integer({ min: -3, max: 12 }),
    puts: fc.boolean(),
  })
  .map(({ key, end, back, puts }): Step => {
    return (world) => {
      const from = back === 0 ? 0 : Math.max(0, world.store.revision - back)
      // A watch wants puts, deletions or both, but never neither.
      world.watch(key, end, from, { puts, deletions: !puts || back > 5 })
    }
  })

function compacting(back: number): Step {
  return (world) => world.apply(compact(Math.max(1, world.changes.length - back)))
}

const aStep: fc.Arbitrary<Step> = fc.oneof(
  { weight: 6, arbitrary: aPut.map(applying) },
  { weight: 2, arbitrary: aDeletion.map(applying) },
  { weight: 2, arbitrary: fc.constant(applying(twoPuts)) },
  { weight: 3, arbitrary: aNewWatch },
  { weight: 1, arbitrary: fc.nat(8).map(compacting) },
  { weight: 2, arbitrary: fc.constant((world: World) => void world.watches.work()) },
  { weight: 2, arbitrary: fc.constant(expectNoneEarly) },
  { weight: 2, arbitrary: fc.nat(9).map((at) => (world: World) => world.pause(at)) },
  { weight: 1, arbitrary: fc.constant((world: World) => world.resumeAll()) },
  { weight: 1, arbitrary: fc.constant((world: World) => world.cutOff()) },
  { weight: 1, arbitrary: fc.boolean().map((bySnapshot) => (world: World) => world.reconnect(bySnapshot)) },
)

test('pitfall G6: a watch loses nothing, repeats nothing and never goes back', () => {
  fc.assert(
    fc.property(fc.array(aStep, { maxLength: 80, size: 'max' }), (steps) => {
      const world = new World()
      for (const step of steps) step(world)
      world.reconnect(true)

      expectComplete(world)
    }),
    { numRuns: 300 },
  )
})

/** A world in which `count` puts have been applied. */
function history(count: number, keyOf: (i: number) => string = () => 'a'): World {
  const world = new World()
  for (let i = 0; i < count; i++) world.apply(put(keyOf(i), `${i}`))
  return world
}

test('all watches share one event object per change, whether live or from the history', () => {
  const world = history(3)
  const delivered: WatchEvent[] = []
  const reader = {
    isReady: true,
    take: (events: readonly WatchEvent[]) => void delivered.push(...events),
    compacted: () => {},
  }
  for (const from of [0, 0, 2, 2])
    world.watches.add({ key: bytes('a'), rangeEnd: bytes(''), from, puts: true, deletions: true }, reader)

  world.apply(put('a', 'new'))
  world.work()

  // The two live watches get the new put, and the other two get all four puts.
  expect(delivered).toHaveLength(1 + 1 + 4 + 4)
  // The live watches share one event, and those that started in the past share another four.
  expect(new Set(delivered).size).toBe(5)
})

test('a long history is read in steps, and a revision is never split', () => {
  const world = history(5000, (i) => `${i % 7}`)
  const many = Array.from({ length: 100 }, (_, i) => put(`many${i}`))
  for (let i = 0; i < 60; i++) world.apply({ type: 'txn', compare: [], success: many, failure: [] })

  const reader = world.watch('', '\0', 1)
  let steps = 0
  while (world.watches.work()) steps++

  expect(steps).toBeGreaterThan(5)
  // A step reads 2,048 changes at most, plus the rest of a revision of up to 100. This bound leaves room to spare.
  expect(Math.max(...reader.batches)).toBeLessThan(4096 + 100)
  expectComplete(world)
})

test('a slow reader uses no memory, because its events are reread when it is ready', () => {
  const world = new World()
  const slow = world.watch('a')
  const quick = world.watch('a')
  slow.isReady = false

  for (let i = 0; i < 3000; i++) {
    world.apply(put('a', `${i}`))
    world.watches.work()
    expect(world.watches.pendingEvents).toBe(0)
  }
  expect(slow.received).toHaveLength(0)
  expect(quick.received).toHaveLength(3000)
  expect(world.watches.liveCount).toBe(1)

  expectComplete(world)
  expect(slow.received).toEqual(quick.received)
})

test('events that pile up before a step are dropped and reread', () => {
  const world = new World()
  for (let i = 0; i < 50; i++) world.watch('a')

  for (let i = 0; i < 2500; i++) world.apply(put('a', `${i}`))

  // There would be 50 × 2,500 pending events, but the limit is 100,000.
  expect(world.watches.pendingEvents).toBeLessThanOrEqual(100_000)
  expectComplete(world)
})

test('large values that arrive together are delivered in batches of about 1 MiB', () => {
  const world = new World()
  const batches: number[] = []
  const reader: WatchReader = { isReady: true, take: (events) => void batches.push(events.length), compacted: () => {} }
  world.watches.add({ key: bytes('a'), rangeEnd: bytes(''), from: 0, puts: true, deletions: true }, reader)

  for (let i = 0; i < 6; i++) world.apply(putOf(bytes('a'), new Uint8Array(600_000)))
  world.work()
  expect(batches.splice(0)).toEqual([2, 2, 2])

  // They are not split if a compaction has removed them from the history.
  for (let i = 0; i < 3; i++) world.apply(putOf(bytes('a'), new Uint8Array(600_000)))
  world.apply(compact(world.store.revision))
  world.work()
  expect(batches).toEqual([3])
})

test('an event has the previous value unless that has been compacted', () => {
  const world = new World()
  const previous: (string | undefined)[] = []
  const reader: WatchReader = {
    isReady: true,
    take: (events) => {
      for (const event of events) previous.push(event.previous && textOf(event.previous))
    },
    compacted: () => {},
  }
  for (const operation of [put('a', '1'), put('a', '2'), remove('a'), put('a', '3')]) world.apply(operation)
  const all = { key: bytes('a'), rangeEnd: bytes(''), puts: true, deletions: true }

  world.watches.add({ ...all, from: 1 }, reader)
  world.work()
  expect(previous.splice(0)).toEqual([undefined, '2: a=1', '3: a=2', undefined])

  // The event of the compacted revision has lost its previous value.
  world.apply(compact(3))
  world.watches.add({ ...all, from: 3 }, reader)
  world.work()
  expect(previous).toEqual([undefined, '3: a=2', undefined])
})

/** A watch has started to read a revision that deleted 20,000 keys, which takes more than two steps. */
function inLargeRevision(): { world: World; first: Reader } {
  const world = new World()
  for (let i = 10_000; i < 30_000; i++) world.apply(put(`1${i}`))
  world.apply(remove('1', '2'))
  const first = world.watch('1', '2', world.store.revision)
  expect(world.watches.work()).toBe(true)
  expect(first.batches).toEqual([])
  world.watches.work()
  expect(first.batches).toEqual([])
  return { world, first }
}

test('a large revision is read in steps and delivered at once', () => {
  const { world, first } = inLargeRevision()
  expectComplete(world)
  expect(first.batches).toEqual([20_000])
})

test.each<[string, (world: World) => void]>([
  ['another watch begins', (world) => world.watch('1', '2', world.store.revision)],
  ['a snapshot arrives', (world) => world.reconnect(true)],
  ['its reader pauses', (world) => world.pause(0)],
  ['a key changes', (world) => world.apply(put('1'))],
  ['the store is compacted', (world) => world.apply(compact(world.store.revision))],
])('no event is lost if %s in the middle of a large revision', (_, happen) => {
  const { world, first } = inLargeRevision()

  happen(world)
  world.work()

  expectComplete(world)
  expect(first.oldest).toBeUndefined()
  expect(world.store.log.pinned).toBe(false)
})

// One revision deletes 3,000 keys and puts one, and the store is compacted at that revision. `pages` is how much
// history is then reclaimed. Only an upgraded store writes snapshots in the new format, which keeps that revision.
test.for([
  { state: 'not reclaimed', pages: 0, events: 3001 },
  { state: 'reclaimed in part', pages: 4, events: 3001 },
  { state: 'reclaimed', pages: 99, events: 3001 },
  { state: 'read from a snapshot', pages: 99, isRestored: true, isUpgraded: true, events: 3001 },
  { state: 'read from a snapshot in the old format', pages: 0, isRestored: true, events: 0 },
])(
  'a compacted revision that is $state is delivered completely or not at all',
  ({ pages, isRestored, isUpgraded, events }) => {
    const { store } = new ReplicatedStore()
    if (isUpgraded === true) store.apply({ type: 'upgrade' })
    for (let i = 0; i < 3000; i++) store.apply(put(`a${i}`))
    store.apply({ type: 'txn', compare: [], success: [remove('a', 'b'), put('b')], failure: [] })
    const { revision } = store
    store.apply(compact(revision))
    store.reclaim(pages)

    const watches = new Watches(isRestored === true ? restored(snapshotOf(store)) : store, () => {})
    const reader = new Reader()
    watches.add({ key: bytes('a'), rangeEnd: bytes('c'), from: revision, puts: true, deletions: true }, reader)

    while (watches.work()) continue

    expect(reader.received).toHaveLength(events)
    expect(reader.oldest).toBe(events > 0 ? undefined : revision + 1)
  },
)

test('writes no longer visit a watch that was removed', () => {
  const { store, watches } = new World()
  const request = { key: bytes('a'), rangeEnd: bytes('c'), from: 0, puts: true, deletions: true }
  const watch = present(watches.add(request, new Reader()), 'the interval is not empty')
  const visit = vi.fn<() => void>()
  watches.remove(watch)
  // The index reads the state of each watch that it finds for a key.
  Object.defineProperty(watch, 'state', { get: visit })
  const reader = new Reader()
  watches.add(request, reader)

  store.apply(put('b'))
  while (watches.work()) continue

  expect(reader.received).toEqual(['2: b='])
  expect(visit).not.toHaveBeenCalled()
})
