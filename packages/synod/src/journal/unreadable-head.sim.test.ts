import { describe, expect, it } from 'vitest'
import { values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { upTo, writeUntil } from '../../test/fixtures/journal/journal-setup.ts'
import {
  headBlock,
  journalWithRecords,
  makeUnreadable,
  segmentBytes,
} from '../../test/fixtures/journal/unreadable-blocks.ts'
import { JournalUnreadable } from './index.ts'

// The first block of each journal file (each _segment_) is its _head_, and the last block is a copy of it. If the disk
// cannot read one of them, nothing is lost. On the virtual disk, such a block fails until it is overwritten.
//
// The records are numbers. `bench.scan()` only reads, while `bench.opened()` is a full startup, which also repairs the
// journal. `values` lists the numbers found, with 'hole' for each loss. `bench.failures` lists the fatal disk errors.

const headCopyBlock = 15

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
