import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { newFolder } from '../../test/fixtures/backups/backup-fixture.ts'
import { configFor } from '../../test/fixtures/one-node.ts'
import { readMetrics } from '../../test/fixtures/read-metrics.ts'
import { RealNode } from '../../test/fixtures/real-node.ts'
import { checkBackupDirectory } from './backup-directory.ts'

// Goal: the backup flags are validated, and take effect in a real member. `RealNode` runs one in this process: `halt`
// stops it but keeps its data, and `complaints` has the warnings and errors that it has logged.

const longTimeout = { timeout: 60_000 }

test.each([
  { options: { backupKeep: 3 }, message: 'need --backup-dir' },
  { options: { backupDir: '~/backups' }, message: 'without ~' },
  { options: { backupDir: 'data/backups', dataDir: 'data' }, message: 'is inside the data directory' },
  { options: { backupDir: 'backups', backupInterval: '5' }, message: '--backup-interval: 5 is not a duration' },
  { options: { backupDir: 'backups', backupInterval: '0s' }, message: 'at least 1s' },
  { options: { backupDir: 'backups', backupCommand: ' ' }, message: '--backup-command is empty' },
])('wrong settings are refused: $message', ({ options, message }) => {
  expect(() => configFor('m1', options)).toThrow(message)
})

test('a file is refused as the backup directory', () => {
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
  // Put a file in place of the backup directory's parent.
  rmSync(mount, { recursive: true })
  writeFileSync(mount, '')

  await node.restart()

  await expect.poll(() => node.complaints.join(), longTimeout).toContain('the backup failed')
})
