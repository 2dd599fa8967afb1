import { describe, expect, it } from 'vitest'
import { Bench, command, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { upTo } from '../../test/fixtures/journal/journal-setup.ts'

// The journal returns what was appended to it, from all of its files (its _segments_).
//
// The records are numbers, which `write` appends and syncs on a virtual disk. `bench.formatted()` creates a journal,
// `bench.opened()` is a full startup, and `bench.scan()` only reads. `values` lists the numbers that a scan has found.

describe('an undamaged journal', () => {
  it('returns the appended records in order, across several segments', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()

    write(bench, journal, 1, 300)

    expect(journal.segments.inUse.length).toBeGreaterThan(2)

    // The count includes the record that startup writes.
    expect(bench.durable).toBe(301)

    const found = bench.scan()
    expect(values(found.items)).toEqual(upTo(300))
    const records = found.items.flatMap((item) => (item.type === 'records' ? item.records : []))
    // `write` gives each record a command of 100 bytes, which depend on its number.
    expect(records.at(-1)?.command).toEqual(command(100, 300))
  })

  it('does not keep a nearly empty segment in memory after recovery', () => {
    const bench = new Bench()
    bench.formatted()
    write(bench, bench.opened().journal, 1, 3)

    const { items, segments, fileBytes } = bench.scan()
    const records = items.flatMap((item) => (item.type === 'records' ? item.records : []))
    const commands = records.flatMap((record) => (record.command === undefined ? [] : [record.command.bytes]))
    expect(commands).toHaveLength(3)

    // A view into the bytes of the whole file would keep all of them in memory.
    const kept = [...segments.map(({ checkpoint }) => checkpoint), ...commands]
    for (const bytes of kept) expect(bytes.buffer.byteLength).toBeLessThan(fileBytes / 4)
  })

  it('increases its epoch with each durable startup', () => {
    const bench = new Bench()
    bench.formatted()

    expect(bench.opened().journal.epoch).toBe(1)
    expect(bench.opened().journal.epoch).toBe(2)
    expect(bench.opened().journal.epoch).toBe(3)
  })
})
