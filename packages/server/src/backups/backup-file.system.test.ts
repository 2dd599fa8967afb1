import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { newFolder } from '../../test/fixtures/backups/backup-fixture.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { readSnapshot } from '../snapshots/read-snapshot.ts'
import { StoreDatabase } from '../snapshots/store-database.ts'
import { saveBackup, verifyBackup } from './backup-file.ts'

// Goal: a backup file is a snapshot that can be restored, and damage to it is detected. `startedNode` gives a member's
// API and store without a disk or peers.

test('a large backup can be restored, and verification notices a changed byte', async () => {
  const node = await startedNode()
  for (const key of ['a', 'b', 'c'])
    await runCommandInProcess(['put', key, 'v'.repeat(200_000), '--endpoints', node.url])
  const path = join(newFolder(), 'backup.db')
  const { signal } = new AbortController()

  const openDatabase = async (): Promise<StoreDatabase> => new StoreDatabase(node.etcd.member.store)
  const skipSpaceCheck = async (): Promise<void> => {}

  const saved = await saveBackup(openDatabase, path, skipSpaceCheck, signal)
  // The backup has released the store, so compaction can free memory again.
  expect(node.etcd.member.store.log.pinned).toBe(false)
  await verifyBackup(path, saved, signal)

  const { machine } = await readSnapshot(path, { skipHashCheck: false, bumpRevision: 0 })
  // An empty store has revision 1, and each of the three keys has added one.
  expect(machine.store.revision).toBe(4)
  expect(machine.store.tree.count).toBe(3)

  const damaged = readFileSync(path)
  const nearTheMiddle = 300_000
  damaged.writeUInt8(damaged.readUInt8(nearTheMiddle) ^ 1, nearTheMiddle)
  writeFileSync(path, damaged)
  await expect(verifyBackup(path, saved, signal)).rejects.toThrow('differs from what was written')
})
