import { describe, expect, it } from 'vitest'
import { DiskError, random } from '../core/index.ts'
import { command, values, write, type Bench } from '../../test/fixtures/journal/journal-bench.ts'
import { upTo } from '../../test/fixtures/journal/journal-setup.ts'
import {
  blockBytes,
  journalWithRecords,
  makeUnreadable,
  segmentBytes,
} from '../../test/fixtures/journal/unreadable-blocks.ts'
import { segmentFileName } from './index.ts'

// A disk block that cannot be read must be reported as a _hole_ in the journal. It must not take readable records with
// it, and must never pass for the end of the log. On the virtual disk, such a block fails until it is overwritten.
//
// The records are numbers. `bench.scan()` only reads the journal's files (its _segments_), while `bench.opened()` is a
// full startup, which also repairs them. `values` lists the numbers found, with 'hole' for each loss. `bench.failures`
// lists the fatal disk errors.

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

// `journalWithRecords(200)` fills the blocks 1 to 9 of segment 1, which has 16. Its records end at `endOffset`.
describe('an unreadable part of a journal', () => {
  it('is narrowed to 4,096 bytes in a few reads, and the rest is read', () => {
    const { bench } = journalWithRecords(200)
    makeUnreadable(bench, { segment: 1, blocks: [3] })
    const readOffsets = spyOnReads(bench)

    const found = bench.scan()

    expect(found.unreadable).toEqual([{ file: segmentFileName(1), from: 3 * blockBytes, to: 4 * blockBytes }])
    // Only about one block's worth of records, which is 24, is lost.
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
    expect(bench.scan().unreadable).toMatchObject([
      { from: 3 * blockBytes, to: 5 * blockBytes },
      { from: 8 * blockBytes, to: 9 * blockBytes },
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
