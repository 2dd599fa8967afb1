import { expect, test } from 'vitest'
import { Bench, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { segmentFileName } from './segments.ts'

// Goal: a journal whose newest file is short or missing never looks like one that simply ends there. Method: write
// numbered records, truncate a file, and scan again. The length `undefined` removes the file.
//
// A `Bench` is a virtual disk for a journal whose files, the _segments_, have 16 KiB. `formatted()` creates an empty
// journal, and `opened()` opens it for writing, as a member's start does. `scan()` reads it, and names the short or
// missing file in `lostEnd`. `values` lists the numbers that a scan has found, with 'hole' for each loss.
// `write(bench, journal, first, last, bytes)` appends the records with those numbers.

const count = 20
/** With this size, the records fill the first segment, and part of the second. */
const recordBytes = 900

/** A journal of `count` records, which fill more than one segment, and the name of its newest file. */
function written(): { bench: Bench; newest: string } {
  const bench = new Bench()
  bench.formatted()
  const { journal } = bench.opened()
  write(bench, journal, 1, count, recordBytes)
  return { bench, newest: segmentFileName(journal.segments.lastId) }
}

test('truncating the newest segment at any length either loses no record or leaves a hole', () => {
  const { bench, newest } = written()
  const intact = bench.disk.copy()

  // Collect the last item of each scan, for lengths all over the file.
  const ends = new Set<unknown>()
  for (let length = 0; length < 16_384; length += 60) {
    bench.disk.revert(intact)
    bench.disk.truncate(newest, length)
    ends.add(values(bench.scan().items).at(-1))
  }

  expect(ends).toEqual(new Set(['hole', count]))
})

test.each([undefined, 0, 4096, 6000])(
  'the loss is found again after a power failure at any step (length %s)',
  (length) => {
    for (let steps = 0; steps < 12; steps++) {
      const { bench, newest } = written()
      bench.disk.truncate(newest, length)
      // Make the truncated state the one that survives a power failure.
      bench.disk.revert(bench.disk.copy())

      // Go through a start by hand: create the journal, scan it, and then let it `begin` writing.
      const interrupted = bench.journal()
      expect(bench.scan(interrupted).lostEnd).toContain(newest)

      // `bench.steps` holds the pending disk operations. Complete only some of them, and cut the power.
      interrupted.begin(interrupted.epoch)
      for (let step = 0; step < steps; step++) bench.steps.shift()?.()
      bench.powerCut()

      // The next start completes. The hole is now part of the journal, so a further scan finds no short file.
      write(bench, bench.opened().journal, 21, 22)
      const { items, lostEnd } = bench.scan()
      expect(values(items).slice(-3)).toEqual(['hole', 21, 22])
      expect(lostEnd).toBeUndefined()
    }
  },
)

test.each([undefined, 0, 9000])('a damaged spare segment is not a loss (length %s)', (length) => {
  const { bench } = written()
  // The file with the highest number is preallocated for the next segment, and holds no records yet.
  const spare = [...bench.disk.files.keys()].toSorted().at(-1) ?? ''
  bench.disk.truncate(spare, length)

  write(bench, bench.opened().journal, 21, 40, recordBytes)

  expect(values(bench.scan().items)).toEqual(Array.from({ length: 40 }, (_, i) => i + 1))
})

test.each([false, true])(
  'a segment that was truncated within a block is not written again (bad block: %s)',
  (isBad) => {
    const { bench, newest } = written()
    // The disk's blocks have 4096 bytes, so this cuts the last one, which holds the copy of the segment's head.
    bench.disk.truncate(newest, 16_001)
    // The block at this offset holds records, and becomes unreadable.
    if (isBad) bench.disk.spoil(newest, 9000)

    const { journal } = bench.opened()
    write(bench, journal, 21, 21)

    expect(bench.failures).toEqual([])
    expect(journal.segments.file).not.toBe(newest)
    expect(values(bench.scan().items).slice(-2)).toEqual([isBad ? 'hole' : 20, 21])
  },
)
