import { existsSync, fstatSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { open, type FileHandle } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { alarmTypes } from 'synod/internal/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { configFor, noLeader, silent } from '../../test/fixtures/one-node.ts'
import type { OneNode } from '../../test/fixtures/one-node.ts'
import { runHere } from '../../test/fixtures/processes.ts'
import { readMetrics } from '../../test/fixtures/read-metrics.ts'
import { RealNode } from '../../test/fixtures/real-node.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { readSnapshot } from '../snapshots/read-snapshot.ts'
import { StoreDatabase } from '../snapshots/store-database.ts'
import { runBackupCommand } from './backup-command.ts'
import { BackupDirectory, checkBackupDirectory } from './backup-directory.ts'
import { saveBackup, verifyBackup } from './backup-file.ts'
import { BackupMount } from './backup-mount.ts'
import { BackupSpace } from './backup-space.ts'
import { ScheduledBackups } from './scheduled-backups.ts'

// Goal: backups are saved on schedule, can be restored, and a failure never costs a good one. Method: one node, a real
// directory, and a clock that the test sets.
// `startedNode()` is a member's API and store without a disk or peers, and `runHere` runs a `synod` command.
//
// The backup directory has two subdirectories. `pending` holds a backup until it is verified and `--backup-command` has
// succeeded. `earlier` holds the backups from before a loss of data.

const minute = 60_000
const hour = 60 * minute
const start = Date.UTC(2030, 0, 1)
const longTimeout = { timeout: 60_000 }

function newFolder(): string {
  const path = mkdtempSync(join(tmpdir(), 'synod-backups-'))
  onTestFinished(() => rmSync(path, { recursive: true, force: true }))
  return path
}

/** A node that saves a backup every hour and keeps two, on a clock that the test sets. The clock starts at 00:00. */
class BackupFixture {
  readonly directory = newFolder()
  readonly data = newFolder()
  readonly warnings: string[] = []
  keep = 2
  readonly errors: string[] = []
  node: OneNode
  backups: ScheduledBackups
  private now = start

  constructor(node: OneNode, command?: string) {
    this.node = node
    this.backups = this.restart(command)
  }

  /** Replaces the scheduler with a new one on the same directory, as a restart of the member does. */
  restart(command?: string): ScheduledBackups {
    const settings = { directory: this.directory, intervalMs: hour, keep: this.keep, command }
    const log = {
      ...silent,
      warn: (message: string) => void this.warnings.push(message),
      error: (message: string) => void this.errors.push(message),
    }
    this.backups = new ScheduledBackups(
      this.node.etcd.member,
      { name: 'm1', directory: this.data },
      settings,
      log,
      () => this.now,
    )
    return this.backups
  }

  /** Sets the clock to `ms` after 00:00, and lets a due backup finish. Returns the time of each backup as HHMM. */
  async at(ms: number): Promise<string[]> {
    this.now = start + ms
    await this.backups.check()
    return this.times()
  }

  /** The time of each backup as HHMM, or the name of any other file. */
  times(subdirectory = ''): string[] {
    const names = readdirSync(join(this.directory, subdirectory)).filter(
      (name) => !['pending', 'earlier'].includes(name),
    )
    return names.toSorted().map((name) => /^m1-\w+-20300101T(\d{4})00\.000Z-\d+\.db$/.exec(name)?.[1] ?? name)
  }
}

test('backups follow the interval across restarts, and only the oldest own files are deleted', async () => {
  const fixture = new BackupFixture(await startedNode())

  expect(await fixture.at(0)).toEqual(['0000'])
  expect(await fixture.at(hour - 1)).toEqual(['0000'])

  fixture.restart()
  expect(await fixture.at(hour - 1)).toEqual(['0000'])
  expect(fixture.backups.lastSuccess).toBe(start)
  expect(await fixture.at(hour)).toEqual(['0000', '0100'])

  // Files of other members and programs are left alone.
  const { cluster } = fixture.node.etcd.member.identity
  const foreign = [`m2-${cluster}-20200101T000000.000Z-1.db`, 'notes-2020']
  for (const name of foreign) writeFileSync(join(fixture.directory, name), '')
  expect(await fixture.at(2 * hour)).toEqual(['0100', '0200', ...foreign])
  expect([fixture.times('pending'), fixture.errors]).toEqual([[], []])
})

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
  expect(await fixture.at(0)).toEqual(['0000'])
  expect(fixture.errors).toEqual([])

  failDirectorySyncs('EIO')
  expect(await fixture.at(hour)).toEqual(['0000'])
  expect(fixture.errors).toEqual([expect.stringContaining('EIO: fsync')])
})

