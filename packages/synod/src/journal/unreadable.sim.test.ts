import { describe, expect, it, test } from 'vitest'
import { DiskError, random } from '../core/index.ts'
import { Bench, command, values, write, type Record } from '../../test/fixtures/journal/journal-bench.ts'
import { JournalUnreadable, segmentFileName, type Journal } from './index.ts'

// Tests how the journal, Synod's write-ahead log, copes with disk blocks that cannot be read. Such a block must be
// reported as a _hole_ in the log. It must not take readable records with it, and must never pass for the end of the
// log.
//
// The journal consists of files called _segments_, numbered from 1. A segment's first block is its _head_, which holds
// a checkpoint to start reading from. The last block is a copy of the head, and the records lie in between.
//
// A `Bench` is a simulated disk, on which a spoiled block fails to read until it is overwritten. The records are
// numbers.
// - `write(bench, journal, from, to)` appends the numbers `from` to `to`, and syncs each one.
// - `bench.scan()` reads the journal without changing it. `values(scan.items)` lists the numbers, and 'hole' for a
//   hole.
// - `bench.opened()` is a full startup: it scans the journal (`found`), repairs it, and opens it for writing.
// - `bench.failures` lists the fatal disk errors that the journal has reported.

const blockBytes = 4096
const segmentBytes = 16 * blockBytes
const headBlock = 0
const headCopyBlock = 15

/** The numbers from 1 to `last`. */
function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, i) => i + 1)
}

/**
 * Creates a journal with the records 1 to `count` in segment 1. About 24 records fit in a block, so 200 records fill
 * the blocks 1 to 9. `endOffset` is the offset in the file at which the last record ends.
 */
function journalWithRecords(count: number): { bench: Bench; journal: Journal<Record>; endOffset: number } {
  const bench = new Bench()
  bench.formatted(segmentBytes)
  const { journal } = bench.opened(segmentBytes)
  write(bench, journal, 1, count)
  // `journal.position` does not count the head.
  return { bench, journal, endOffset: blockBytes + journal.position }
}

function makeUnreadable(bench: Bench, { segment, blocks }: { segment: number; blocks: readonly number[] }): void {
  for (const block of blocks) bench.disk.spoil(segmentFileName(segment), block * blockBytes)
}

/**
 * Appends the numbers after `after` until the journal has this many segments. Returns the last number, which is the
 * first record of the newest segment.
 */
function writeUntil(
  bench: Bench,
  journal: Journal<Record>,
  { segments, after, recordBytes = 100 }: { segments: number; after: number; recordBytes?: number },
): number {
  let value = after
  while (journal.segments.inUse.length < segments) {
    value++
    write(bench, journal, value, value, recordBytes)
  }
  return value
}

function blockOf(offset: number): number {
  return Math.floor(offset / blockBytes)
}

/** Returns a list to which the offset of every later read from segment 1 is appended. */
function spyOnReads(bench: Bench): number[] {
  const offsets: number[] = []
  const originalRead = bench.disk.read.bind(bench.disk)
  bench.disk.read = (name, offset, length, done) => {
    if (name === segmentFileName(1)) offsets.push(offset)
    originalRead(name, offset, length, done)
  }
  return offsets
}

