import { describe, expect, it, vi } from 'vitest'
import { Bench, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { upTo } from '../../test/fixtures/journal/journal-setup.ts'

// Once the log is compacted up to record n, `journal.cut(n)` releases the files (_segments_) that are no longer needed.
// These tests prove that the journal reuses those files, and does not keep too many. It may always keep eight files,
// and more if it needed more between its last two compactions.
//
// The records are numbers, which `write` appends and syncs on a virtual disk. `bench.run()` completes pending disk
// operations. `values` lists the numbers that a scan has found, with 'hole' for each loss.

describe('a journal that is compacted', () => {
  it('reuses the files of released segments, and never reads their old records', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()

    // Each round writes 100 records, and compacts all but the last 50.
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
    expect(found).toEqual(upTo(2000).slice(-found.length))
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

    // The first rounds allocate at most eight files, which the later ones reuse.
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

    // A long interval needs many files. All are kept, so the next, slightly shorter interval needs no new one.
    writeAndCompact(1, 1500)

    const allocated = vi.spyOn(bench.disk, 'allocate')
    writeAndCompact(1501, 2900)
    expect(allocated).not.toHaveBeenCalled()

    // After a short interval, the journal shrinks to the eight files that it may always keep.
    writeAndCompact(2901, 3000)
    expect(bench.disk.files.size).toBe(8)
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

  for (const { start, index } of segments.inUse) {
    const bytesFromThisSegmentOn = position - start
    expect(segments.indexWithin(bytesFromThisSegmentOn, position)).toBe(index)
  }
})
