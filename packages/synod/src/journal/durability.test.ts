import { describe, expect, it } from 'vitest'
import { Bench, command, values, write } from '../../test/fixtures/journal/journal-bench.ts'
import { benchForSeed, upTo } from '../../test/fixtures/journal/journal-setup.ts'

// Records that the journal has reported as durable survive a power loss, and a failed sync never counts as a success.
// A record is _torn_ if a power loss has left it incomplete.
//
// The records are numbers, which `write` appends and syncs on a virtual disk. `bench.durable` counts those reported as
// durable. `bench.opened()` is a full startup, and `bench.scan()` only reads. `values` lists the numbers found, with
// 'hole' for each loss. `bench.formatted()` creates an empty journal, and a _flush_ is one write with its sync.

describe('an interrupted flush', () => {
  it('keeps all durable records after a power loss, and does not take a torn one for a hole', () => {
    for (let seed = 0; seed < 50; seed++) {
      const bench = benchForSeed(seed)
      bench.formatted()
      const { journal } = bench.opened()
      write(bench, journal, 1, 20)

      // The power fails before the sync of record 21 completes. It has a command of 3,000 bytes, so it may be torn.
      journal.append({ value: 21, command: command(3000, 21) })
      journal.flush()
      bench.powerCut()

      const { found, journal: next } = bench.opened()
      const survivors = values(found.items)
      expect(survivors.slice(0, 20)).toEqual(upTo(20))
      expect(survivors).not.toContain('hole')

      // The remains of a torn record stay in the file. New records must still be found after the next power loss.
      write(bench, next, 31, 33)
      bench.powerCut()
      expect(values(bench.scan().items)).toEqual([...survivors, 31, 32, 33])
    }
  })
})

describe('a failed sync', () => {
  it('pitfall A5: after a failed sync nothing counts as durable any more, and nothing is written', () => {
    const bench = new Bench()
    bench.formatted()
    const { journal } = bench.opened()
    write(bench, journal, 1, 3)
    const { durable } = bench

    bench.disk.faults.failsSync = () => true
    write(bench, journal, 4, 4)
    expect(bench.failures).toHaveLength(1)
    expect(bench.durable).toBe(durable)

    // The disk works again, but the journal must not use it any more.
    bench.disk.faults.failsSync = () => false
    write(bench, journal, 5, 6)
    expect(bench.durable).toBe(durable)
    expect(values(bench.scan().items)).not.toContain(5)
  })

  it('after a restart, rewrites the data of a failed sync although the page cache shows it as clean', () => {
    for (let seed = 0; seed < 50; seed++) {
      const bench = benchForSeed(seed)
      bench.formatted()
      const { journal } = bench.opened()
      write(bench, journal, 1, 3)

      bench.disk.faults.failsSync = () => true
      write(bench, journal, 4, 4)
      bench.disk.faults.failsSync = () => false

      // After a failed sync, the page cache still has record 4, but no later sync would write it to disk. The process
      // restarts, and finds the record there. So it must write the record again, or the power cut would lose it.
      const again = bench.opened()
      expect(values(again.found.items)).toEqual([1, 2, 3, 4])

      // An idle journal writes a mark, a record which claims that everything before it was synced.
      again.journal.mark()
      bench.powerCut()
      expect(values(bench.scan().items), `seed ${seed}`).toEqual([1, 2, 3, 4])
    }
  })
})
