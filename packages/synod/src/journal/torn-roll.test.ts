import { describe, expect, it } from 'vitest'
import { present } from '../core/index.ts'
import { Bench, command, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { benchForSeed, headBytes, headCopyOffset, upTo } from '../../test/fixtures/journal/journal-setup.ts'
import { segmentFileName } from './index.ts'

// A power loss may leave the last write incomplete (_torn_) just where the journal moves on to its next file (its next
// _segment_). Recovery drops such a write, and no later startup may report it as lost data.
//
// The records are numbers, on a virtual disk. `bench.opened()` is a full startup, `bench.scan()` only reads, and
// `bench.run()` completes pending disk operations. `values` lists the numbers found, with 'hole' for each loss.

describe('a segment that was torn while it was started', () => {
  it('is truncated or read, and is not reported as lost later', () => {
    for (let seed = 0; seed < 200; seed++) {
      const bench = benchForSeed(seed)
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
      // Only the record of the interrupted flush may be missing.
      expect([upTo(last), upTo(last - 1)]).toContainEqual(read)

      write(bench, next, last + 1, last + 5)
      const appended = upTo(5).map((i) => last + i)
      expect(values(bench.scan().items)).toEqual([...read, ...appended])
    }
  })
})

/** Makes a file durable with a sync of the test's own. The journal's sync stays pending, among `bench.steps`. */
function syncBehindJournalsBack(bench: Bench, file: string): void {
  bench.disk.sync(file, () => undefined)
  const completeOwnSync = present(bench.steps.at(-1), 'the sync is pending')
  completeOwnSync()
}

// The files end up like this, and the torn record must not look like damage between the other two:
//
//     segment 1:  | head | ... | last record | torn record | copy of the head |
//     segment 2:  | head | checkpoint of the startup | ...
describe('a tail that was truncated where the next segment starts', () => {
  it('is not reported as a hole at later starts', () => {
    // Nearly fill the first segment.
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()

    // `journal.position` counts the bytes of all records so far, which in the first segment follow the head.
    const offset = (): number => headBytes + journal.position
    const bytesLeft = (): number => headCopyOffset - offset()
    let last = 0
    while (bytesLeft() > 400) {
      last++
      // Use smaller commands near the end, so that there is still room for one more record.
      const commandBytes = bytesLeft() > 1000 ? 100 : 8
      write(bench, journal, last, last, commandBytes)
    }

    // Get one more record onto the disk, although the journal never learns that it is synced.
    const recordOffset = offset()
    journal.append({ value: last + 1, command: command(20, last + 1) })
    journal.flush()
    syncBehindJournalsBack(bench, segmentFileName(1))
    bench.powerCut()

    // Tear the record after its header, which has 40 bytes.
    bench.disk.corrupt(segmentFileName(1), recordOffset + 80)

    // Pad the checkpoint that the startup writes, so that it does not fit into the first segment. The journal then
    // continues in the second one, and the torn bytes are never overwritten.
    bench.checkpoint = { value: 0, filler: 600 }
    const opened = bench.opened()
    expect(values(opened.found.items)).toEqual(upTo(last))
    expect(opened.journal.segments.lastId).toBe(2)

    write(bench, opened.journal, 1000, 1002)
    expect(values(bench.scan().items).slice(-4)).toEqual([last, 1000, 1001, 1002])
  })
})