test('no backup is written to the disk below a missing mount, unless the operator agrees', async () => {
  const fixture = new BackupFixture(await startedNode())
  using device = vi.spyOn(BackupMount.prototype, 'deviceOf')
  // The backup directory is on its own device, until it is unmounted below.
  device.mockImplementation(async (path) => (path.startsWith(fixture.directory) ? 2 : 1))
  await fixture.at(0)

  device.mockResolvedValue(1)
  for (const name of readdirSync(fixture.directory)) rmSync(join(fixture.directory, name), { recursive: true })
  fixture.restart()
  await fixture.at(hour)

  expect(readdirSync(fixture.directory)).toEqual([])
  expect(fixture.errors).toEqual([expect.stringContaining(`${fixture.directory} is not mounted`)])

  // The operator agrees by deleting the record of the mount.
  rmSync(join(fixture.data, 'backup-mount'))
  expect(await fixture.at(2 * hour)).toEqual(['0200'])
})

test('a cluster that has lost its data never deletes its earlier backups', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.at(0)
  await runHere(['put', 'k', 'v', '--endpoints', fixture.node.url])
  await fixture.at(hour)

  // A new node has the same cluster ID, but starts again at the first revision.
  fixture.node = await startedNode()
  fixture.restart()
  for (const hours of [2, 3, 4]) await fixture.at(hours * hour)

  expect(fixture.times()).toEqual(['0300', '0400'])
  expect(fixture.times('earlier')).toEqual(['0000', '0100'])
  expect(fixture.errors).toEqual([expect.stringContaining('the cluster may have lost data')])
})

test('a clock that was set back neither stops backups nor deletes the new one', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.at(10 * hour)
  await fixture.at(11 * hour)

  expect(await fixture.at(0)).toEqual(['0000', '1100'])
})

test('backups from a clock that was ahead do not displace newer ones', async () => {
  const fixture = new BackupFixture(await startedNode())
  for (const hours of [10, 11, 0]) await fixture.at(hours * hour)

  expect(await fixture.at(hour)).toEqual(['0000', '0100'])
})

test('a backup from a clock that was behind outlasts those with older data', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.at(10 * hour)
  await runHere(['put', 'k', 'v', '--endpoints', fixture.node.url])
  await fixture.at(0)

  expect(await fixture.at(12 * hour)).toEqual(['0000', '1200'])
})

/**
 * Saves three backups, and then simulates a small disk. With `isShared`, the disk also has the member's data, and some
 * space must stay free for the member. `capacity.backups` is how many backups fit besides that space, at first 3.5. A
 * negative capacity means that the member would lack space even without any backups.
 */
async function onSmallDisk({
  isShared,
}: {
  isShared: boolean
}): Promise<{ fixture: BackupFixture; capacity: { backups: number } }> {
  const fixture = new BackupFixture(await startedNode())
  fixture.keep = 10
  fixture.restart()
  for (const hours of [0, 1, 2]) await fixture.at(hours * hour)

  const { size } = statSync(join(fixture.directory, (await fixture.backups.files())[0]?.name ?? ''))
  // A member reserves 512 MiB for its journal, and three times its store's size for snapshots.
  const journalReserve = 2 ** 29
  const reserved = isShared ? journalReserve + 3 * fixture.node.etcd.member.store.sizeBytes : 0
  const capacity = { backups: 3.5 }
  const spy = vi
    .spyOn(BackupSpace.prototype, 'diskOf')
    .mockImplementation(async (path) =>
      isShared || path === fixture.directory
        ? { device: 1, totalBytes: 2 ** 31, freeBytes: reserved + size * (capacity.backups - fixture.times().length) }
        : { device: 2, totalBytes: 2 ** 31, freeBytes: 2 ** 30 },
    )
  onTestFinished(() => spy.mockRestore())
  return { fixture, capacity }
}

