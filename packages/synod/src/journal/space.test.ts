import { describe, expect, it } from 'vitest'
import { Bench, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { upTo } from '../../test/fixtures/journal/journal-setup.ts'

// The journal keeps working when its data does not fit into a file (a _segment_) of the usual size, here 16 KiB, and
// when the disk is full. Each segment and each startup begins with a _checkpoint_, the record `bench.checkpoint`.
//
// The records are numbers, and `write` gives each its own write and sync (a _flush_). `bench.opened()` is a full
// startup, and `bench.scan()` only reads. `values` lists the numbers found, with 'hole' for each loss.

describe('a journal that needs more space', () => {
  // `filler` adds that many bytes to the checkpoint, and `size` is the size of each of three commands. A segment holds
  // two copies of its checkpoint, so 7,000 bytes take up nearly all of it. Checkpoints can really be that large: a
  // member that is being repaired keeps every membership of its log in its checkpoint.
  it.each([
    { what: 'a checkpoint', filler: 7000, size: 100 },
    { what: 'a flush', filler: 0, size: 20_000 },
    { what: 'both', filler: 20_000, size: 40_000 },
  ])('keeps all records when $what does not fit into a segment of the usual size', ({ filler, size }) => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 50)

    // The records 51 to 53 have the large commands. All segments that begin from now on have the padded checkpoint.
    bench.checkpoint = { value: 0, filler }
    write(bench, journal, 51, 53, size)
    write(bench, journal, 54, 200)
    bench.powerCut()

    // A startup must find all records, and needs space for the padded checkpoint too.
    const { found, journal: next } = bench.opened()
    expect(values(found.items)).toEqual(upTo(200))

    // With checkpoints of the usual size again, the journal goes on as before. `cut(200)` releases the segments that
    // only the records up to 200 need.
    bench.checkpoint = { value: 0 }
    write(bench, next, 201, 400)
    next.cut(200)
    bench.run()
    expect(bench.failures).toEqual([])
    expect(values(bench.scan().items).at(-1)).toBe(400)
    expect(values(bench.scan().items)).not.toContain('hole')
  })

  it('continues after an empty segment that is too small for the startup record', () => {
    const bench = new Bench()
    bench.formatted()
    // The first segment was formatted with a small checkpoint. Each of the three startups must write a large one.
    bench.checkpoint = { value: 0, filler: 10_000 }

    for (const value of [1, 2, 3]) {
      write(bench, bench.opened().journal, value, value)
      bench.powerCut()
    }

    expect(values(bench.scan().items)).toEqual([1, 2, 3])
    expect(bench.failures).toEqual([])
  })

  it('reports a full disk when the next segment cannot be allocated, uses the reserve, and recovers', () => {
    // The disk has room for two segments. `bench.rooms` lists what the journal has reported about free space.
    const bench = new Bench({ capacity: 40_000 })
    bench.formatted()
    const { journal } = bench.opened()

    // A segment has 8 KiB for records, between the two copies of its head, and each record takes over 140 bytes. So 70
    // records reach the second segment. The journal then tries to prepare a third, and fails.
    write(bench, journal, 1, 70)
    expect(bench.rooms).toEqual(['low'])
    expect(bench.failures).toEqual([])

    // The reserve is the rest of the current segment.
    const durable = bench.durable
    write(bench, journal, 71, 75)
    expect(bench.durable).toBe(durable + 5)

    // With more space, another attempt to prepare the next segment succeeds.
    bench.disk.faults.capacity = 1_000_000
    journal.segments.maintain()
    bench.run()
    expect(bench.rooms).toEqual(['low', 'ready'])

    write(bench, journal, 76, 300)
    expect(values(bench.scan().items).at(-1)).toBe(300)
  })
})
