import { describe, expect, test } from 'vitest'
import { completeOldest, createDisk, sectorBytes } from '../../../test/fixtures/simulator/manual-disk.ts'

// A _misdirected_ write reports success, but lands on another sector. The fault `misdirects = [{ writes, of }]`
// misdirects that many writes to the files that `of` selects, and counts `writes` down.
//
// Goal: such a write lands only where a member can detect the damage, so never on one of its file's last four writes.
// Method: one disk without a world, whose pending operations the test completes by hand.

describe('a misdirected write', () => {
  const sectors = 4

  /** A write begins this far into its sector, and keeps that offset wherever it lands. */
  const offsetInSector = 5

  /** Returns the sectors in which a write meant for `sector` lands, over many random trials. */
  function landings(sector: number, length: number): Set<number> {
    const { disk, pending } = createDisk()
    const found = new Set<number>()
    for (let round = 0; round < 100; round++) {
      const name = `file ${round}`
      disk.allocate(name, sectorBytes * sectors, () => undefined)
      completeOldest(pending)
      disk.faults.misdirects = [{ writes: 1, of: (written) => written === name }]
      disk.write(name, sectorBytes * sector + offsetInSector, new Uint8Array(length).fill(1))

      const bytes = disk.files.get(name)?.bytes ?? new Uint8Array(0)
      expect(bytes).toHaveLength(sectorBytes * sectors)
      const landedAt = bytes.indexOf(1)
      found.add((landedAt - offsetInSector) / sectorBytes)
    }
    return found
  }

  test.each([
    { what: 'the first sector', sector: 0, length: 10, lands: [1, 2, 3] },
    { what: 'one in the middle', sector: 1, length: 10, lands: [0, 2, 3] },
    { what: 'the last sector', sector: 3, length: 10, lands: [0, 1, 2] },
    { what: 'two sectors', sector: 1, length: 600, lands: [0, 2] },
  ])('to $what can land anywhere else in the file where it fits', ({ sector, length, lands }) => {
    expect(landings(sector, length)).toEqual(new Set(lands))
  })

  test('never overwrites the latest writes, whose loss would be undetectable', () => {
    const { disk, pending } = createDisk()
    for (let round = 0; round < 20; round++) {
      const name = `file ${round}`
      disk.allocate(name, sectorBytes * sectors, () => undefined)
      completeOldest(pending)
      disk.faults.misdirects = []
      for (const sector of [0, 1]) disk.write(name, sectorBytes * sector, Uint8Array.of(1))

      // Of the four sectors, 0 and 1 hold recent writes and 2 is the intended one, so only 3 is left.
      disk.faults.misdirects = [{ writes: 1, of: () => true }]
      disk.write(name, sectorBytes * 2, Uint8Array.of(7))

      expect(disk.files.get(name)?.bytes.indexOf(7)).toBe(sectorBytes * 3)
    }
  })

  test('becomes detectable after a sync and a later write to a file of the same kind', () => {
    const { disk, pending } = createDisk()
    const syncJournal = (): void => {
      disk.sync('journal-1', () => undefined)
      completeOldest(pending)
    }
    const write = (name: string, { isMisdirected = false } = {}): void => {
      disk.faults.misdirects = [{ writes: isMisdirected ? 1 : 0, of: () => true }]
      disk.write(name, 0, Uint8Array.of(1))
    }

    disk.allocate('journal-1', 2 * sectorBytes, () => undefined)
    completeOldest(pending)

    // `unwitnessed` is set for as long as the write is undetectable, and `saved` tells whether it has been synced. A
    // later write does not help before that sync.
    write('journal-1', { isMisdirected: true })
    write('journal-1')
    expect(disk.unwitnessed).toEqual({ name: 'journal-1', saved: false })

    // A file's kind is the part of its name before the dash, so a snapshot does not help either.
    syncJournal()
    write('snapshot-1')
    expect(disk.unwitnessed).toEqual({ name: 'journal-1', saved: true })

    write('journal-2')
    expect(disk.unwitnessed).toBeUndefined()
  })

  test('is postponed if the file has only one sector', () => {
    const { disk, fired } = createDisk()
    const misdirects = { writes: 1, of: () => true }
    disk.faults.misdirects = [misdirects]

    disk.write('short', 0, Uint8Array.of(1))

    expect(disk.files.get('short')?.bytes).toEqual(Uint8Array.of(1))
    expect(misdirects.writes).toBe(1)
    expect(fired).toEqual([])
  })
})
