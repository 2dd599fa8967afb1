import { describe, expect, it } from 'vitest'
import { present, random } from '../core/index.ts'
import { Bench, command, values, write, type Record } from '../../test/fixtures/journal/journal-bench.ts'
import { formatVersion, JournalUnreadable, segmentFileName, UnknownFormat, type Journal } from './index.ts'

// Goal: recovery reads everything that is left of a damaged journal, and tells a torn tail from a hole. A "torn tail"
// is an unsynced last write that a power loss has interrupted, and is simply truncated. A "hole" is a loss of synced
// data, and must be reported. Method: write numbered records to a virtual disk, invert bytes, and scan the journal.
//
// A journal consists of "segments", which here are files of 16 KiB: a head, the records, and a copy of the head. The
// head has a "checkpoint", which is the state from which the records continue. A "flush" is one write and its sync.
//
// - `bench.opened()` is a startup. It scans the journal, repairs it, and writes a checkpoint as its first record.
// - `bench.scan()` only reads. `values` lists the numbers that it has found, with 'hole' for each loss.
// - `bench.run()` completes the disk's pending operations.
// - `write(bench, journal, from, to)` writes these numbers, each in a flush of its own.

const headBytes = 4096
/** The offset of the head's copy, which is also where the records must end. */
const headCopy = 16_384 - headBytes
/** The offsets of two fields within a head. Damage to the ID only invalidates the head's checksum. */
const versionByte = 8
const idByte = 30

/** The numbers from 1 to `last`. */
function upTo(last: number): number[] {
  return Array.from({ length: last }, (_, i) => i + 1)
}

/** Writes numbered records after `last` until that many segments are in use. Returns the last number. */
function writeUntilSegments(bench: Bench, journal: Journal<Record>, segments: number, last = 0): number {
  let value = last
  while (journal.segments.inUse.length < segments) {
    value++
    write(bench, journal, value, value)
  }
  return value
}

