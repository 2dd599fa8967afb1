import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  insert,
  machine,
  prepareCluster,
  range,
  snapshotsIn,
  withFileOperations,
  type Cluster,
  type Member,
  type Options,
} from '../../../../test/fixtures/sqlite/numbers-cluster.ts'
import { backupFromDirectory } from '../../../replicate/backup/offline.ts'

// Goal: a member whose database fails or is damaged stops, and passes no damage on. Method: members in this process, on
// real files. `start(name, among)` starts a member of a cluster whose members are the letters of `among`. Its `machine`
// inserts each command, a number, into a table, and `withFileOperations` overrides that machine's access to its files.

test('a failed sync stops the member', async () => {
  const { start } = await prepareCluster()
  const failing = withFileOperations(() => ({ sync: (done) => done(new Error('EIO: fdatasync')) }))
  const member = await start('a', 'a', { machine: failing })

  await expect(insert(member, range(0, 1000))).rejects.toThrow('EIO: fdatasync')
  expect(await member.closed).toMatchObject({ code: 'disk' })
})

/** A row's value, which `damage` finds in the file and changes. */
const marker = 0x12345678

function damage(path: string): void {
  const bytes = readFileSync(path)
  const value = Buffer.alloc(4)
  value.writeInt32BE(marker)
  bytes.writeInt32BE(marker + 1, bytes.indexOf(value))
  writeFileSync(path, bytes)
}

/**
 * Returns a running single member whose database is damaged. A start verifies the database, so the damage is done only
 * after the member has started and served a read.
 */
async function startDamaged({ root, start }: Cluster, more: Partial<Options> = {}): Promise<Member> {
  // A first run puts the marker into the database file.
  const first = await start('a', 'a')
  await insert(first, [marker, ...range(0, 20)])
  await first.close()
  const member = await start('a', 'a', more)
  await member.read()
  damage(join(root, 'a', 'state.sqlite'))
  return member
}

test('a damaged member writes no backup, stops, and refuses to start again', async () => {
  const cluster = await prepareCluster()
  const { root } = cluster
  const member = await startDamaged(cluster)

  const file = join(root, 'backup')
  await expect(member.backup(file)).rejects.toThrow('do not match their checksum')
  expect(await member.closed).toMatchObject({ code: 'corrupt' })

  await expect(cluster.start('a', 'a')).rejects.toMatchObject({ code: 'corrupt' })
  await expect(backupFromDirectory({ data: join(root, 'a'), machine }, file)).rejects.toThrow('damaged')
  // Neither attempt has left a backup file beside the member's directory.
  expect(readdirSync(root)).toEqual(['a'])
})

test('a damaged member stops instead of giving a peer a copy', async () => {
  const cluster = await prepareCluster()
  // The background scan is turned off, so that the damage is first found when the copy is made.
  const withoutScan = withFileOperations(() => ({ verify: () => undefined }))
  const member = await startDamaged(cluster, { machine: withoutScan })

  // The new member b needs a snapshot, which is a copy of the damaged database.
  await member.addMember('b', cluster.addressOf('b'), { votes: false })
  await cluster.start('b', 'ab', { join: true })

  expect(await member.closed).toMatchObject({ code: 'corrupt' })
  expect(snapshotsIn(join(cluster.root, 'b'))).toEqual([])
})
