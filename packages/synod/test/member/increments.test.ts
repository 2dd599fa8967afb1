import { expect, test } from 'vitest'
import { crc32, seeded, simpleMembership, type SnapshotId } from '../../src/core/index.ts'
import type { SnapshotLimits } from '../../src/member/options.ts'
import { Schedule } from '../../src/simulator/plan/schedule.ts'
import { VirtualDisk } from '../../src/simulator/index.ts'
import { putOf, ReplicatedStore } from '../../src/store/index.ts'
import { LoneSnapshots } from '../fixtures/member/lone-snapshots.ts'

// Goal: a member writes only the changes since its last snapshot, recovers its whole state, and still serves full
// snapshots to peers. Method: one member's snapshots on a virtual disk.
// The file `increment-3-1-2-1` leads to the state at index 3 and term 1, from the one at index 2 and term 1.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const silent = (): void => undefined
const snapshotAt = (index: number): SnapshotId => ({ index, term: 1, membership: simpleMembership(['a']) })

/** Frees everything that a compaction has made obsolete. The store does that in steps. */
function reclaimAll(store: ReplicatedStore['store']): void {
  let hasMore = true
  while (hasMore) hasMore = store.reclaim(9)
}

/** Whether a snapshot is due after the log has grown by this many entries and bytes since the last one. */
function isDue({ taker }: LoneSnapshots, { entries = 0, journalBytes = 0 }): boolean {
  const shareOfLimits = 1
  return taker.due(entries, journalBytes, shareOfLimits)
}

/** A store and its snapshot files. By default, a snapshot is due after every entry. */
class Bench {
  readonly schedule = new Schedule()
  readonly disk = new VirtualDisk({
    random: seeded(1),
    alive: () => true,
    schedule: (_, step) => this.schedule.after(1, step),
    happened: silent,
    fault: silent,
  })
  machine = new ReplicatedStore(crc32)
  snapshots = this.start()

  start(limits: Partial<SnapshotLimits> = { entries: 1 }): LoneSnapshots {
    const { disk, machine, schedule } = this
    const taken = (snapshot: SnapshotId): void => this.snapshots.store.clear(snapshot)
    return new LoneSnapshots({ disk, schedule, machine, limits, taken })
  }

  put(key: string, value: string): void {
    this.machine.store.apply(putOf(bytes(key), bytes(value)))
  }

  /** Takes a snapshot, and returns the names of all files. */
  take(index: number): string[] {
    if (!isDue(this.snapshots, { entries: 1 })) throw new Error('no snapshot is due')
    this.snapshots.taker.take(snapshotAt(index))
    this.run()
    return [...this.disk.files.keys()].toSorted()
  }

  /** Replaces the store with an empty one, and loads the snapshot at this index. Returns its ID, or the error. */
  restart(index: number): unknown {
    this.machine = new ReplicatedStore(crc32)
    this.snapshots = this.start()
    this.snapshots.store.files.add([...this.disk.files.keys()].toSorted())

    let outcome: unknown
    this.snapshots.store.load(snapshotAt(index), (found) => (outcome = found))
    this.run()
    return outcome
  }

  run(time = 1000): void {
    const until = this.schedule.now + time
    while (this.schedule.step(until));
  }
}

test('snapshots are incremental until the files are twice the size of a full one', () => {
  const bench = new Bench()
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'x'.repeat(100))
  expect(bench.take(1)).toEqual(['snapshot-1-1'])

  bench.put('key1', 'changed')
  expect(bench.take(2)).toEqual(['increment-2-1-1-1', 'snapshot-1-1'])
  expect(bench.restart(2)).toMatchObject({ index: 2 })

  bench.put('key2', 'changed')
  expect(bench.take(3)).toEqual(['increment-2-1-1-1', 'increment-3-1-2-1', 'snapshot-1-1'])

  // A large increment and a compaction make the files more than twice as large as the state.
  const { store } = bench.machine
  for (let i = 0; i < 150; i++) bench.put('key3', 'y'.repeat(100))
  expect(bench.take(4)).toHaveLength(4)

  store.apply({ type: 'compact', revision: store.revision, physical: true })
  reclaimAll(store)
  expect(bench.take(5)).toEqual(['snapshot-5-1'])
  expect(bench.restart(5)).toMatchObject({ index: 5 })
  expect(bench.machine.store.revision).toBe(store.revision)
})

