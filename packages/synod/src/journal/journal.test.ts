import { describe, expect, it, vi } from 'vitest'
import { random } from '../core/index.ts'
import { Bench, command, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { segmentFileName } from './index.ts'

// Goal: the journal returns what was durably appended, through power losses, failed syncs and the reuse of its files.
//
// A journal is a series of files, called _segments_. Each begins with a _head_ of at least 4096 bytes, whose
// _checkpoint_ is a record with the engine's hard state, such as its term and vote. Every startup also writes a
// checkpoint. `journal.cut(n)` releases the segments that are not needed once the log is compacted up to record n.
//
// Method: a `Bench` is a virtual disk with segments of 16 KiB. A record is a number, and a checkpoint has the number 0.
//
// - `bench.formatted()` creates an empty journal. `bench.scan()` only reads it. `bench.opened()` is a full startup,
//   which scans the journal (`found`) and opens it for writing.
// - `bench.run()` completes the disk's pending operations. `bench.durable` counts the records reported as durable.
// - `write(bench, journal, from, to)` appends these numbers, each in its own flush. The record n also has the payload
//   `command(100, n)`, which is 100 bytes long.
// - `values` lists the numbers that a scan has found, without checkpoints, and with 'hole' for each loss.

/** A bench whose random choices, such as which bytes survive a power cut, differ for each seed. */
function benchForSeed(seed: number): Bench {
  const bench = new Bench()
  for (let i = 0; i < seed; i++) random(bench.random)
  return bench
}

function indexOf(bytes: Uint8Array, part: Uint8Array): number {
  for (let at = 0; at + part.length <= bytes.length; at++) {
    if (part.every((byte, i) => bytes[at + i] === byte)) return at
  }
  throw new Error('the bytes are not there')
}

describe('a journal', () => {
  it('returns the appended records in order, across several segments', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()

    write(bench, journal, 1, 300)

    expect(journal.segments.inUse.length).toBeGreaterThan(2)

    // The count includes the record that startup writes.
    expect(bench.durable).toBe(301)

    const found = bench.scan()
    expect(values(found.items)).toEqual(Array.from({ length: 300 }, (_, i) => i + 1))
    const records = found.items.flatMap((item) => (item.type === 'records' ? item.records : []))
    expect(records.at(-1)?.command).toEqual(command(100, 300))
  })

  it('does not keep a nearly empty segment in memory after recovery', () => {
    const bench = new Bench()
    bench.formatted()
    write(bench, bench.opened().journal, 1, 3)

    const { items, segments, fileBytes } = bench.scan()
    const records = items.flatMap((item) => (item.type === 'records' ? item.records : []))
    const commands = records.flatMap((record) => (record.command === undefined ? [] : [record.command.bytes]))
    expect(commands).toHaveLength(3)

    // A view into the bytes of the whole file would keep all of them in memory.
    const kept = [...segments.map(({ checkpoint }) => checkpoint), ...commands]
    for (const bytes of kept) expect(bytes.buffer.byteLength).toBeLessThan(fileBytes / 4)
  })

  it('keeps all durable records after a power loss, and truncates torn ones', () => {
    for (let seed = 0; seed < 50; seed++) {
      const bench = benchForSeed(seed)
      bench.formatted()
      const { journal } = bench.opened()
      write(bench, journal, 1, 20)

      // The power fails before the sync of this record completes, so the record may be torn.
      journal.append({ value: 21, command: command(3000, 21) })
      journal.flush()
      bench.powerCut()

      const { found, journal: next } = bench.opened()
      expect(values(found.items).slice(0, 20)).toEqual(Array.from({ length: 20 }, (_, i) => i + 1))
      expect(values(found.items)).not.toContain('hole')

      // Torn records stay in the file, and are never taken for live ones later.
      write(bench, next, 31, 33)
      bench.powerCut()
      const kept = values(bench.scan().items)
      expect(kept.filter((value) => Number(value) > 21)).toEqual([31, 32, 33])
    }
  })

  it('pitfall A7: a bad record before the tail is reported as corruption, and never truncated', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 9)

    const file = segmentFileName(1)
    const bytes = bench.disk.files.get(file)?.bytes ?? new Uint8Array(0)
    // The command of the fifth record: its bytes are unlike all others.
    const at = indexOf(bytes, command(100, 5).bytes)
    bench.disk.corrupt(file, at + 50)

    expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 'hole', 6, 7, 8, 9])
  })

  it('pitfall A8: once marked, the last synced record is not mistaken for a torn one', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 3)
    const bytes = bench.disk.files.get(segmentFileName(1))?.bytes ?? new Uint8Array(0)
    const at = indexOf(bytes, command(100, 3).bytes)

    // A mark is an extra record that an idle journal writes. It proves that the flush before it was complete.
    journal.mark()
    bench.disk.corrupt(segmentFileName(1), at)

    expect(values(bench.scan().items)).toEqual([1, 2, 'hole'])
  })

  it('reports a missing segment in the middle, and continues after it', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 300)

    bench.disk.remove(segmentFileName(2), () => undefined)
    bench.run()
    const found = values(bench.scan().items)

    expect(found.filter((value) => value === 'hole')).toHaveLength(1)
    expect(found[0]).toBe(1)
    expect(found.at(-1)).toBe(300)
  })

  it('takes the hard state from the head of a segment after a hole', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 300)

    // Damage 8000 bytes of records, right after the first segment's head.
    bench.disk.corrupt(segmentFileName(1), 4096, 8000)

    const { items } = bench.scan()
    const hole = items.findIndex((item) => item.type === 'hole')
    // The head's checkpoint is the record with the number 0.
    expect(items.slice(hole).some((item) => item.type === 'records' && item.records[0]?.value === 0)).toBe(true)
  })

  it('reuses the files of released segments, and never reads their old records', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()

    for (let round = 0; round < 20; round++) {
      write(bench, journal, round * 100 + 1, round * 100 + 100)
      journal.cut(round * 100 + 50)
      bench.run()
    }

    expect([...bench.disk.files.keys()].length).toBeLessThan(8)
    const found = values(bench.scan().items)
    expect(found).not.toContain('hole')
    expect(found.at(-1)).toBe(2000)

    // The records that remain are consecutive.
    expect(found).toEqual(Array.from({ length: found.length }, (_, i) => 2000 - found.length + 1 + i))
  })

  it('creates and removes no files in a steady state', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    const allocated = vi.spyOn(bench.disk, 'allocate')
    const removed = vi.spyOn(bench.disk, 'remove')

    let last = 0
    for (const records of [150, 100, 150, 80, 150]) {
      write(bench, journal, last + 1, last + records)
      last += records
      journal.cut(last)
      bench.run()
      expect(journal.segments.inUse).toHaveLength(1)
    }

    // The first rounds allocate the few files that the later ones reuse.
    expect(allocated.mock.calls.length).toBeLessThan(9)
    expect(removed).not.toHaveBeenCalled()

    allocated.mockClear()
    write(bench, journal, last + 1, last + 150)
    expect(allocated).not.toHaveBeenCalled()
  })

  it('keeps as many files as the last compaction interval needed, and frees a backlog', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    const writeAndCompact = (from: number, to: number): void => {
      write(bench, journal, from, to)
      journal.cut(to)
      bench.run()
    }

    writeAndCompact(1, 1500)

    const allocated = vi.spyOn(bench.disk, 'allocate')
    writeAndCompact(1501, 2900)
    expect(allocated).not.toHaveBeenCalled()

    // After a short interval, the journal shrinks to the eight files that it may always keep.
    writeAndCompact(2901, 3000)
    expect(bench.disk.files.size).toBe(8)
  })

  // `filler` pads the checkpoint, and `size` is that of three commands. Checkpoints can really be that large: a member
  // that is being repaired keeps every membership of its log in its checkpoint.
  it.each([
    { what: 'a checkpoint', filler: 7000, size: 100 },
    { what: 'a flush', filler: 0, size: 20_000 },
    { what: 'both', filler: 20_000, size: 40_000 },
  ])('makes a larger segment when $what does not fit into one', ({ filler, size }) => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 50)

    bench.checkpoint = { value: 0, filler }
    write(bench, journal, 51, 53, size)
    write(bench, journal, 54, 200)
    bench.powerCut()

    // Startup first writes the checkpoint, and may find the last segment empty.
    const { found, journal: next } = bench.opened()
    expect(values(found.items)).toEqual(Array.from({ length: 200 }, (_, i) => i + 1))

    bench.checkpoint = { value: 0 }
    write(bench, next, 201, 400)
    next.cut(200)
    bench.run()
    expect(bench.failures).toEqual([])
    expect(values(bench.scan().items).at(-1)).toBe(400)
    expect(values(bench.scan().items)).not.toContain('hole')
  })

  it('continues after an empty segment that is too small for the startup record', () => {
    const bench = new Bench()
    bench.formatted()
    bench.checkpoint = { value: 0, filler: 10_000 }

    for (const value of [1, 2, 3]) {
      write(bench, bench.opened().journal, value, value)
      bench.powerCut()
    }

    expect(values(bench.scan().items)).toEqual([1, 2, 3])
    expect(bench.failures).toEqual([])
  })

  it('reports a full disk when the next segment cannot be allocated, uses the reserve, and recovers', () => {
    // The disk has room for two segments. `bench.rooms` lists what the journal has reported about free space.
    const bench = new Bench({ capacity: 40_000 })
    bench.formatted()
    const { journal } = bench.opened()

    write(bench, journal, 1, 70)
    expect(bench.rooms).toEqual(['low'])
    expect(bench.failures).toEqual([])

    // The reserve is the rest of the current segment.
    const durable = bench.durable
    write(bench, journal, 71, 75)
    expect(bench.durable).toBe(durable + 5)

    // With more space, another attempt to prepare the next segment succeeds.
    bench.disk.faults.capacity = 1_000_000
    journal.segments.maintain()
    bench.run()
    expect(bench.rooms).toEqual(['low', 'ready'])

    write(bench, journal, 76, 300)
    expect(values(bench.scan().items).at(-1)).toBe(300)
  })

  it('pitfall A5: after a failed sync nothing counts as durable any more, and nothing is written', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 3)
    const { durable } = bench

    bench.disk.faults.failsSync = () => true
    write(bench, journal, 4, 4)
    expect(bench.failures).toHaveLength(1)
    expect(bench.durable).toBe(durable)

    bench.disk.faults.failsSync = () => false
    write(bench, journal, 5, 6)
    expect(bench.durable).toBe(durable)
    expect(values(bench.scan().items)).not.toContain(5)
  })

  it('after a restart, rewrites the data of a failed sync although the page cache shows it as clean', () => {
    for (let seed = 0; seed < 50; seed++) {
      const bench = benchForSeed(seed)
      bench.formatted()
      const { journal } = bench.opened()
      write(bench, journal, 1, 3)

      bench.disk.faults.failsSync = () => true
      write(bench, journal, 4, 4)
      bench.disk.faults.failsSync = () => false

      // The process restarts, and finds record 4 in the page cache. The record must then survive a power cut.
      const again = bench.opened()
      expect(values(again.found.items)).toEqual([1, 2, 3, 4])

      again.journal.mark()
      bench.powerCut()
      expect(values(bench.scan().items), `seed ${seed}`).toEqual([1, 2, 3, 4])
    }
  })

  it('increases its epoch with each durable startup', () => {
    const bench = new Bench()
    bench.formatted()

    const epochs = [1, 2, 3].map(() => bench.opened().journal.epoch)
    expect(epochs).toEqual([1, 2, 3])
  })
})

it('finds the oldest segment from which the journal fits in a size limit', () => {
  const bench = new Bench()
  bench.formatted()
  const { journal } = bench.opened()
  write(bench, journal, 1, 200)

  // `position` is the end of the journal, and a segment's `start` is its beginning, both in bytes. A segment's `index`
  // is the log index up to which to compact, so that this segment becomes the oldest.
  const { segments, position } = journal
  const indexes = segments.inUse.map(({ index }) => index)
  expect(new Set(indexes).size).toBeGreaterThan(2)

  // For each segment, set the limit to exactly the size of the journal from that segment on.
  expect(segments.inUse.map(({ start }) => segments.indexWithin(position - start, position))).toEqual(indexes)
})
