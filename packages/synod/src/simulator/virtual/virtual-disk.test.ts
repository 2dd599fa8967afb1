import { describe, expect, test } from 'vitest'
import type { FaultName } from '../plan/faults.ts'
import { VirtualDisk } from './virtual-disk.ts'

// Goal: a disk keeps synced data, and may lose the rest. Method: one disk without a world, whose pending operations the
// test completes by hand: `pending.shift()?.()` completes the oldest. `write` takes a file's name, an offset and bytes,
// and returns an error or undefined. `loseData` is a power failure.
//
// A _misdirected_ write reports success, but lands on another sector of 512 bytes. The fault
// `misdirects = [{ writes, of }]` misdirects that many writes to the files that `of` selects, and counts `writes` down.
// Such a write never lands on one of its file's last four writes, because a member could not detect that damage.

/**
 * A disk with one byte in `file`, which is not synced. `pending` holds its unfinished operations, each of which completes
 * when it is called. `fired` lists the faults that took effect.
 */
function createDisk(): { disk: VirtualDisk; pending: (() => void)[]; fired: FaultName[] } {
  const pending: (() => void)[] = []
  const fired: FaultName[] = []
  const disk = new VirtualDisk({
    alive: () => true,
    schedule: (_, step) => void pending.push(step),
    happened: () => undefined,
    fault: (name) => void fired.push(name),
    random: { x: 1, y: 2, z: 3, w: 4 },
  })

  disk.write('file', 0, Uint8Array.of(1))
  disk.syncDirectory(() => undefined)
  pending.shift()?.()
  return { disk, pending, fired }
}

/** The contents of `file` that would survive a power failure. */
function synced(disk: VirtualDisk): Uint8Array | undefined {
  return (disk.files.get('file') as { readonly synced?: Uint8Array } | undefined)?.synced
}

describe('a sync', () => {
  test('makes only the writes before its start durable, even if another sync completes meanwhile', () => {
    const { disk, pending } = createDisk()
    disk.sync('file', () => undefined)
    disk.write('file', 1, Uint8Array.of(2))
    disk.sync('file', () => undefined)
    disk.write('file', 2, Uint8Array.of(3))

    pending.shift()?.()
    expect(synced(disk)).toEqual(Uint8Array.of(1))

    pending.shift()?.()
    expect(synced(disk)).toEqual(Uint8Array.of(1, 2))
  })
})

test('a failed sync marks its pages clean, so no later sync writes them, as on Linux', () => {
  const { disk, pending } = createDisk()
  const sync = ({ fails }: { fails: boolean }): void => {
    disk.faults.failsSync = () => fails
    disk.sync('file', () => undefined)
    pending.shift()?.()
  }

  disk.write('file', 1, Uint8Array.of(2))
  sync({ fails: true })
  sync({ fails: false })

  // Reads see both bytes, but the failed sync has given up on both writes, so neither is durable.
  expect(disk.files.get('file')?.bytes).toEqual(Uint8Array.of(1, 2))
  expect(synced(disk)).toEqual(new Uint8Array(0))

  disk.write('file', 0, Uint8Array.of(1, 2))
  sync({ fails: false })
  expect(synced(disk)).toEqual(Uint8Array.of(1, 2))
})

