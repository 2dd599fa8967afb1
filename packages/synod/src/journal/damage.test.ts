import { describe, expect, it, vi } from 'vitest'
import { present } from '../core/index.ts'
import { Bench, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import {
  damageBothHeads,
  headBytes,
  headCopyOffset,
  idOffset,
  upTo,
  versionOffset,
  writeUntil,
} from '../../test/fixtures/journal/journal-setup.ts'
import { formatVersion, JournalUnreadable, segmentFileName, UnknownFormat } from './index.ts'

// Each of the journal's files (its _segments_) begins with a _head_, and ends with a copy of it. These tests prove that
// one valid head is enough, and that a startup repairs the other.
//
// The records are numbers, on a virtual disk whose `corrupt` inverts a byte. `bench.formatted()` creates a journal,
// `bench.opened()` is a full startup, and `bench.scan()` only reads. `values` lists the numbers that a scan has found.
// `bench.outcome()` is like `scan`, but returns an error instead of throwing it. `write(bench, journal, 1, 20)` appends
// the numbers 1 to 20, and `bench.run()` completes the pending disk operations.

describe('a journal with a damaged head', () => {
  it('refuses an unknown format, and names both versions', () => {
    const bench = new Bench()
    bench.formatted()

    // Invert the version in both heads.
    bench.disk.corrupt(segmentFileName(1), versionOffset)
    bench.disk.corrupt(segmentFileName(1), headCopyOffset + versionOffset)

    const outcome = bench.outcome()
    expect(outcome).toBeInstanceOf(UnknownFormat)
    const invertedVersion = formatVersion ^ 0xff
    expect(outcome).toHaveProperty(
      'message',
      expect.stringMatching(`version ${invertedVersion}.*version ${formatVersion}`),
    )
  })

  it.each([
    { field: "the head's magic number", byte: 0 },
    { field: "the head's version", byte: versionOffset },
    { field: "the head's ID", byte: idOffset },
    { field: "the copy's ID", byte: headCopyOffset + idOffset },
  ])('reads a whole segment when one of its two heads is damaged: $field', ({ byte }) => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 20)

    bench.disk.corrupt(segmentFileName(1), byte)
    expect(values(bench.scan().items).at(-1)).toBe(20)

    // The next startup rewrites both heads. If the copy was the damaged one, the last scan depends on that repair.
    const again = bench.opened()
    write(bench, again.journal, 21, 25)
    bench.disk.corrupt(segmentFileName(1), idOffset)
    expect(values(bench.scan().items).at(-1)).toBe(25)
  })

  it('rewrites a head only if it is damaged', () => {
    const bench = new Bench()
    bench.formatted()
    write(bench, bench.opened().journal, 1, 20)
    const writes = vi.spyOn(bench.disk, 'write')
    const headWrites = (): number[] =>
      writes.mock.calls.map(([, offset]) => offset).filter((offset) => offset < headBytes || offset >= headCopyOffset)

    bench.opened()
    expect(headWrites()).toEqual([])

    // If either head is damaged, both are written again.
    bench.disk.corrupt(segmentFileName(1), headCopyOffset + idOffset)
    bench.opened()
    expect(headWrites()).toEqual([0, headCopyOffset])
  })

  it('is read completely when a reused file still begins with the head of an earlier segment', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    const firstFile = present(bench.disk.files.get(segmentFileName(1)), 'the first segment has a file')
    const staleHead = firstFile.bytes.slice(0, headBytes)

    // Append numbers until there are three segments. `cut` then releases the first two, as after a compaction.
    const last = writeUntil(bench, journal, { segments: 3 })
    journal.cut(last)
    bench.run()

    // Leave only the third segment, and give it the first one's head.
    for (const id of [1, 2]) bench.disk.remove(segmentFileName(id), () => undefined)
    bench.disk.write(segmentFileName(3), 0, staleHead)
    bench.run()

    expect(values(bench.scan().items).at(-1)).toBe(last)
  })

  it('treats two versions in one segment as damage, not as an unknown format', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    const last = writeUntil(bench, journal, { segments: 3 })

    // Both heads become invalid, but the copy still has the supported version.
    bench.disk.corrupt(segmentFileName(2), versionOffset)
    bench.disk.corrupt(segmentFileName(2), headCopyOffset + idOffset)

    expect(values(bench.scan().items)).toEqual(upTo(last))
  })

  it('cannot be opened without a readable head', () => {
    const bench = new Bench()
    bench.formatted()

    damageBothHeads(bench, 1)

    expect(bench.outcome()).toBeInstanceOf(JournalUnreadable)
  })
})