test.for([true, false])(
  'the oldest backup is deleted early if a new one does not fit (data disk: %s)',
  async (isShared) => {
    const { fixture } = await onSmallDisk({ isShared })

    expect(await fixture.at(3 * hour)).toEqual(['0100', '0200', '0300'])
    expect([fixture.warnings, fixture.errors]).toEqual([[expect.stringContaining('early to free disk space')], []])
  },
)

test('backups give space back to the member, but never the newest one, and not in vain', async () => {
  const { fixture, capacity } = await onSmallDisk({ isShared: true })

  // Something else has filled the disk, so deleting backups would not help.
  capacity.backups = -100
  expect(await fixture.at(3 * hour)).toEqual(['0000', '0100', '0200'])
  expect(fixture.errors).toEqual([expect.stringContaining("must stay free for the member's data")])

  // Now the member lacks only the space that the three backups take, so deleting the older two is worthwhile.
  capacity.backups = 0
  expect(await fixture.at(3 * hour)).toEqual(['0200'])
})

test('a command has finished when it exits, even if a background process keeps its output open', async () => {
  const { signal } = new AbortController()
  // `$BACKUP_FILE` is a temporary folder here, so this loop runs in the background until the test ends.
  const background = '(while [ -d "$BACKUP_FILE" ]; do sleep 1; done) &'
  await runBackupCommand(background, newFolder(), hour, signal)
  await expect(runBackupCommand(`${background} echo no >&2; exit 3`, newFolder(), hour, signal)).rejects.toThrow(
    'code 3: no',
  )
})

test('without a quorum, or with corrupt data, a backup fails, deletes nothing and is retried', async () => {
  const fixture = new BackupFixture(await startedNode())
  await fixture.at(0)
  await fixture.at(hour)

  // The first attempt finds no quorum, and the retry a minute later finds the CORRUPT alarm.
  fixture.node.replica.failure = noLeader
  expect(await fixture.at(2 * hour)).toEqual(['0000', '0100'])

  fixture.node.replica.failure = undefined
  const alarm = fixture.node.etcd.member.store.alarms.raise({ alarm: alarmTypes.corrupt, member: 1n, quotaBytes: 0 })
  expect(await fixture.at(2 * hour + minute)).toEqual(['0000', '0100'])
  expect(fixture.errors).toEqual([
    'the backup failed, and is retried in 60 s: this member cannot reach a quorum (no leader)',
    'the backup failed, and is retried in 120 s: the CORRUPT alarm is active',
  ])
  expect(fixture.backups.failures).toBe(2)
  expect(fixture.backups.lastSuccess).toBe(start + hour)
  expect(fixture.times('pending')).toEqual([])

  // The next retry is two minutes after that.
  fixture.node.etcd.member.store.alarms.clear(alarm)
  expect(await fixture.at(2 * hour + 2 * minute)).toEqual(['0000', '0100'])
  expect(await fixture.at(2 * hour + 3 * minute)).toEqual(['0100', '0203'])
})

test('the command receives each file, and while it fails only the newest file waits', async () => {
  const remote = newFolder()
  const fixture = new BackupFixture(await startedNode(), `cp "$BACKUP_FILE" '${remote}'`)
  expect(await fixture.backups.files()).toEqual([])

  await fixture.at(0)
  await fixture.at(hour)
  const [name = '', ...others] = readdirSync(remote)
  expect(others).toHaveLength(1)
  expect(readFileSync(join(remote, name)).equals(readFileSync(join(fixture.directory, name)))).toBe(true)

  // From now on the command fails.
  fixture.restart('echo bucket not found >&2; exit 3')
  await fixture.at(2 * hour)
  expect(await fixture.at(3 * hour)).toEqual(['0000', '0100'])
  expect(fixture.times('pending')).toEqual(['0300'])
  // `files` lists the pending backup too, newest first.
  expect((await fixture.backups.files()).map(({ time, isPending }) => [time - start, isPending])).toEqual([
    [3 * hour, true],
    [hour, undefined],
    [0, undefined],
  ])
  expect(fixture.errors[0]).toContain('--backup-command exited with code 3: bucket not found')
  expect(fixture.backups.lastSuccess).toBe(start + hour)
})