test('a peer that requests an incremental snapshot gets a full one', () => {
  const bench = new Bench()
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'x')
  bench.take(1)
  bench.put('key1', 'changed')
  bench.take(2)
  const { snapshots } = bench
  expect(isDue(snapshots, { entries: 0 })).toBe(false)

  // The peer is told that the snapshot is gone, and a full one becomes due although there are no new entries.
  snapshots.server.serve('b', { type: 'fetch', index: 2, term: 1, offset: 0 })
  expect(snapshots.sent.splice(0)).toEqual([{ type: 'gone', index: 2, term: 1 }])
  expect(isDue(snapshots, { entries: 0 })).toBe(true)

  expect(bench.take(2)).toEqual(['snapshot-2-1'])
  snapshots.server.serve('b', { type: 'fetch', index: 2, term: 1, offset: 0 })
  bench.run()
  expect(snapshots.sent).toMatchObject([{ type: 'chunk', index: 2, offset: 0 }])
})

test('the base of an incremental snapshot is kept when the engine relies on a newer one from a peer', () => {
  const bench = new Bench()
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'x')
  bench.take(1)

  // A peer's snapshot has arrived, but is not loaded. `clear` deletes the files that are obsolete once the engine
  // relies on that snapshot.
  bench.snapshots.store.files.add(['snapshot-2-1'])
  bench.snapshots.store.clear(snapshotAt(2))

  bench.put('key1', 'changed')
  expect(bench.take(3)).toEqual(['increment-3-1-1-1', 'snapshot-1-1'])
  expect(bench.restart(3)).toMatchObject({ index: 3 })
})

test('an incremental snapshot cannot be loaded without its base', () => {
  const bench = new Bench()
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'x')
  bench.take(1)
  bench.put('key1', 'changed')
  bench.take(2)

  bench.disk.remove('snapshot-1-1', silent)
  bench.run()

  expect(bench.restart(2)).toMatchObject({ code: 'not-found' })
})

test('a store that is out of space keeps no tombstones for incremental snapshots', () => {
  const bench = new Bench()
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, '')
  bench.take(1)

  // All keys are deleted. The store keeps a tombstone for each, because the next increment must list the deletions.
  const { store } = bench.machine
  store.apply({ type: 'deleteRange', key: bytes('key'), rangeEnd: bytes('l'), prevKv: false })
  store.apply({ type: 'compact', revision: store.revision, physical: true })
  reclaimAll(store)
  expect(store.keys.size).toBe(100)

  // The NOSPACE alarm makes the store give up its tombstones, so the next snapshot must be a full one.
  const alarm = { type: 'alarm', alarm: 1, member: 1n, quotaBytes: 9 } as const
  store.apply({ ...alarm, on: true })
  reclaimAll(store)
  expect(store.keys.size).toBe(0)
  expect(store.sizeBytes).toBe(0)
  expect(bench.take(2)).toEqual(['snapshot-2-1'])

  store.apply({ ...alarm, on: false })
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'new')
  expect(bench.take(3)).toEqual(['increment-3-1-2-1', 'snapshot-2-1'])
})

test('after a crash, an incremental snapshot without its base does not hide a usable one', () => {
  const bench = new Bench()
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'x')
  bench.take(9)
  bench.put('key1', 'changed')
  bench.take(12)

  const { disk } = bench
  disk.write('increment-12-1-10-1', 0, bytes('of the snapshot at 10, which is gone'))
  expect([...disk.files.keys()].toSorted()).toEqual(['increment-12-1-10-1', 'increment-12-1-9-1', 'snapshot-9-1'])

  expect(bench.restart(12)).toMatchObject({ index: 12 })
})

