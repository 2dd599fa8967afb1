import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { BackupFixture, hour, midnight } from '../../test/fixtures/backups/backup-fixture.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'

// Goal: backups are saved on schedule, and the right ones are kept, even if the clock jumps or the cluster loses data.
//
// `BackupFixture` saves a backup every hour and keeps two. `checkAt(ms)` sets its clock, lets a due backup finish, and
// returns the time of each backup as HHMM. `times(subdirectory)` lists the backups that are `pending` (not yet verified
// and uploaded) or `earlier` (from before a loss of data).

test('backups follow the interval across restarts, and only the oldest own files are deleted', async () => {
  const fixture = new BackupFixture(await startedNode())

  expect(await fixture.checkAt(0)).toEqual(['0000'])
  expect(await fixture.checkAt(hour - 1)).toEqual(['0000'])

  fixture.restart()
  expect(await fixture.checkAt(hour - 1)).toEqual(['0000'])
  expect(fixture.backups.lastSuccess).toBe(midnight)
  expect(await fixture.checkAt(hour)).toEqual(['0000', '0100'])

  // Files of other members and programs are left alone.
  const { cluster } = fixture.node.etcd.member.identity
  const foreign = [`m2-${cluster}-20200101T000000.000Z-1.db`, 'notes-2020']
  for (const name of foreign) writeFileSync(join(fixture.directory, name), '')
  expect(await fixture.checkAt(2 * hour)).toEqual(['0100', '0200', ...foreign])
  expect(fixture.times('pending')).toEqual([])
  expect(fixture.errors).toEqual([])
})

test('a cluster that has begun anew never deletes the earlier backups, even at a higher revision', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.checkAt(0)
  fixture.restart('exit 1')
  await fixture.checkAt(hour)
  expect(fixture.times('pending')).toEqual(['0100'])

  // A new node has the same cluster ID.
  fixture.node = await startedNode()
  await runCommandInProcess(['put', 'k', 'v', '--endpoints', fixture.node.url])
  fixture.restart()
  for (const hours of [2, 3, 4]) await fixture.checkAt(hours * hour)

  expect(fixture.times()).toEqual(['0300', '0400'])
  expect(fixture.times('earlier')).toEqual(['0000', '0100'])
  expect(fixture.warnings).toEqual([expect.stringContaining('from another data directory')])
})

test('an older copy of the data directory never deletes the backups that are ahead of it', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.checkAt(0)
  await runCommandInProcess(['put', 'k', 'v', '--endpoints', fixture.node.url])
  await fixture.checkAt(hour)

  // The copy has the same IDs, but is at the first revision.
  const { diskId } = fixture.node.replica
  fixture.node = await startedNode()
  Object.assign(fixture.node.replica, { diskId })
  fixture.restart()
  for (const hours of [2, 3, 4]) await fixture.checkAt(hours * hour)

  expect(fixture.times()).toEqual(['0300', '0400'])
  expect(fixture.times('earlier')).toEqual(['0000', '0100'])
  expect(fixture.errors).toEqual([expect.stringContaining('the cluster may have lost data')])
})

test('a clock that was set back neither stops backups nor deletes the new one', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.checkAt(10 * hour)
  await fixture.checkAt(11 * hour)

  expect(await fixture.checkAt(0)).toEqual(['0000', '1100'])
})

test('backups from a clock that was ahead do not displace newer ones', async () => {
  const fixture = new BackupFixture(await startedNode())
  for (const hours of [10, 11, 0]) await fixture.checkAt(hours * hour)

  expect(await fixture.checkAt(hour)).toEqual(['0000', '0100'])
})

test('a backup from a clock that was behind outlasts those with older data', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.checkAt(10 * hour)
  // After this write, the backup at 00:00 has a higher revision than the one at 10:00.
  await runCommandInProcess(['put', 'k', 'v', '--endpoints', fixture.node.url])
  await fixture.checkAt(0)

  expect(await fixture.checkAt(12 * hour)).toEqual(['0000', '1200'])
})