describe('a damaged journal', () => {
  it('refuses an unknown format, and names both versions', () => {
    const bench = new Bench()
    bench.formatted()

    // Invert the version in both heads.
    bench.disk.corrupt(segmentFileName(1), versionByte)
    bench.disk.corrupt(segmentFileName(1), headCopy + versionByte)

    const outcome = bench.outcome()
    expect(outcome).toBeInstanceOf(UnknownFormat)
    expect(outcome).toHaveProperty(
      'message',
      expect.stringMatching(`version ${formatVersion ^ 0xff}.*version ${formatVersion}`),
    )
  })

  it.each([0, versionByte, idByte, headCopy + idByte])(
    'reads a whole segment when one of its two heads is damaged at byte %i',
    (byte) => {
      const bench = new Bench()
      bench.formatted()
      const { journal } = bench.opened()
      write(bench, journal, 1, 20)

      bench.disk.corrupt(segmentFileName(1), byte)
      expect(values(bench.scan().items).at(-1)).toBe(20)

      // The next startup rewrites both heads. If the copy was the damaged one, the last scan depends on that repair.
      const again = bench.opened()
      write(bench, again.journal, 21, 25)
      bench.disk.corrupt(segmentFileName(1), idByte)
      expect(values(bench.scan().items).at(-1)).toBe(25)
    },
  )

  it('rewrites a head only if it is damaged', () => {
    const bench = new Bench()
    bench.formatted()
    write(bench, bench.opened().journal, 1, 20)
    const written: number[] = []
    const originalWrite = bench.disk.write.bind(bench.disk)
    bench.disk.write = (name, offset, bytes) => {
      written.push(offset)
      return originalWrite(name, offset, bytes)
    }

    bench.opened()
    const headWrites = (): number[] => written.filter((offset) => offset < headBytes || offset >= headCopy)
    expect(headWrites()).toEqual([])

    // If either head is damaged, both are written again.
    bench.disk.corrupt(segmentFileName(1), headCopy + idByte)
    bench.opened()
    expect(headWrites()).toEqual([0, headCopy])
  })

  describe('a later segment with both heads damaged', () => {
    /** Flips a byte in each head of a segment. */
    const damageBothHeads = (bench: Bench, id: number): void => {
      bench.disk.corrupt(segmentFileName(id), idByte)
      bench.disk.corrupt(segmentFileName(id), headCopy + idByte)
    }

    /** Writes a journal that ends four records into its third segment. `last` is the number of its last record. */
    const threeSegments = (bench: Bench, segmentBytes?: number): { journal: Journal<Record>; last: number } => {
      bench.formatted(segmentBytes)
      const { journal } = bench.opened(segmentBytes)
      const last = writeUntilSegments(bench, journal, 3)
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

      bench.disk.corrupt(segmentFileName(3), idByte)
      bench.disk.corrupt(segmentFileName(3), segmentBytes - longHeadBytes + idByte)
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

      // `cut(index)` releases the segments that a log compacted up to `index` does not need. A segment's `index` is the
      // last log index when it began. So this cut would normally make the second segment the first.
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
      let last = writeUntilSegments(bench, first, 2)

      damageBothHeads(bench, 2)
      const { journal } = bench.opened()
      last = writeUntilSegments(bench, journal, 3, last)

      // Release segments 1 and 2, and begin segment 4. That reuses the file of segment 1, so the damaged file of
      // segment 2 is now the oldest on the disk.
      journal.cut(present(journal.segments.inUse[2], 'there are three segments').index)
      bench.run()
      last = writeUntilSegments(bench, journal, 2, last)
      expect([...bench.disk.files.keys()].toSorted().slice(0, 2)).toEqual([segmentFileName(2), segmentFileName(3)])

      const { items, segments } = bench.scan()
      expect(items[0]?.type).toBe('checkpoint')
      expect(segments[0]?.id).toBe(3)
      expect(values(items).at(-1)).toBe(last)

      // After a restart, the file is still reused or removed eventually.
      const again = bench.opened().journal
      writeUntilSegments(bench, again, 4, last)
      expect([...bench.disk.files.keys()]).not.toContain(segmentFileName(2))
    })

    it('that was torn while it was started is truncated or read, and is not reported as lost later', () => {
      for (let seed = 0; seed < 200; seed++) {
        const bench = new Bench()
        // Advance the disk's random generator, so that each run's power cut tears the writes differently.
        for (let i = 0; i < seed; i++) random(bench.random)
        bench.formatted()
        const { journal } = bench.opened()

        // Stop with the first flush of the second segment in progress.
        let last = 0
        while (journal.segments.inUse.length < 2) {
          last++
          journal.append({ value: last, command: command(100, last) })
          journal.flush()
          if (journal.segments.inUse.length < 2) bench.run()
        }

        bench.powerCut()
        const { found, journal: next } = bench.opened()
        const read = values(found.items)
        expect([upTo(last), upTo(last - 1)]).toContainEqual(read)

        write(bench, next, last + 1, last + 5)
        expect(values(bench.scan().items)).toEqual([...read, ...upTo(last + 5).slice(last)])
      }
    })
  })

  describe('a tail that was truncated where the next segment starts', () => {
    /**
     * Nearly fills the first segment, and ends it with a torn record. The next startup then continues in the second
     * segment, so the torn bytes are never overwritten. Returns the number of the last intact record.
     */
    const tearEndOfFirstSegment = (bench: Bench): number => {
      bench.formatted()
      const { journal } = bench.opened()

      // `journal.position` counts the bytes of all records so far, which in the first segment follow the head.
      const offset = (): number => headBytes + journal.position
      const bytesLeft = (): number => headCopy - offset()
      let last = 0
      while (bytesLeft() > 400) {
        last++
        // Use smaller commands near the end, so that there is still room for one more record.
        const commandBytes = bytesLeft() > 1000 ? 100 : 8
        write(bench, journal, last, last, commandBytes)
      }

      // Get that record onto the disk without the journal's knowledge: start a second sync, and complete only that one.
      const recordOffset = offset()
      journal.append({ value: last + 1, command: command(20, last + 1) })
      journal.flush()
      bench.disk.sync(segmentFileName(1), () => undefined)
      bench.steps.at(-1)?.()
      bench.powerCut()

      // Tear the record after its header, which has 40 bytes.
      bench.disk.corrupt(segmentFileName(1), recordOffset + 80)

      // The checkpoint that the startup writes is too large for the rest of the first segment.
      bench.checkpoint = { value: 0, filler: 600 }
      const opened = bench.opened()
      expect(values(opened.found.items)).toEqual(upTo(last))
      expect(opened.journal.segments.lastId).toBe(2)

      write(bench, opened.journal, 1000, 1002)
      return last
    }

    it('is not reported as a hole at later starts', () => {
      const bench = new Bench()
      const last = tearEndOfFirstSegment(bench)
      expect(values(bench.scan().items).slice(-4)).toEqual([last, 1000, 1001, 1002])
    })
  })

  // A "mark" is a record without data. An idle journal writes one only to state that its earlier records are synced.
  describe('a mark that is lost to damage or a power loss', () => {
    /** Writes five flushes, a mark, and one more synced flush. Returns the offsets of the mark and the last flush. */
    const markedAndWritten = (bench: Bench): { mark: number; flush: number; journal: Journal<Record> } => {
      bench.formatted()
      const { journal } = bench.opened()
      write(bench, journal, 1, 5)
      const mark = headBytes + journal.position
      journal.mark()
      const flush = headBytes + journal.position
      write(bench, journal, 6, 6)
      return { mark, flush, journal }
    }

    it('does not truncate the later records, which may have been relied on', () => {
      const bench = new Bench()
      const { mark } = markedAndWritten(bench)

      bench.disk.corrupt(segmentFileName(1), mark)
      expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 6])

      // Nor is it reported as a hole later, when all of that is known to be synced.
      const { journal } = bench.opened()
      write(bench, journal, 7, 8)
      journal.mark()
      expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 6, 7, 8])
    })

    it('is truncated with the following flush if that was torn too, and is then overwritten', () => {
      const bench = new Bench()
      const { mark, journal } = markedAndWritten(bench)

      bench.disk.corrupt(segmentFileName(1), mark)
      // Only the last bytes of one command in the flush are lost.
      bench.disk.corrupt(segmentFileName(1), headBytes + journal.position - 12)

      const again = bench.opened()
      expect(values(again.found.items)).toEqual([1, 2, 3, 4, 5])
      expect(headBytes + again.found.position).toBe(mark)

      write(bench, again.journal, 7, 8)
      expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 7, 8])
    })

    it('is not assumed for a gap before the first record of a startup', () => {
      // Recovery takes a gap for a lost mark if the next record says that the gap was not synced yet. But the first
      // record of a startup may say that of real data too, as it does here of record 6.
      const bench = new Bench()
      const { flush } = markedAndWritten(bench)
      write(bench, bench.opened().journal, 7, 7)

      bench.disk.corrupt(segmentFileName(1), flush)
      expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 5, 'hole', 7])
    })
  })

  it('is read completely when a reused file still begins with the head of an earlier segment', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    const old = bench.disk.files.get(segmentFileName(1))?.bytes.slice(0, headBytes) ?? new Uint8Array(0)
    const last = writeUntilSegments(bench, journal, 3)
    journal.cut(last)
    bench.run()

    // Leave only the third segment, and give it the first one's head.
    for (const id of [1, 2]) bench.disk.remove(segmentFileName(id), () => undefined)
    bench.disk.write(segmentFileName(3), 0, old)
    bench.run()

    expect(values(bench.scan().items).at(-1)).toBe(last)
  })

  it('treats two versions in one segment as damage, not as an unknown format', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    const last = writeUntilSegments(bench, journal, 3)

    bench.disk.corrupt(segmentFileName(2), versionByte)
    bench.disk.corrupt(segmentFileName(2), headCopy + idByte)

    expect(values(bench.scan().items)).toEqual(upTo(last))
  })

  it('cannot be opened without a readable head', () => {
    const bench = new Bench()
    bench.formatted()

    bench.disk.corrupt(segmentFileName(1), idByte)
    bench.disk.corrupt(segmentFileName(1), headCopy + idByte)

    expect(bench.outcome()).toBeInstanceOf(JournalUnreadable)
  })
})
