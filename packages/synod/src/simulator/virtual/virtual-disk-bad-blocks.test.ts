import { describe, expect, test } from 'vitest'
import { completeOldest, createDisk } from '../../../test/fixtures/simulator/manual-disk.ts'
import type { VirtualDisk } from './virtual-disk.ts'

// Goal: a bad block fails reads until it is rewritten. Method: one disk without a world, whose pending operations the
// test completes by hand. `write` takes a file's name, an offset and bytes, and returns an error or undefined.
//
// A _misdirected_ write reports success, but lands on another sector. The fault `misdirects = [{ writes, of }]`
// misdirects that many writes to the files that `of` selects, and counts `writes` down.

describe('an unreadable block', () => {
  const block = 4096

  /** A file of three blocks whose second is unreadable. If `wasRead` is true, a read has already hit that block. */
  function withBadBlock({ wasRead }: { wasRead: boolean }) {
    const { disk, pending, fired } = createDisk()
    disk.write('journal-1', 0, new Uint8Array(3 * block).fill(1))
    disk.sync('journal-1', () => undefined)
    disk.syncDirectory(() => undefined)
    for (const complete of pending.splice(0)) complete()
    // `spoil` makes the block around any one byte unreadable.
    expect(disk.spoil('journal-1', block + 7)).toBe(true)

    const read = (offset: number, length: number): unknown => {
      let outcome: unknown
      disk.read('journal-1', offset, length, (found) => (outcome = found))
      completeOldest(pending)
      return outcome
    }
    if (wasRead) read(block, 1)
    return { disk, fired, read }
  }

  /**
   * Gives a misdirected write a place to land. It never lands on any of the file's last four writes, and one of those
   * has filled the whole file. After five more writes to the first sector, every other sector is a possible target.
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
    // `hasRefusedMissed` excuses a process for stopping: a write has failed on a block whose repair was misdirected,
    // which the process could not know. This first failure is not excused, because there was no attempt at a repair.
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
