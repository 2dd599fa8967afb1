import { describe, expect, it } from 'vitest'
import { present } from '../core/index.ts'
import { Bench, values, write, type Record } from '../../test/fixtures/journal/journal-bench.ts'
import { damageBothHeads, headBytes, idOffset, upTo, writeUntil } from '../../test/fixtures/journal/journal-setup.ts'
import { segmentFileName, type Journal } from './index.ts'

// Each of the journal's files (its _segments_) begins with a _head_, and ends with a copy of it. If both are damaged,
// recovery still reads the records. Only the head's _checkpoint_ is lost: the state from which the records continue.
//
// `journal.cut(index)` _releases_ the segments that a log compacted up to `index` does not need, and their files are
// then reused. A segment's `index` is the last log index when it began, so cutting there makes it the first segment.
//
// The records are numbers, on a virtual disk. `bench.opened()` is a full startup, `bench.scan()` only reads, and
// `bench.run()` completes pending disk operations. `values` lists the numbers found, with 'hole' for each loss.

describe('a later segment with both heads damaged', () => {
  /** Writes a journal that ends four records into its third segment. `last` is the number of its last record. */
  const threeSegments = (bench: Bench, segmentBytes?: number): { journal: Journal<Record>; last: number } => {
    bench.formatted(segmentBytes)
    const { journal } = bench.opened(segmentBytes)
    const last = writeUntil(bench, journal, { segments: 3 })
    write(bench, journal, last + 1, last + 4)
    return { journal, last: last + 4 }
  }

  it.each([{ ids: [2] }, { ids: [3] }, { ids: [2, 3] }])('is still read completely: $ids', ({ ids }) => {
    const bench = new Bench()
    const { last } = threeSegments(bench)

    for (const id of ids) damageBothHeads(bench, id)
    expect(values(bench.scan().items)).toEqual(upTo(last))

    // Its heads are reconstructed, and writing continues.
    const { journal } = bench.opened()
    write(bench, journal, last + 1, last + 5)
    expect(values(bench.scan().items)).toEqual(upTo(last + 5))
  })

  it('is read whole even if its head took more than 4,096 bytes', () => {
    const bench = new Bench()
    // This checkpoint makes each head twice as long as usual.
    bench.checkpoint = { value: 0, filler: 5000 }
    const longHeadBytes = 2 * headBytes
    const segmentBytes = 65_536
    const { last } = threeSegments(bench, segmentBytes)

    bench.disk.corrupt(segmentFileName(3), idOffset)
    bench.disk.corrupt(segmentFileName(3), segmentBytes - longHeadBytes + idOffset)
    expect(values(bench.scan().items)).toEqual(upTo(last))

    // Writing continues, with checkpoints of the usual size.
    bench.checkpoint = { value: 0 }
    write(bench, bench.opened(segmentBytes).journal, last + 1, last + 5)
    expect(values(bench.scan().items)).toEqual(upTo(last + 5))
  })

  it('is reported as a hole if its first records are damaged too', () => {
    const bench = new Bench()
    const { last } = threeSegments(bench)

    damageBothHeads(bench, 3)
    // Invert the first eight bytes of the first record.
    bench.disk.corrupt(segmentFileName(3), headBytes, 8)

    const found = values(bench.scan().items)
    expect(found.filter((value) => value === 'hole')).toHaveLength(1)
    expect(found.at(-1)).toBe(last)
  })

  it('never becomes the first segment, since it has no checkpoint', () => {
    const bench = new Bench()
    const { last } = threeSegments(bench)
    damageBothHeads(bench, 2)
    const { journal } = bench.opened()
    write(bench, journal, last + 1, last + 300)

    // A cut just before the third segment would normally make the second segment the first.
    const third = present(journal.segments.inUse[2], 'there are three segments')
    journal.cut(third.index - 1)
    bench.run()
    expect(journal.segments.inUse[0]?.id).toBe(1)

    journal.cut(third.index)
    bench.run()
    expect(journal.segments.inUse[0]?.id).toBe(3)
    expect(values(bench.scan().items).at(-1)).toBe(last + 300)
  })

  it('is skipped at the next start if it was released and not reused yet', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal: first } = bench.opened()
    let last = writeUntil(bench, first, { segments: 2 })

    damageBothHeads(bench, 2)
    const { journal } = bench.opened()
    last = writeUntil(bench, journal, { segments: 3, after: last })

    // Release segments 1 and 2, and write until two segments are in use again: 3 and 4. That reuses the file of
    // segment 1, so the damaged file of segment 2 is now the oldest on the disk.
    journal.cut(present(journal.segments.inUse[2], 'there are three segments').index)
    bench.run()
    last = writeUntil(bench, journal, { segments: 2, after: last })
    expect([...bench.disk.files.keys()].toSorted().slice(0, 2)).toEqual([segmentFileName(2), segmentFileName(3)])

    const { items, segments } = bench.scan()
    expect(items[0]?.type).toBe('checkpoint')
    expect(segments[0]?.id).toBe(3)
    expect(values(items).at(-1)).toBe(last)

    // After a restart, the file is still reused or removed eventually.
    const again = bench.opened().journal
    writeUntil(bench, again, { segments: 4, after: last })
    expect([...bench.disk.files.keys()]).not.toContain(segmentFileName(2))
  })
})
