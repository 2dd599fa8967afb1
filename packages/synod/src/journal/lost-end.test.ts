import { expect, test } from 'vitest'
import { Bench, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { upTo } from '../../test/fixtures/journal/journal-setup.ts'
import { present } from '../core/index.ts'
import { segmentFileName } from './segments.ts'

// Goal: a journal whose newest file is short or missing never looks like one that simply ends there. Method: write
// numbered records, truncate a file, and scan again.
//
// The journal's files (its _segments_) have 16 KiB. Each begins with a _head_ of 4 KiB, and ends with a copy of it.
//
// A `Bench` has a virtual disk, whose `truncate` removes the file if the length is undefined. `formatted()` creates an
// empty journal, and `opened()` is a full startup. `scan()` only reads, and names the short or missing file in
// `lostEnd`. `values` lists the numbers found, with 'hole' for each loss. `write(bench, journal, first, last, bytes)`
// appends the records with those numbers.

const count = 20
/** With this size, the records fill the first segment, and part of the second. */
const recordBytes = 900

/** A journal of `count` records, which fill more than one segment, and the name of its newest file. */
function journalOfTwoSegments(): { bench: Bench; newest: string } {
  const bench = new Bench()
  bench.formatted()
  const { journal } = bench.opened()
  write(bench, journal, 1, count, recordBytes)
  return { bench, newest: segmentFileName(journal.segments.lastId) }
}

test('truncating the newest segment at any length either loses no record or leaves a hole', () => {
  const { bench, newest } = journalOfTwoSegments()
  const intact = bench.disk.copy()

  // Collect the last item of each scan, for lengths all over the file. It must be a hole or the last record. An earlier
  // record would mean that the journal has silently become shorter.
  const ends = new Set<unknown>()
  for (let length = 0; length < 16_384; length += 60) {
    bench.disk.revert(intact)
    bench.disk.truncate(newest, length)
    ends.add(values(bench.scan().items).at(-1))
  }

  expect(ends).toEqual(new Set(['hole', count]))
})

test.each([
  { length: undefined, file: 'is missing' },
  { length: 0, file: 'is empty' },
  { length: 4096, file: 'has only its head' },
  { length: 6000, file: 'ends among its records' },
])('the loss is found again after a power failure at any step (length $length: the file $file)', ({ length }) => {
  for (let steps = 0; steps < 12; steps++) {
    const { bench, newest } = journalOfTwoSegments()
    bench.disk.truncate(newest, length)
    // Make the truncated state the one that survives a power failure.
    bench.disk.revert(bench.disk.copy())

    // Go through a start by hand: create the journal, scan it, and then let it `begin` writing.
    const interrupted = bench.journal()
    expect(bench.scan(interrupted).lostEnd).toContain(newest)

    // `begin` takes the number of this run (its epoch), and queues its disk operations in `bench.steps`. Complete only
    // the first `steps` of them, and cut the power.
    interrupted.begin(interrupted.epoch)
    for (let step = 0; step < steps; step++) bench.steps.shift()?.()
    bench.powerCut()

    // The next start completes. The hole is now part of the journal, so a further scan finds no short file.
    write(bench, bench.opened().journal, 21, 22)
    const { items, lostEnd } = bench.scan()
    expect(values(items).slice(-3)).toEqual(['hole', 21, 22])
    expect(lostEnd).toBeUndefined()
  }
})

test.each([
  { length: undefined, file: 'is missing' },
  { length: 0, file: 'is empty' },
  { length: 9000, file: 'is truncated' },
])('a damaged spare segment is not a loss: the file $file', ({ length }) => {
  const { bench } = journalOfTwoSegments()
  // The file with the highest number is preallocated for the next segment, and holds no records yet.
  const spare = present([...bench.disk.files.keys()].toSorted().at(-1), 'the disk has files')
  bench.disk.truncate(spare, length)

  write(bench, bench.opened().journal, 21, 40, recordBytes)

  expect(values(bench.scan().items)).toEqual(upTo(40))
})

test.each([
  { hasBadBlock: false, lastOldItem: count },
  { hasBadBlock: true, lastOldItem: 'hole' },
])(
  'a segment that was truncated within a block is not written again (bad block: $hasBadBlock)',
  ({ hasBadBlock, lastOldItem }) => {
    const { bench, newest } = journalOfTwoSegments()
    // The disk's blocks have 4096 bytes, so this cuts the last one, which holds the copy of the segment's head.
    bench.disk.truncate(newest, 16_001)
    // The block at this offset holds records, and becomes unreadable.
    if (hasBadBlock) bench.disk.spoil(newest, 9000)

    const { journal } = bench.opened()
    write(bench, journal, 21, 21)

    expect(bench.failures).toEqual([])
    expect(journal.segments.file).not.toBe(newest)
    expect(values(bench.scan().items).slice(-2)).toEqual([lastOldItem, 21])
  },
)
