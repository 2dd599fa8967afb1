import { statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BackupFixture, hour } from '../../test/fixtures/backups/backup-fixture.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { BackupSpace } from './backup-space.ts'

// Goal: on a small disk, old backups are deleted early to make space for a new one, or for the member's data.
//
// `BackupFixture` saves a backup every hour. `checkAt(ms)` sets its clock, lets a due backup finish, and returns the
// time of each backup as HHMM.

/**
 * Saves three backups, and then simulates a small disk. With `isShared`, the disk also has the member's data, and some
 * space must stay free for the member. `capacity.backups` is how many backups fit besides that space:
 *
 *     3.5 (at first)   the three backups fit, but a fourth does not
 *     0                the three backups take space that the member needs
 *     negative         the member would lack space even without any backups
 */
async function onSmallDisk({
  isShared,
}: {
  isShared: boolean
}): Promise<{ fixture: BackupFixture; capacity: { backups: number } }> {
  const fixture = new BackupFixture(await startedNode())
  fixture.keep = 10
  fixture.restart()
  for (const hours of [0, 1, 2]) await fixture.checkAt(hours * hour)

  const { size } = statSync(join(fixture.directory, (await fixture.backups.files())[0]?.name ?? ''))
  // A member reserves 512 MiB for its journal, and three times its store's size for snapshots.
  const gibibyte = 2 ** 30
  const journalReserve = gibibyte / 2
  const reserved = isShared ? journalReserve + 3 * fixture.node.etcd.member.store.sizeBytes : 0
  const capacity = { backups: 3.5 }
  const spy = vi.spyOn(BackupSpace.prototype, 'diskOf').mockImplementation(async (path) => {
    const isOnSmallDisk = isShared || path === fixture.directory
    if (!isOnSmallDisk) return { device: 2, totalBytes: 2 * gibibyte, freeBytes: gibibyte }

    const backupsThatStillFit = capacity.backups - fixture.times().length
    return { device: 1, totalBytes: 2 * gibibyte, freeBytes: reserved + backupsThatStillFit * size }
  })
  onTestFinished(() => spy.mockRestore())
  return { fixture, capacity }
}

test.for([true, false])(
  'the oldest backup is deleted early if a new one does not fit (data disk: %s)',
  async (isShared) => {
    const { fixture } = await onSmallDisk({ isShared })

    expect(await fixture.checkAt(3 * hour)).toEqual(['0100', '0200', '0300'])
    expect(fixture.warnings).toEqual([expect.stringContaining('early to free disk space')])
    expect(fixture.errors).toEqual([])
  },
)

test('backups give space back to the member, except the newest one, and only if that frees enough', async () => {
  const { fixture, capacity } = await onSmallDisk({ isShared: true })

  // Something else has filled the disk, so deleting backups would not help.
  capacity.backups = -100
  expect(await fixture.checkAt(3 * hour)).toEqual(['0000', '0100', '0200'])
  expect(fixture.errors).toEqual([expect.stringContaining("must stay free for the member's data")])

  // Now the member lacks only the space that the three backups take, so deleting the older two is worthwhile.
  capacity.backups = 0
  expect(await fixture.checkAt(3 * hour)).toEqual(['0200'])
})
