import { describe, expect, it } from 'vitest'
import { present } from '../core/index.ts'
import { Bench, command, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { headBytes } from '../../test/fixtures/journal/journal-setup.ts'
import { segmentFileName } from './index.ts'

// Damage to synced records is reported as a _hole_, and the records after it are still read. It is never mistaken for a
// _torn_ write: an incomplete record at the journal's unsynced end (its _tail_), which recovery silently truncates.
//
// The records are numbers, which `write` appends and syncs on a virtual disk. `bench.scan()` reads the journal's files
// (its _segments_). `values` lists the numbers found, with 'hole' for each loss.

/**
 * `write` gives each record a command of 100 bytes, whose contents depend on the record's number. This searches the
 * first segment's file for those bytes.
 */
function offsetOfCommand(bench: Bench, value: number): number {
  const { bytes } = present(bench.disk.files.get(segmentFileName(1)), 'the first segment has a file')
  const wanted = command(100, value).bytes
  for (let at = 0; at + wanted.length <= bytes.length; at++) {
    if (wanted.every((byte, i) => bytes[at + i] === byte)) return at
  }
  throw new Error(`the command of record ${value} is not in the file`)
}

describe('a journal that has lost synced records', () => {
  it('pitfall A7: a bad record before the tail is reported as corruption, and never truncated', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 9)

    const middleOfFifthCommand = offsetOfCommand(bench, 5) + 50
    bench.disk.corrupt(segmentFileName(1), middleOfFifthCommand)

    expect(values(bench.scan().items)).toEqual([1, 2, 3, 4, 'hole', 6, 7, 8, 9])
  })

  it('pitfall A8: once marked, the last synced record is not mistaken for a torn one', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 3)
    const at = offsetOfCommand(bench, 3)

    // A mark is an extra record that an idle journal writes. It proves that the flush before it was complete.
    journal.mark()
    bench.disk.corrupt(segmentFileName(1), at)

    expect(values(bench.scan().items)).toEqual([1, 2, 'hole'])
  })

  it('reports a missing segment in the middle, and continues after it', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 300)

    bench.disk.remove(segmentFileName(2), () => undefined)
    bench.run()
    const found = values(bench.scan().items)

    expect(found.filter((value) => value === 'hole')).toHaveLength(1)
    expect(found[0]).toBe(1)
    expect(found.at(-1)).toBe(300)
  })

  it('takes the hard state from the head of a segment after a hole', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 300)

    // Damage 8000 bytes of records, right after the first segment's head.
    bench.disk.corrupt(segmentFileName(1), headBytes, 8000)

    const { items } = bench.scan()
    const hole = items.findIndex((item) => item.type === 'hole')
    // Each segment begins with a _head_, whose checkpoint repeats the hard state (in Raft, the term and the vote). In
    // these tests, a checkpoint is a record with the number 0.
    const checkpointsAfterHole = items
      .slice(hole)
      .filter((item) => item.type === 'records' && item.records[0]?.value === 0)
    expect(checkpointsAfterHole).not.toEqual([])
  })
})