describe('an unreadable block', () => {
  const block = 4096

  /** A file of three blocks whose second is unreadable. If `wasRead` is true, a read has already hit that block. */
  function withBadBlock({
    wasRead,
  }: {
    wasRead: boolean
  }): ReturnType<typeof createDisk> & { read: (offset: number, length: number) => unknown } {
    const made = createDisk()
    const { disk, pending } = made
    disk.write('journal-1', 0, new Uint8Array(3 * block).fill(1))
    disk.sync('journal-1', () => undefined)
    disk.syncDirectory(() => undefined)
    for (const step of pending.splice(0)) step()
    // `spoil` makes the block around any one byte unreadable.
    expect(disk.spoil('journal-1', block + 7)).toBe(true)

    const read = (offset: number, length: number): unknown => {
      let outcome: unknown
      disk.read('journal-1', offset, length, (found) => (outcome = found))
      pending.shift()?.()
      return outcome
    }
    if (wasRead) read(block, 1)
    return { ...made, read }
  }

  /**
   * The write that filled the file is one of its last four, so a misdirected write would have nowhere to land. This
   * makes newer writes, all to the first sector.
   */
  function displaceRecentWrites(disk: VirtualDisk): void {
    for (let i = 0; i < 5; i++) disk.write('journal-1', 0, Uint8Array.of(1))
  }

  test('fails every read that touches it, counts as one fault, and does not affect other blocks', () => {
    const { read, fired, disk } = withBadBlock({ wasRead: false })

    expect(disk.isDamaged).toBe(true)
    expect(fired).toEqual([])

    expect(read(0, 3 * block)).toMatchObject({ code: 'unreadable' })
    expect(read(2 * block - 1, 1)).toMatchObject({ code: 'unreadable' })
    expect(read(0, block)).toHaveLength(block)
    expect(read(2 * block, 2 * block)).toHaveLength(block)
    expect(fired).toEqual(['unreadable'])
  })

  test('becomes readable after a full overwrite, but not after a partial one', () => {
    const { read, disk } = withBadBlock({ wasRead: true })

    expect(disk.write('journal-1', block + 1, new Uint8Array(block))).toMatchObject({ code: 'io' })
    expect(read(block, 1)).toMatchObject({ code: 'unreadable' })

    expect(disk.write('journal-1', block - 1, new Uint8Array(block + 1).fill(2))).toBeUndefined()
    expect(read(block, 1)).toEqual(Uint8Array.of(2))
  })

  test('loses its old contents even if a power failure loses the overwrite', () => {
    const { read, disk } = withBadBlock({ wasRead: true })

    disk.write('journal-1', block, new Uint8Array(block).fill(2))
    disk.loseData()

    // The byte is either zero or the new 2, but never the old 1.
    expect([0, 2]).toContain((read(block, 1) as Uint8Array)[0])
  })

  test('is unchanged by a misdirected partial write, which does not fail', () => {
    const { read, disk } = withBadBlock({ wasRead: true })
    displaceRecentWrites(disk)

    disk.faults.misdirects = [{ writes: 50, of: () => true }]
    for (let i = 0; i < 50; i++) expect(disk.write('journal-1', 0, Uint8Array.of(2))).toBeUndefined()

    expect(disk.faults.misdirects[0]?.writes).toBe(0)
    expect(read(block, 1)).toMatchObject({ code: 'unreadable' })
  })

  test('fails the next partial write if the full overwrite was misdirected, and records that', () => {
    const { read, disk } = withBadBlock({ wasRead: true })
    const writePart = (): unknown => disk.write('journal-1', block + 1, Uint8Array.of(1))
    expect(writePart()).toMatchObject({ code: 'io' })
    // `hasRefusedMissed` tells the simulator that a write has failed although the process had tried to repair the
    // block. So far the process has not tried.
    expect(disk.hasRefusedMissed).toBe(false)

    // The repair, a full overwrite, is misdirected.
    displaceRecentWrites(disk)
    disk.faults.misdirects = [{ writes: 1, of: () => true }]
    expect(disk.write('journal-1', block, new Uint8Array(block))).toBeUndefined()

    expect(writePart()).toMatchObject({ code: 'io' })
    expect(disk.hasRefusedMissed).toBe(true)
    expect(read(block, 1)).toMatchObject({ code: 'unreadable' })

    // A full overwrite that lands in its place repairs the block.
    expect(disk.write('journal-1', block, new Uint8Array(block))).toBeUndefined()
    expect(writePart()).toBeUndefined()
  })

  test('is repaired from the page cache by a partial write, if no read has hit it', () => {
    const { read, disk } = withBadBlock({ wasRead: false })

    expect(disk.write('journal-1', block + 1, Uint8Array.of(2))).toBeUndefined()
    expect(read(block, 3)).toEqual(Uint8Array.of(1, 2, 1))
  })
})

describe('a misdirected write', () => {
  const sectors = 4

  /** Returns the sectors in which a write meant for `sector` lands, over many random trials. */
  function landings(sector: number, length: number): Set<number> {
    const { disk, pending } = createDisk()
    const found = new Set<number>()
    for (let round = 0; round < 100; round++) {
      const name = `file ${round}`
      disk.allocate(name, 512 * sectors, () => undefined)
      pending.shift()?.()
      disk.faults.misdirects = [{ writes: 1, of: (written) => written === name }]
      // The write begins 5 bytes into its sector, and keeps that offset wherever it lands.
      disk.write(name, 512 * sector + 5, new Uint8Array(length).fill(1))

      const bytes = disk.files.get(name)?.bytes ?? new Uint8Array(0)
      expect(bytes).toHaveLength(512 * sectors)
      found.add((bytes.indexOf(1) - 5) / 512)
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
      disk.allocate(name, 512 * 4, () => undefined)
      pending.shift()?.()
      disk.faults.misdirects = []
      for (const sector of [0, 1]) disk.write(name, 512 * sector, Uint8Array.of(1))

      // Of the four sectors, 0 and 1 hold recent writes and 2 is the intended one, so only 3 is left.
      disk.faults.misdirects = [{ writes: 1, of: () => true }]
      disk.write(name, 512 * 2, Uint8Array.of(7))

      expect(disk.files.get(name)?.bytes.indexOf(7)).toBe(512 * 3)
    }
  })

  test('becomes detectable after a sync and a later write to a file of the same kind', () => {
    const { disk, pending } = createDisk()
    const syncJournal = (): void => {
      disk.sync('journal-1', () => undefined)
      pending.shift()?.()
    }
    const write = (name: string, { isMisdirected = false } = {}): void => {
      disk.faults.misdirects = [{ writes: isMisdirected ? 1 : 0, of: () => true }]
      disk.write(name, 0, Uint8Array.of(1))
    }

    disk.allocate('journal-1', 1024, () => undefined)
    pending.shift()?.()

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

describe('a power failure', () => {
  test('counts lost and torn writes only for sectors that were written', () => {
    const { disk, pending, fired } = createDisk()
    disk.sync('file', () => undefined)
    pending.shift()?.()

    disk.loseData()
    expect(fired).toEqual([])

    for (let i = 0; i < 20; i++) disk.write('file', 512 * i, new Uint8Array(512).fill(i))
    disk.loseData()
    expect(fired.length).toBeGreaterThan(0)
    expect(fired.length).toBeLessThanOrEqual(20)
  })
})
