import { fstatSync, readdirSync, rmSync } from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import { alarmTypes } from 'synod/internal/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { BackupFixture, hour, midnight, minute } from '../../test/fixtures/backups/backup-fixture.ts'
import { noLeader } from '../../test/fixtures/one-node.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { BackupDirectory } from './backup-directory.ts'
import { BackupMount } from './backup-mount.ts'

// Goal: a backup that fails is reported, and never costs a good one.
//
// `BackupFixture` saves a backup every hour and keeps two. `checkAt(ms)` sets its clock, lets a due backup finish, and
// returns the time of each backup as HHMM. A backup stays in the subdirectory `pending` until it is verified.

const longTimeout = { timeout: 60_000 }

test('a backup succeeds if its directory cannot be synced, and fails on an I/O error', async () => {
  const fixture = new BackupFixture(await startedNode())
  // Node.js does not export the class `FileHandle`, so open any file to get at its prototype.
  await using handle = await open(import.meta.filename)
  using sync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync')
  const failDirectorySyncs = (code: string): void => {
    sync.mockImplementation(async function (this: FileHandle) {
      if (fstatSync(this.fd).isDirectory()) throw Object.assign(new Error(`${code}: fsync`), { code })
    })
  }

  // EINVAL means that the file system does not support syncing a directory.
  failDirectorySyncs('EINVAL')
  expect(await fixture.checkAt(0)).toEqual(['0000'])
  expect(fixture.errors).toEqual([])

  failDirectorySyncs('EIO')
  expect(await fixture.checkAt(hour)).toEqual(['0000'])
  expect(fixture.errors).toEqual([expect.stringContaining('EIO: fsync')])
})

test('no backup is written to the disk below a missing mount, unless the operator agrees', async () => {
  const fixture = new BackupFixture(await startedNode())
  using device = vi.spyOn(BackupMount.prototype, 'deviceOf')
  const rootDevice = 1
  const backupDevice = 2
  device.mockImplementation(async (path) => (path.startsWith(fixture.directory) ? backupDevice : rootDevice))
  await fixture.checkAt(0)

  // Unmounting leaves an empty directory on the root device.
  device.mockResolvedValue(rootDevice)
  for (const name of readdirSync(fixture.directory)) rmSync(join(fixture.directory, name), { recursive: true })
  fixture.restart()
  await fixture.checkAt(hour)

  expect(readdirSync(fixture.directory)).toEqual([])
  expect(fixture.errors).toEqual([expect.stringContaining(`${fixture.directory} is not mounted`)])

  // The operator agrees by deleting the record of the mount.
  rmSync(join(fixture.dataDirectory, 'backup-mount'))
  expect(await fixture.checkAt(2 * hour)).toEqual(['0200'])
})

test('without a quorum, or with corrupt data, a backup fails, deletes nothing and is retried', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.checkAt(0)
  await fixture.checkAt(hour)

  // The first attempt finds no quorum, and the retry a minute later finds the CORRUPT alarm.
  fixture.node.replica.failure = noLeader
  expect(await fixture.checkAt(2 * hour)).toEqual(['0000', '0100'])

  fixture.node.replica.failure = undefined
  const alarm = fixture.node.etcd.member.store.alarms.raise({ alarm: alarmTypes.corrupt, member: 1n, quotaBytes: 0 })
  expect(await fixture.checkAt(2 * hour + minute)).toEqual(['0000', '0100'])
  expect(fixture.errors).toEqual([
    'the backup failed, and is retried in 60 s: this member cannot reach a quorum (no leader)',
    'the backup failed, and is retried in 120 s: the CORRUPT alarm is active',
  ])
  expect(fixture.backups.failures).toBe(2)
  expect(fixture.backups.lastSuccess).toBe(midnight + hour)
  expect(fixture.times('pending')).toEqual([])

  // The next retry is two minutes after that.
  fixture.node.etcd.member.store.alarms.clear(alarm)
  expect(await fixture.checkAt(2 * hour + 2 * minute)).toEqual(['0000', '0100'])
  expect(await fixture.checkAt(2 * hour + 3 * minute)).toEqual(['0100', '0203'])
})

test('a directory that hangs is reported, gets one operation at a time, and does not hold up a stop', async () => {
  const fixture = new BackupFixture(await startedNode())
  // The check of the mount never returns.
  using device = vi.spyOn(BackupMount.prototype, 'deviceOf').mockReturnValue(new Promise(() => {}))
  using listing = vi.spyOn(BackupDirectory.prototype, 'listPending')
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())

  void fixture.backups.check()
  await expect.poll(() => device.mock.calls, longTimeout).toHaveLength(1)

  // Both calls must give up waiting for the check within a minute. The listing must not touch the directory.
  const ended: string[] = []
  void fixture.backups.files().then(() => ended.push('files'))
  await vi.advanceTimersByTimeAsync(minute)
  void fixture.backups.stop().then(() => ended.push('stop'))
  await vi.advanceTimersByTimeAsync(minute)

  expect(fixture.errors).toEqual([expect.stringContaining('does not respond')])
  expect(listing).not.toHaveBeenCalled()
  expect(ended).toEqual(['files', 'stop'])
})
