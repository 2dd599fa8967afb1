import { describe, expect, it, test } from 'vitest'
import { DiskError, random } from '../core/index.ts'
import { Bench, command, values, write, type Record } from '../../test/fixtures/journal/journal-bench.ts'
import { JournalUnreadable, segmentFileName, type Journal } from './index.ts'

// Goal: unreadable blocks count as lost, nothing else is lost with them, and they never look like the end of the log.
// Method: single blocks of a virtual disk fail to read until they are completely overwritten.

const blockBytes = 4096
const segmentBytes = 65_536
/** The block with the copy of a segment's head. The head itself is block 0. */
const lastBlock = segmentBytes / blockBytes - 1

function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, i) => i + 1)
}

/** A segment with this number of records, about 24 per block. */
function written(last: number): { bench: Bench; journal: Journal<Record>; end: number } {
  const bench = new Bench()
  bench.formatted(segmentBytes)
  const { journal } = bench.opened(segmentBytes)
  write(bench, journal, 1, last)
  return { bench, journal, end: blockBytes + journal.position }
}

/** Makes these blocks of a segment fail to read. */
function makeUnreadable(bench: Bench, id: number, ...blocks: number[]): void {
  for (const block of blocks) bench.disk.spoil(segmentFileName(id), block * blockBytes)
}

/** Writes numbered records after `last` until that many segments are in use. Returns the last number. */
function writeUntilSegments(
  bench: Bench,
  journal: Journal<Record>,
  segments: number,
  last: number,
  size = 100,
): number {
  let value = last
  while (journal.segments.inUse.length < segments) {
    value++
    write(bench, journal, value, value, size)
  }
  return value
}

function blockOf(offset: number): number {
  return Math.floor(offset / blockBytes)
}

/** The offsets of reads of the first segment from now on. */
function readsOf(bench: Bench): number[] {
  const reads: number[] = []
  const read = bench.disk.read.bind(bench.disk)
  bench.disk.read = (name, offset, length, done) => {
    if (name === segmentFileName(1)) reads.push(offset)
    read(name, offset, length, done)
  }
  return reads
}

