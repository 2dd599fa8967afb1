import { describe, expect, it } from 'vitest'
import { Bench, values, write, type Record } from '../../test/fixtures/journal/journal-bench.ts'
import { headBytes } from '../../test/fixtures/journal/journal-setup.ts'
import { segmentFileName, type Journal } from './index.ts'

// A _mark_ is a record without data, which an idle journal writes to state that its earlier records are synced. Losing
// one loses nothing, so recovery must tell it from a lost _flush_, which is one write of real records and its sync.
//
// The records are numbers, and `write` gives each its own flush. `bench.opened()` is a full startup, and `bench.scan()`
// only reads. `values` lists the numbers found, with 'hole' for each loss.

describe('a mark that is lost to damage or a power loss', () => {
  /** Writes five flushes, a mark, and one more synced flush. Returns the offsets of the mark and the last flush. */
  const writeAroundMark = (bench: Bench): { markOffset: number; flushOffset: number; journal: Journal<Record> } => {
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 5)
    // `journal.position` counts the bytes of all records so far, which in the first segment follow the head.
    const markOffset = headBytes + journal.position
    journal.mark()
    const flushOffset = headBytes + journal.position
    write(bench, journal, 6, 6)
    return { markOffset, flushOffset, journal }
  }

  it('does not truncate the later records, which may have been relied on', () => {
    const bench = new Bench()
    const { markOffset } = writeAroundMark(bench)

    bench.disk.corrupt(segmentFileName(1), markOffset)
    expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 6])

    // Nor is it reported as a hole later, when all of that is known to be synced.
    const { journal } = bench.opened()
    write(bench, journal, 7, 8)
    journal.mark()
    expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 6, 7, 8])
  })

  it('is truncated with the following flush if that was torn too, and is then overwritten', () => {
    const bench = new Bench()
    const { markOffset, journal } = writeAroundMark(bench)

    bench.disk.corrupt(segmentFileName(1), markOffset)
    // Only the last bytes of one command in the flush are lost.
    bench.disk.corrupt(segmentFileName(1), headBytes + journal.position - 12)

    const again = bench.opened()
    expect(values(again.found.items)).toEqual([1, 2, 3, 4, 5])
    expect(headBytes + again.found.position).toBe(markOffset)

    write(bench, again.journal, 7, 8)
    expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 7, 8])
  })

  it('is not assumed for a gap before the first record of a startup', () => {
    // Recovery takes a gap for a lost mark if the next record says that the gap was not synced yet. But the first
    // record of a startup may say that of real data too, as it does here of record 6.
    const bench = new Bench()
    const { flushOffset } = writeAroundMark(bench)
    write(bench, bench.opened().journal, 7, 7)

    bench.disk.corrupt(segmentFileName(1), flushOffset)
    expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 'hole', 7])
  })
})