describe('an unreadable part of a journal', () => {
  it('is narrowed to 4,096 bytes in a few reads, and the rest is read', () => {
    const { bench } = journalWithRecords(200)
    makeUnreadable(bench, { segment: 1, blocks: [3] })
    const readOffsets = spyOnReads(bench)

    const found = bench.scan()

    expect(found.unreadable).toEqual([{ file: segmentFileName(1), from: 3 * blockBytes, to: 4 * blockBytes }])
    // Only about one block's worth of records is lost.
    const foundValues = values(found.items)
    expect(foundValues.filter((value) => value === 'hole')).toHaveLength(1)
    expect(foundValues.length).toBeGreaterThan(170)
    expect(foundValues.at(-1)).toBe(200)

    // After one read of all 16 blocks has failed, the journal bisects: it reads two parts of 8, 4, 2 and then 1 block.
    expect(readOffsets).toHaveLength(1 + 2 * 4)
    expect(readOffsets.every((offset) => offset % blockBytes === 0)).toBe(true)
  })

  it('is one range if the blocks are adjacent, and absent if all are readable', () => {
    const { bench } = journalWithRecords(200)
    expect(bench.scan().unreadable).toEqual([])

    makeUnreadable(bench, { segment: 1, blocks: [3, 4, 8] })
    expect(bench.scan().unreadable.map(({ from, to }) => [from / blockBytes, to / blockBytes])).toEqual([
      [3, 5],
      [8, 9],
    ])
  })

  it('is overwritten at the next startup, which makes it readable, but it remains a hole', () => {
    const { bench } = journalWithRecords(200)
    makeUnreadable(bench, { segment: 1, blocks: [3] })

    const { journal } = bench.opened(segmentBytes)
    write(bench, journal, 201, 205)

    expect(bench.failures).toEqual([])
    const found = bench.scan()
    expect(found.unreadable).toEqual([])
    expect(values(found.items).filter((value) => value === 'hole')).toHaveLength(1)
    expect(values(found.items).at(-1)).toBe(205)
  })

  it('is reported as lost if it held the last records and their mark', () => {
    const { bench, journal, endOffset } = journalWithRecords(200)
    // A mark is a small record which states that everything before it was synced. It lies just past `endOffset`.
    journal.mark()
    const lastRecordBlock = blockOf(endOffset - 1)
    const markBlock = blockOf(endOffset + 200)
    makeUnreadable(bench, { segment: 1, blocks: [lastRecordBlock, markBlock] })

    const { found, journal: reopened } = bench.opened(segmentBytes)
    expect(values(found.items).at(-1)).toBe('hole')

    // New records go after the hole.
    write(bench, reopened, 300, 305)
    expect(bench.failures).toEqual([])
    const foundLater = bench.scan()
    expect(foundLater.unreadable).toEqual([])
    expect(values(foundLater.items).slice(-7)).toEqual(['hole', 300, 301, 302, 303, 304, 305])
  })

  it('is reported as lost even if it lies past the last readable record', () => {
    const { bench, endOffset } = journalWithRecords(200)
    // This block has no records. But the journal cannot know that, so it must assume that records were lost.
    makeUnreadable(bench, { segment: 1, blocks: [blockOf(endOffset) + 3] })

    expect(values(bench.scan().items)).toEqual([...upTo(200), 'hole'])
  })

  // A crash may leave an incomplete record at the end of the log (a torn tail), which the journal drops silently.
  it('is not mistaken for a torn tail if it lies inside the last record', () => {
    const { bench, journal, endOffset } = journalWithRecords(200)
    // Write a record that spans three blocks or more, and spoil its second block.
    const recordBytes = 9000
    journal.append({ value: 201, command: command(recordBytes, 201) })
    journal.flush()
    makeUnreadable(bench, { segment: 1, blocks: [blockOf(endOffset) + 1] })

    expect(values(bench.scan().items)).toEqual([...upTo(200), 'hole'])
  })

  it('is still reported after a power loss while it is being overwritten', () => {
    for (let trial = 0; trial < 30; trial++) {
      const { bench, endOffset } = journalWithRecords(100)
      // Skip some of the disk's random numbers, so that the power cut loses different writes in each trial.
      for (let i = 0; i < trial; i++) random(bench.random)
      makeUnreadable(bench, { segment: 1, blocks: [blockOf(endOffset - 1)] })

      // Begin a startup, which overwrites the block. Cut the power after up to seven of its disk operations.
      const journal = bench.journal(segmentBytes)
      bench.scan(journal)
      journal.begin(journal.epoch)
      for (let completed = 0; completed < trial % 8; completed++) {
        const nextDiskOperation = bench.steps.shift()
        nextDiskOperation?.()
      }
      bench.powerCut()

      expect(values(bench.scan().items).at(-1), `trial ${trial}`).toBe('hole')
    }
  })

  it('causes a fatal error if it cannot be overwritten either', () => {
    const { bench } = journalWithRecords(200)
    makeUnreadable(bench, { segment: 1, blocks: [3] })
    const originalWrite = bench.disk.write.bind(bench.disk)
    bench.disk.write = (name, offset, bytes) =>
      offset === 3 * blockBytes ? new DiskError('io', 'no sector is left') : originalWrite(name, offset, bytes)

    bench.opened(segmentBytes)
    expect(bench.failures).toMatchObject([{ code: 'io' }])
  })
})

describe('a head that the disk cannot read', () => {
  it.each([
    { badBlock: headBlock, otherBlock: headCopyBlock },
    { badBlock: headCopyBlock, otherBlock: headBlock },
  ])('loses nothing, and is rewritten: block $badBlock', ({ badBlock, otherBlock }) => {
    const { bench } = journalWithRecords(200)
    makeUnreadable(bench, { segment: 1, blocks: [badBlock] })

    expect(values(bench.opened(segmentBytes).found.items)).toEqual(upTo(200))
    expect(bench.failures).toEqual([])

    // That startup has rewritten the bad block, so the journal now survives the loss of the other one.
    makeUnreadable(bench, { segment: 1, blocks: [otherBlock] })
    const found = bench.scan()
    expect(values(found.items)).toEqual(upTo(200))
    expect(found.unreadable).toHaveLength(1)
  })

  it('is rewritten in an older segment, too', () => {
    const { bench, journal } = journalWithRecords(200)
    const last = writeUntil(bench, journal, { segments: 3, after: 200 })

    makeUnreadable(bench, { segment: 1, blocks: [headBlock] })
    bench.opened(segmentBytes)

    // With the copy gone too, segment 1 can be read only if that startup has rewritten its head.
    makeUnreadable(bench, { segment: 1, blocks: [headCopyBlock] })
    expect(values(bench.scan().items)).toEqual(upTo(last))
  })

  it('is a hole if its copy and all records of the segment are unreadable too', () => {
    const { bench, journal } = journalWithRecords(200)
    const firstInSegment2 = writeUntil(bench, journal, { segments: 2, after: 200 })
    write(bench, journal, firstInSegment2 + 1, firstInSegment2 + 5)
    // All six records of segment 2 are in its block 1.
    makeUnreadable(bench, { segment: 2, blocks: [headBlock, 1, headCopyBlock] })

    const { found, journal: reopened } = bench.opened(segmentBytes)
    expect(values(found.items)).toEqual([...upTo(firstInSegment2 - 1), 'hole'])

    // New records go after the hole.
    write(bench, reopened, 1000, 1005)
    expect(bench.failures).toEqual([])
    const foundLater = bench.scan()
    expect(foundLater.unreadable).toEqual([])
    expect(values(foundLater.items).slice(-7)).toEqual(['hole', 1000, 1001, 1002, 1003, 1004, 1005])
  })

  it("is fatal in the only segment if its copy is unreadable too, with the disk's error as the cause", () => {
    const { bench } = journalWithRecords(5)
    makeUnreadable(bench, { segment: 1, blocks: [headBlock, headCopyBlock] })

    // `outcome` is like `scan`, but returns an error instead of throwing it.
    const outcome = bench.outcome()
    expect(outcome).toBeInstanceOf(JournalUnreadable)
    expect(outcome).toHaveProperty('cause.code', 'unreadable')
  })
})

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
