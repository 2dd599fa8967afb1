import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { BackupFixture, hour, midnight, newFolder } from '../../test/fixtures/backups/backup-fixture.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { runBackupCommand } from './backup-command.ts'

// Goal: `--backup-command` runs for each backup, and can neither hang the member nor cost a good backup.
//
// `BackupFixture` saves a backup every hour, and runs the given command for it. `checkAt(ms)` sets its clock, lets a
// due backup finish, and returns the time of each backup as HHMM. A backup stays in the subdirectory `pending` until
// the command has succeeded.

const longTimeout = { timeout: 60_000 }

test('a command has finished when it exits, even if a background process keeps its output open', async () => {
  const { signal } = new AbortController()
  // `$BACKUP_FILE` is a temporary folder here, so this loop runs in the background until the test ends.
  const background = '(while [ -d "$BACKUP_FILE" ]; do sleep 1; done) &'
  await runBackupCommand(background, newFolder(), hour, signal)
  await expect(runBackupCommand(`${background} echo no >&2; exit 3`, newFolder(), hour, signal)).rejects.toThrow(
    'code 3: no',
  )
})

test('the command receives each file, and while it fails only the newest file waits', async () => {
  const remote = newFolder()
  const fixture = new BackupFixture(await startedNode(), `cp "$BACKUP_FILE" '${remote}'`)
  expect(await fixture.backups.files()).toEqual([])

  await fixture.checkAt(0)
  await fixture.checkAt(hour)
  const [name = '', ...others] = readdirSync(remote)
  expect(others).toHaveLength(1)
  expect(readFileSync(join(remote, name)).equals(readFileSync(join(fixture.directory, name)))).toBe(true)

  // From now on the command fails.
  fixture.restart('echo bucket not found >&2; exit 3')
  await fixture.checkAt(2 * hour)
  expect(await fixture.checkAt(3 * hour)).toEqual(['0000', '0100'])
  expect(fixture.times('pending')).toEqual(['0300'])
  // `files` lists the pending backup too, newest first.
  const files = await fixture.backups.files()
  expect(files.map(({ time, isPending }) => ({ time, isPending }))).toEqual([
    { time: midnight + 3 * hour, isPending: true },
    { time: midnight + hour },
    { time: midnight },
  ])
  expect(fixture.errors[0]).toContain('--backup-command exited with code 3: bucket not found')
  expect(fixture.backups.lastSuccess).toBe(midnight + hour)
})

test('a command is killed when it takes too long', async () => {
  const neverAborted = new AbortController().signal
  const timeoutMs = 1

  // `; true` keeps the shell from replacing itself with `sleep`, so the command has a child process.
  await expect(runBackupCommand('sleep 600; true', '', timeoutMs, neverAborted)).rejects.toThrow(
    'did not finish within 0.001 s',
  )
})

test('a command is killed when the member stops', async () => {
  const started = join(newFolder(), 'started')
  const fixture = new BackupFixture(await startedNode(), `touch '${started}'; sleep 600; true`)
  const backupTimes = fixture.checkAt(0)
  await expect.poll(() => existsSync(started), longTimeout).toBe(true)

  await fixture.backups.stop()

  expect(await backupTimes).toEqual([])
  expect(fixture.errors).toEqual([])
})