test('an incremental snapshot of a different state is rejected', () => {
  const bench = new Bench()
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'x')
  bench.take(1)
  for (const index of [2, 3, 4]) {
    bench.put('key1', `${index}`)
    bench.take(index)
  }

  // The names now form a chain that skips the increment at index 2.
  bench.disk.rename('increment-3-1-2-1', 'increment-2-1-1-1', silent)
  bench.disk.rename('increment-4-1-3-1', 'increment-4-1-2-1', silent)
  bench.run()

  expect(bench.restart(4)).toMatchObject({ message: 'increment-2-1-1-1: its contents do not match its name' })
})

test('incremental snapshots continue if there is no space for a full one', () => {
  const bench = new Bench()
  const { faults } = bench.disk
  for (let i = 0; i < 100; i++) bench.put(`key${i}`, 'x'.repeat(100))
  bench.take(1)
  for (let i = 0; i < 300; i++) bench.put('key1', 'y'.repeat(100))
  bench.take(2)

  // After a compaction the next snapshot should be a full one, but the disk has only 5,000 bytes left.
  const { store } = bench.machine
  store.apply({ type: 'compact', revision: store.revision, physical: true })
  reclaimAll(store)
  bench.put('key1', 'changed')
  const usedBytes = [...bench.disk.files.values()].reduce((sum, file) => sum + file.bytes.length, 0)
  faults.capacity = usedBytes + 5000

  // The attempt fails, and leaves no new file. After a pause of ten seconds, the member writes an increment instead.
  expect(bench.take(3)).toEqual(['increment-2-1-1-1', 'snapshot-1-1'])
  bench.run(10_000)
  expect(bench.take(3)).toEqual(['increment-2-1-1-1', 'increment-3-1-2-1', 'snapshot-1-1'])

  // It tries a full snapshot again after ten minutes.
  faults.capacity = undefined
  bench.run(600_000)
  expect(bench.take(4)).toEqual(['snapshot-4-1'])
})

// A snapshot is due when the journal has grown by 1/32 of the state's size. That amount is at most the limit `bytes`,
// here 4,000, and at least 1/16 of the limit.
test.for([
  { state: 10, journal: 250 },
  { state: 64_000, journal: 2000 },
  { state: 200_000, journal: 4000 },
])('a snapshot of $state bytes is due after about $journal bytes of journal', ({ state, journal }) => {
  const bench = new Bench()
  const snapshots = bench.start({ bytes: 4000 })

  bench.put('key', 'v'.repeat(state))

  expect(isDue(snapshots, { entries: 1, journalBytes: journal - 100 })).toBe(false)
  expect(isDue(snapshots, { entries: 1, journalBytes: journal + 100 })).toBe(true)
})

test('while a peer may need full snapshots, each waits until the journal has grown by half its size', () => {
  const bench = new Bench()
  // With a limit of two entries, a single entry makes a snapshot due only by its size.
  bench.snapshots = bench.start({ entries: 2, bytes: 4000 })
  const { snapshots } = bench
  const take = (index: number): void => {
    snapshots.taker.take(snapshotAt(index))
    bench.run()
  }

  // The state has 6,000 bytes. The first snapshot is a full one, and the second an increment.
  bench.put('key', 'v'.repeat(6000))
  take(1)
  take(2)

  // A peer asks for the increment, so the member writes it again as a full snapshot.
  snapshots.server.serve('b', { type: 'fetch', index: 2, term: 1, offset: 0 })
  take(2)

  expect(isDue(snapshots, { entries: 1, journalBytes: 2900 })).toBe(false)
  expect(isDue(snapshots, { entries: 1, journalBytes: 3100 })).toBe(true)
})