describe('an unreadable part of a journal', () => {
  it('is narrowed to 4,096 bytes in a few reads, and the rest is read', () => {
    const { bench } = written(200)
    makeUnreadable(bench, 1, 3)
    const reads = readsOf(bench)

    const found = bench.scan()

    expect(found.unreadable).toEqual([{ file: segmentFileName(1), from: 3 * blockBytes, to: 4 * blockBytes }])
    const read = values(found.items)
    expect(read.filter((value) => value === 'hole')).toHaveLength(1)
    expect(read.length).toBeGreaterThan(170)
    expect(read.at(-1)).toBe(200)

    // Two for each halving of sixteen blocks, and the whole.
    expect(reads).toHaveLength(9)
    expect(reads.every((offset) => offset % blockBytes === 0)).toBe(true)
  })

  it('is one range if the blocks are adjacent, and absent if all are readable', () => {
    const { bench } = written(200)
    expect(bench.scan().unreadable).toEqual([])

    makeUnreadable(bench, 1, 3, 4, 8)
    expect(bench.scan().unreadable.map(({ from, to }) => [from / blockBytes, to / blockBytes])).toEqual([
      [3, 5],
      [8, 9],
    ])
  })

  it('is readable again after the next startup, and remains a hole', () => {
    const { bench } = written(200)
    makeUnreadable(bench, 1, 3)

    const { journal } = bench.opened(segmentBytes)
    write(bench, journal, 201, 205)

    expect(bench.failures).toEqual([])
    const found = bench.scan()
    expect(found.unreadable).toEqual([])
    expect(values(found.items).filter((value) => value === 'hole')).toHaveLength(1)
    expect(values(found.items).at(-1)).toBe(205)
  })

  it('is reported as lost if it held the last records and their mark', () => {
    const { bench, journal, end } = written(200)
    journal.mark()
    makeUnreadable(bench, 1, blockOf(end - 1), blockOf(end + 200))

    const { found, journal: next } = bench.opened(segmentBytes)
    expect(values(found.items).at(-1)).toBe('hole')

    write(bench, next, 300, 305)
    expect(bench.failures).toEqual([])
    const again = bench.scan()
    expect(again.unreadable).toEqual([])
    expect(values(again.items).slice(-7)).toEqual(['hole', 300, 301, 302, 303, 304, 305])
  })

  it('is reported as lost even if no readable record shows that it was written', () => {
    const { bench, end } = written(200)
    // The readable records cannot show that the journal ended before the end of the block.
    makeUnreadable(bench, 1, blockOf(end) + 3)

    expect(values(bench.scan().items)).toEqual([...upTo(200), 'hole'])
  })

  it('is never truncated with a torn tail', () => {
    const { bench, journal, end } = written(200)
    journal.append({ value: 201, command: command(9000, 201) })
    journal.flush()

    makeUnreadable(bench, 1, blockOf(end) + 1)
    expect(values(bench.scan().items)).toEqual([...upTo(200), 'hole'])
  })

  it('is still reported after a power loss while it is being overwritten', () => {
    for (let seed = 0; seed < 30; seed++) {
      const { bench, end } = written(100)
      for (let i = 0; i < seed; i++) random(bench.random)
      makeUnreadable(bench, 1, blockOf(end - 1))

      const journal = bench.journal(segmentBytes)
      bench.scan(journal)
      journal.begin(journal.epoch)
      for (let steps = 0; steps < seed % 8; steps++) bench.steps.shift()?.()
      bench.powerCut()

      expect(values(bench.scan().items).at(-1), `seed ${seed}`).toBe('hole')
    }
  })

  it('halts the member if it cannot be overwritten either', () => {
    const { bench } = written(200)
    makeUnreadable(bench, 1, 3)
    const originalWrite = bench.disk.write.bind(bench.disk)
    bench.disk.write = (name, offset, bytes) =>
      offset === 3 * blockBytes ? new DiskError('io', 'no sector is left') : originalWrite(name, offset, bytes)

    bench.opened(segmentBytes)
    expect(bench.failures).toMatchObject([{ code: 'io' }])
  })
})

describe('a head that the disk cannot read', () => {
  it.each([0, lastBlock])('loses nothing, and is rewritten: block %i', (block) => {
    const { bench } = written(200)
    makeUnreadable(bench, 1, block)

    expect(values(bench.opened(segmentBytes).found.items)).toEqual(upTo(200))
    expect(bench.failures).toEqual([])

    makeUnreadable(bench, 1, block === 0 ? lastBlock : 0)
    const found = bench.scan()
    expect(values(found.items)).toEqual(upTo(200))
    expect(found.unreadable).toHaveLength(1)
  })

  it('is written again in an older segment, too', () => {
    const { bench, journal } = written(200)
    const last = writeUntilSegments(bench, journal, 3, 200)

    makeUnreadable(bench, 1, 0)
    bench.opened(segmentBytes)
    // Without the repaired head there would be no checkpoint to start from.
    makeUnreadable(bench, 1, lastBlock)
    expect(values(bench.scan().items)).toEqual(upTo(last))
  })

  it('is a hole if its copy and all records of the segment are unreadable too', () => {
    const { bench, journal } = written(200)
    const last = writeUntilSegments(bench, journal, 2, 200)
    write(bench, journal, last + 1, last + 5)
    makeUnreadable(bench, 2, 0, 1, lastBlock)

    const { found, journal: next } = bench.opened(segmentBytes)
    expect(values(found.items)).toEqual([...upTo(last - 1), 'hole'])

    write(bench, next, 1000, 1005)
    expect(bench.failures).toEqual([])
    const again = bench.scan()
    expect(again.unreadable).toEqual([])
    expect(values(again.items).slice(-7)).toEqual(['hole', 1000, 1001, 1002, 1003, 1004, 1005])
  })

  it('is fatal in the only segment if its copy is unreadable too, and the error names the disk', () => {
    const { bench } = written(5)
    makeUnreadable(bench, 1, 0, lastBlock)

    const outcome = bench.outcome()
    expect(outcome).toBeInstanceOf(JournalUnreadable)
    expect(outcome).toHaveProperty('cause.code', 'unreadable')
  })
})

