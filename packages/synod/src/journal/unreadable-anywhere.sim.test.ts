import { describe, expect, it, test } from 'vitest'
import { Bench, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { upTo, writeUntil } from '../../test/fixtures/journal/journal-setup.ts'
import {
  blockBytes,
  headBlock,
  journalWithRecords,
  makeUnreadable,
  segmentBytes,
} from '../../test/fixtures/journal/unreadable-blocks.ts'
import { segmentFileName } from './index.ts'

// Unreadable disk blocks may be in any file (_segment_) of the journal, even in one that is not in use. A startup must
// report each lost record as part of a _hole_, and overwrite the blocks so that writing can go on. A segment's first
// block is its _head_, the last is a copy of the head, and the records lie in between.
//
// The records are numbers. `bench.scan()` only reads, while `bench.opened()` is a full startup. `values` lists the
// numbers found, with 'hole' for each loss. `bench.failures` lists the fatal disk errors.

/** All ways to choose three of the items. */
function triplesOf<Item>(items: readonly Item[]): Item[][] {
  const triples: Item[][] = []
  for (const [i, first] of items.entries()) {
    const afterFirst = items.slice(i + 1)
    for (const [j, second] of afterFirst.entries())
      for (const third of afterFirst.slice(j + 1)) triples.push([first, second, third])
  }
  return triples
}

/**
 * Lists the places where some of the numbers 1 to `last` are missing without a hole. For example, [1, 'hole', 4, 7] has
 * the silent gap "4, 7".
 */
function silentGaps(found: readonly (number | string)[], last: number): string[] {
  const gaps: string[] = []
  let previous: number | string = 0
  // Appending `last + 1` also reveals numbers that are missing at the end.
  for (const value of [...found, last + 1]) {
    if (value !== 'hole' && previous !== 'hole' && value !== Number(previous) + 1) gaps.push(`${previous}, ${value}`)
    previous = value
  }
  return gaps
}

test('a journal never loses records silently, whichever three of its blocks are bad', () => {
  // Use segments of only four blocks, so that all combinations can be tried.
  const smallSegmentBytes = 4 * blockBytes
  const smallHeadCopyBlock = 3
  const recordBytes = 400

  // Write a journal with a few records in its third segment. A fourth file is allocated ahead of time.
  const original = new Bench()
  original.formatted(smallSegmentBytes)
  const { journal } = original.opened(smallSegmentBytes)
  const firstInSegment3 = writeUntil(original, journal, { segments: 3, after: 0, recordBytes })
  const last = firstInSegment3 + 3
  write(original, journal, firstInSegment3 + 1, last, recordBytes)
  const files = [...original.disk.files].map(([name, { bytes }]) => [name, bytes.slice()] as const)
  expect(files.map(([name]) => name).toSorted()).toEqual([1, 2, 3, 4].map(segmentFileName))

  const allBlocks = [1, 2, 3, 4].flatMap((segment) => [0, 1, 2, 3].map((block) => ({ segment, block })))
  for (const badBlocks of triplesOf(allBlocks)) {
    // One case is exempt. If segment 1 loses its head and the copy, the journal just seems to begin at segment 2. That
    // loss is detected by the consensus engine, not by the journal.
    const badInSegment1 = new Set(badBlocks.filter(({ segment }) => segment === 1).map(({ block }) => block))
    if (badInSegment1.has(headBlock) && badInSegment1.has(smallHeadCopyBlock)) continue

    const bench = new Bench()
    for (const [name, bytes] of files) bench.disk.write(name, 0, bytes)
    for (const { segment, block } of badBlocks) makeUnreadable(bench, { segment, blocks: [block] })
    const label = badBlocks.map(({ segment, block }) => `${segment}/${block}`).join(' ')

    // At startup, a hole covers every missing record.
    const opened = bench.opened(smallSegmentBytes)
    expect(silentGaps(values(opened.found.items), last), label).toEqual([])

    write(bench, opened.journal, last + 1, last + 20, recordBytes)
    expect(bench.failures, label).toEqual([])

    // A later scan still reports those holes, and finds all 20 new records.
    const foundLater = bench.scan()
    expect(foundLater.unreadable, label).toEqual([])
    expect(silentGaps(values(foundLater.items), last + 20), label).toEqual([])
    expect(values(foundLater.items).slice(-20), label).toEqual(upTo(last + 20).slice(-20))
  }
})

describe('a file of the journal that is not in use', () => {
  it('has its unreadable blocks overwritten before it receives records', () => {
    const { bench, journal } = journalWithRecords(200)
    const last = writeUntil(bench, journal, { segments: 4, after: 200 })
    // Discard the old records. The journal keeps the files of their segments, to reuse them later.
    journal.cut(last)
    bench.run()

    const { journal: reopened } = bench.opened(segmentBytes)
    const filesInUse = new Set(reopened.segments.inUse.map(({ id }) => segmentFileName(id)))
    const spareFiles = [...bench.disk.files.keys()].filter((name) => !filesInUse.has(name))
    expect(spareFiles.length).toBeGreaterThan(0)
    for (const name of spareFiles) bench.disk.spoil(name, 5 * blockBytes)

    // A bad block in a spare file has held no live records, so it is not a hole.
    const opened = bench.opened(segmentBytes)
    expect(values(opened.found.items)).not.toContain('hole')

    // Write enough records to fill the spare files.
    write(bench, opened.journal, last + 1, last + 2000)
    expect(bench.failures).toEqual([])
    expect(values(bench.scan().items).at(-1)).toBe(last + 2000)
  })
})
