import { describe, expect, test } from 'vitest'
import { completeOldest, createDisk, sectorBytes } from '../../../test/fixtures/simulator/manual-disk.ts'
import type { VirtualDisk } from './virtual-disk.ts'

// Goal: a disk keeps synced data, and may lose the rest. Method: one disk without a world, whose pending operations the
// test completes by hand. `createDisk` has already written one byte, 1, to `file`, and has not synced it. `write` takes
// a file's name, an offset and bytes. `loseData` is a power failure.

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

    completeOldest(pending)
    expect(synced(disk)).toEqual(Uint8Array.of(1))

    completeOldest(pending)
    expect(synced(disk)).toEqual(Uint8Array.of(1, 2))
  })
})

test('a failed sync marks its pages clean, so no later sync writes them, as on Linux', () => {
  const { disk, pending } = createDisk()
  const sync = ({ fails }: { fails: boolean }): void => {
    disk.faults.failsSync = () => fails
    disk.sync('file', () => undefined)
    completeOldest(pending)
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

describe('a power failure', () => {
  test('counts lost and torn writes only for sectors that were written', () => {
    // `fired` lists the faults that have taken effect, with one entry for each lost or torn sector.
    const { disk, pending, fired } = createDisk()
    disk.sync('file', () => undefined)
    completeOldest(pending)

    // Everything is synced, so there is nothing to lose.
    disk.loseData()
    expect(fired).toEqual([])

    // Each of 20 unsynced sectors may survive, or count as one fault.
    for (let i = 0; i < 20; i++) disk.write('file', sectorBytes * i, new Uint8Array(sectorBytes).fill(i))
    disk.loseData()
    expect(fired.length).toBeGreaterThan(0)
    expect(fired.length).toBeLessThanOrEqual(20)
  })
})
