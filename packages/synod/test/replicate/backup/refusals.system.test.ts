import { chmodSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { present } from '../../../src/core/index.ts'
import { backupFromDirectory, restoreFromBackup } from '../../../src/replicate/index.ts'
import { crash } from '../../fixtures/replicate/crash.ts'
import { counter, LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { counterInDatabase } from '../../fixtures/replicate/stored-counters.ts'

// A restore or a recovery that cannot succeed says why, and damages nothing. A _recovery_, `backupFromDirectory`, makes a
// backup from the directory of a stopped member.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`. Its default machine, `counter`, adds each command to a total, and rejects negative ones.

test('a recovery fails if `apply` throws at a command whose outcome the member has not recorded', async () => {
  const cluster = await LocalCluster.create()
  const options = cluster.options('a', 'a')
  const file = join(cluster.root, 'backup')
  // In this file, a member records which commands it has applied, and which it has rejected.
  const outcomes = join(options.data, 'outcomes')

  const a = await cluster.start(options)
  await a.propose(1)
  const earlier = readFileSync(outcomes)
  await a.propose(2)
  await expect(a.propose(-1)).rejects.toThrow('only grows')
  await crash(a, options.data)

  // Put back the record of outcomes that knows only command 1, as after a power loss.
  writeFileSync(outcomes, earlier)

  // This code rejects the second command, which the member had applied.
  const stricter = { ...counter, apply: (total: number, add: number) => counter.apply(total, add > 1 ? -1 : add) }
  await expect(backupFromDirectory({ ...options, machine: stricter }, file)).rejects.toThrow(
    '`apply` has changed, and throws at command 2',
  )
  expect(readdirSync(cluster.root)).toEqual(['data'])

  // The original code recovers all three commands.
  expect(await backupFromDirectory(options, file)).toMatchObject({ commands: 3 })
})

/** Runs a member until it has taken a snapshot, writes a backup to `file`, and stops it. `old` holds its options. */
async function stoppedMemberWithBackup() {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  const old = { ...cluster.options('a', 'a', 'old'), snapshotEntries: 4 }
  const snapshotNames = (): string[] => readdirSync(old.data).filter((name) => /^snapshot-\d/.test(name))

  const a = await cluster.start(old)
  while (snapshotNames().length === 0) await a.propose(1)
  await a.backup(file)
  await a.close()

  return { cluster, old, file, snapshotFiles: snapshotNames().map((name) => join(old.data, name)) }
}

test('a wrong file or directory is refused', async () => {
  const { cluster, old, file, snapshotFiles } = await stoppedMemberWithBackup()
  const fresh = cluster.options('a', 'a')
  const snapshot = present(snapshotFiles[0], 'the member has taken a snapshot')
  const truncated = join(cluster.root, 'cut')
  writeFileSync(truncated, readFileSync(file).subarray(0, -1))

  await expect(restoreFromBackup(fresh, truncated)).rejects.toThrow(
    'is damaged, or is not a backup: the file is truncated',
  )
  await expect(restoreFromBackup(fresh, snapshot)).rejects.toThrow("a member's snapshot")
  await expect(restoreFromBackup(fresh, `${file}-missing`)).rejects.toThrow('cannot read the backup')
  await expect(backupFromDirectory(fresh, truncated)).rejects.toThrow('is not the directory of a member')

  // A read-only backup is fine. Only the directory is refused.
  chmodSync(file, 0o400)
  await expect(restoreFromBackup(old, file)).rejects.toThrow('a restore needs an empty directory')
})

test('a failed restore keeps a member from starting empty, and can be repeated', async () => {
  const { cluster, file } = await stoppedMemberWithBackup()
  const fresh = cluster.options('a', 'a')

  await expect(restoreFromBackup(fresh, `${file}-missing`)).rejects.toThrow('cannot read the backup')

  await expect(cluster.start(fresh)).rejects.toThrow('has failed or was interrupted')
  await restoreFromBackup(fresh, file)
  const restored = await cluster.start(fresh)
  expect(await restored.read((total) => total)).toBeGreaterThan(0)
})

test('options without a machine are refused with a pointer to synod/libsql', async () => {
  const { old, file } = await stoppedMemberWithBackup()
  const withoutMachine = { ...old, machine: undefined as never }

  await expect(backupFromDirectory(withoutMachine, file)).rejects.toThrow("use the functions of 'synod/libsql'")
  await expect(restoreFromBackup(withoutMachine, file)).rejects.toThrow("use the functions of 'synod/libsql'")
})

test('a recovery that cannot load the snapshot leaves the existing backup as it is', async () => {
  const { old, file, snapshotFiles } = await stoppedMemberWithBackup()
  const good = readFileSync(file)

  const cannotRestore = {
    ...counter,
    snapshot: () => [],
    restore(): number {
      throw new SyntaxError('a bug')
    },
  }
  await expect(backupFromDirectory({ ...old, machine: cannotRestore }, file)).rejects.toThrow(
    'the machine cannot load it',
  )

  for (const snapshot of snapshotFiles) writeFileSync(snapshot, 'damaged')
  await expect(backupFromDirectory(old, file)).rejects.toThrow(/snapshot at index \d+ is unusable/)

  expect(readFileSync(file)).toEqual(good)
})

test('a recovery names the damaged database, and not its temporary copy', async () => {
  const cluster = await LocalCluster.create()
  const options = { ...cluster.options('a', 'a'), machine: counterInDatabase }
  const member = await cluster.start(options)
  await member.close()
  writeFileSync(join(options.data, 'state.sqlite'), 'damaged'.repeat(1000))

  await expect(backupFromDirectory(options, join(cluster.root, 'backup'))).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringContaining(`state.sqlite in ${options.data}:`),
  })
})