// Whichever three blocks are unreadable, each missing record is covered by a hole, at that start and at later ones, and
// records written after that start survive.
test('a journal never loses records silently, whichever three of its blocks are bad', () => {
  const small = 16_384
  const blocks = [1, 2, 3, 4].flatMap((id) => [0, 1, 2, 3].map((block) => ({ id, block })))
  const pristine = new Bench()
  pristine.formatted()
  const { journal } = pristine.opened()
  let last = writeUntilSegments(pristine, journal, 3, 0, 400)
  write(pristine, journal, last + 1, last + 3, 400)
  last += 3
  const files = [...pristine.disk.files].map(([name, { bytes }]) => [name, bytes.slice()] as const)
  expect(files.map(([name]) => name).toSorted()).toEqual([1, 2, 3, 4].map(segmentFileName))

  /** The places where numbers up to `end` are missing, although no hole is reported there. */
  const silentGaps = (found: readonly (number | string)[], end: number): string[] => {
    let previous: number | string = 0
    const missed: string[] = []
    for (const value of [...found, end + 1]) {
      if (value !== 'hole' && previous !== 'hole' && value !== Number(previous) + 1)
        missed.push(`${previous}, ${value}`)
      previous = value
    }
    return missed
  }

  const triples = blocks.flatMap((first, i) =>
    blocks.slice(i + 1).flatMap((second, j) => blocks.slice(i + j + 2).map((third) => [first, second, third])),
  )
  for (const bad of triples) {
    // Without both heads of the first segment, the journal begins with the next checkpoint. The engine detects that
    // loss.
    const isBadInFirstSegment = (wanted: number): boolean => bad.some(({ id, block }) => id === 1 && block === wanted)
    if (isBadInFirstSegment(0) && isBadInFirstSegment(3)) continue

    const bench = new Bench()
    for (const [name, bytes] of files) bench.disk.write(name, 0, bytes)
    for (const { id, block } of bad) bench.disk.spoil(segmentFileName(id), block * blockBytes)
    const name = bad.map(({ id, block }) => `${id}/${block}`).join(' ')

    const opened = bench.opened(small)
    expect(silentGaps(values(opened.found.items), last), name).toEqual([])

    write(bench, opened.journal, last + 1, last + 20, 400)
    expect(bench.failures, name).toEqual([])

    const again = bench.scan()
    expect(again.unreadable, name).toEqual([])
    expect(silentGaps(values(again.items), last + 20), name).toEqual([])
    expect(values(again.items).slice(-20), name).toEqual(upTo(last + 20).slice(-20))
  }
})

describe('a file of the journal that is not in use', () => {
  it('has its unreadable blocks overwritten before it receives records', () => {
    const { bench, journal } = written(200)
    const last = writeUntilSegments(bench, journal, 4, 200)
    journal.cut(last)
    bench.run()

    const { journal: next } = bench.opened(segmentBytes)
    const inUse = new Set(next.segments.inUse.map(({ id }) => segmentFileName(id)))
    const others = [...bench.disk.files.keys()].filter((name) => !inUse.has(name))
    expect(others.length).toBeGreaterThan(0)
    for (const name of others) bench.disk.spoil(name, 5 * blockBytes)
    const opened = bench.opened(segmentBytes)
    expect(values(opened.found.items)).not.toContain('hole')

    write(bench, opened.journal, last + 1, last + 2000)
    expect(bench.failures).toEqual([])
    expect(values(bench.scan().items).at(-1)).toBe(last + 2000)
  })
})