test('a command is killed when it takes too long', async () => {
  const neverAborted = new AbortController().signal
  const timeoutMs = 1

  await expect(runBackupCommand('sleep 600; true', '', timeoutMs, neverAborted)).rejects.toThrow(
    'did not finish within 0.001 s',
  )
})

test('a command is killed when the member stops', async () => {
  const started = join(newFolder(), 'started')
  const fixture = new BackupFixture(await startedNode(), `touch '${started}'; sleep 600; true`)
  const done = fixture.at(0)
  await expect.poll(() => existsSync(started), longTimeout).toBe(true)
  await fixture.backups.stop()
  expect([await done, fixture.errors]).toEqual([[], []])
})

test('a large backup can be restored, and verification notices a changed byte', async () => {
  const node = await startedNode()
  for (const key of ['a', 'b', 'c']) await runHere(['put', key, 'v'.repeat(200_000), '--endpoints', node.url])
  const path = join(newFolder(), 'backup.db')
  const { signal } = new AbortController()

  const saved = await saveBackup(
    async () => new StoreDatabase(node.etcd.member.store),
    path,
    async () => {},
    signal,
  )
  // The backup has released the store, so compaction can free memory again.
  expect(node.etcd.member.store.log.pinned).toBe(false)
  await verifyBackup(path, saved, signal)

  const { machine } = await readSnapshot(path, { skipHashCheck: false, bumpRevision: 0, markCompacted: false })
  // An empty store has revision 1, and each of the three keys has added one.
  expect(machine.store.revision).toBe(4)
  expect(machine.store.tree.count).toBe(3)

  const damaged = readFileSync(path)
  damaged.writeUInt8(damaged.readUInt8(300_000) ^ 1, 300_000)
  writeFileSync(path, damaged)
  await expect(verifyBackup(path, saved, signal)).rejects.toThrow('differs from what was written')
})

test('wrong settings are refused with their flag', () => {
  for (const [options, message] of [
    [{ backupKeep: 3 }, 'need --backup-dir'],
    [{ backupDir: '~/backups' }, 'without ~'],
    [{ backupDir: 'data/backups', dataDir: 'data' }, 'is inside the data directory'],
    [{ backupDir: 'backups', backupInterval: '5' }, '--backup-interval: 5 is not a duration'],
    [{ backupDir: 'backups', backupInterval: '0s' }, 'at least 1s'],
    [{ backupDir: 'backups', backupCommand: ' ' }, '--backup-command is empty'],
  ] as const)
    expect(() => configFor('m1', options)).toThrow(message)

  const file = join(newFolder(), 'file')
  writeFileSync(file, '')
  expect(() => checkBackupDirectory(file)).toThrow(`--backup-dir ${file} cannot be written`)
})

test('a real member saves a backup by itself, and reports its time', async () => {
  const backupDir = join(newFolder(), 'new')
  const node = await new RealNode({ backupDir, backupInterval: '1s' }).start()
  onTestFinished(async () => node.stop())
  const lastSuccess = async (): Promise<number> =>
    readMetrics((await askHttp(node.port, 'GET', '/metrics')).text).value('synod_backup_last_success_timestamp_seconds')
  await expect.poll(lastSuccess, longTimeout).toBeGreaterThan(0)

  await node.halt()
  expect(readdirSync(backupDir)).toContainEqual(expect.stringMatching(/^m1-.*\.db$/))
})

test('a member with data starts although its backup directory cannot be created', async () => {
  const mount = newFolder()
  const node = await new RealNode({ backupDir: join(mount, 'backups') }).start()
  onTestFinished(async () => node.stop())
  await node.halt()
  rmSync(mount, { recursive: true })
  writeFileSync(mount, '')

  await node.restart()

  await expect.poll(() => node.complaints.join(), longTimeout).toContain('the backup failed')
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
  const ended: unknown[] = []
  void fixture.backups.files().then(() => ended.push('files'))
  await vi.advanceTimersByTimeAsync(minute)
  void fixture.backups.stop().then(() => ended.push('stop'))
  await vi.advanceTimersByTimeAsync(minute)

  expect(fixture.errors).toEqual([expect.stringContaining('does not respond')])
  expect(listing).not.toHaveBeenCalled()
  expect(ended).toEqual(['files', 'stop'])
})
