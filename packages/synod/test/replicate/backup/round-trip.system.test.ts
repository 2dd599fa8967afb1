import { generateKeyPairSync } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import type { Machine, StorageMachine } from '../../../src/machine/index.ts'
import { backupFromDirectory, restoreFromBackup } from '../../../src/replicate/index.ts'
import { crash } from '../../fixtures/replicate/crash.ts'
import { counter, LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { counterInDatabase, counterInTables } from '../../fixtures/replicate/stored-counters.ts'

// Goal: every kind of state comes back from a backup. A running member writes one with `backup`. A _recovery_,
// `backupFromDirectory`, makes the same file from the directory of a stopped member. A _restore_ creates a new member's
// directory from either. Method: members in this process, on real files.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`. Its default machine, `counter`, adds each command to a total, and rejects negative ones.

type Counter = Machine<number, number, number> | StorageMachine<unknown, number, unknown>

/** Returns the contents of a data directory's files, except for the journal and hidden files. */
function contentsOf(directory: string): Record<string, string> {
  const names = readdirSync(directory).filter((name) => !name.startsWith('.') && !name.startsWith('journal-'))
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name), 'base64')]))
}

const kinds: [string, Counter][] = [
  ['a plain state', counter],
  ['collections', counterInTables],
  ['a database', counterInDatabase],
]

test.each(kinds)('%s can be restored from a backup, and recovered from a directory', async (_, machine) => {
  const cluster = await LocalCluster.create()
  const saved = join(cluster.root, 'saved')
  const recovered = join(cluster.root, 'recovered')
  const optionsIn = (folder: string) => ({ ...cluster.options('a', 'a', folder), machine, snapshotEntries: 8 })
  const start = async (folder: string) => cluster.start<unknown, number, unknown, unknown>(optionsIn(folder))

  // A member's commands carry its session, which counts its starts. Start the old member twice, so that the backup
  // knows a later session of a than the restored a begins with. The new commands must not be taken for outdated ones.
  const firstStart = await start('old')
  await firstStart.close()
  const old = await start('old')

  // The backup has a total of 12. The directory also has a rejected command and 100 more, so 14 commands in all.
  for (let i = 0; i < 12; i++) await old.propose(1)
  await old.backup(saved)
  await expect(old.propose(-1)).rejects.toThrow('only grows')
  await old.propose(100)

  // A directory can be read only once its member has stopped.
  await expect(backupFromDirectory(optionsIn('old'), recovered)).rejects.toMatchObject({ name: 'StartFailed' })
  await crash(old, optionsIn('old').data)

  const before = contentsOf(optionsIn('old').data)
  expect(await backupFromDirectory(optionsIn('old'), recovered)).toMatchObject({ commands: 14, damage: [] })
  expect(contentsOf(optionsIn('old').data)).toEqual(before)

  // Each file is restored, and the new member survives a restart.
  for (const { file, total } of [
    { file: saved, total: 12 },
    { file: recovered, total: 112 },
  ]) {
    await restoreFromBackup(optionsIn(`from-${total}`), file)
    for (const added of [1, 2]) {
      const restored = await start(`from-${total}`)
      expect(await restored.propose(1)).toBe(total + added)
      await restored.close()
    }
  }

  // No temporary file is left behind.
  expect(readdirSync(cluster.root).filter((name) => name.includes('partial'))).toEqual([])
})

test('a cluster is recovered from one PBFT member, and restored with the same engine and another one', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  const pairs = ['a', 'b', 'c', 'd'].map((name) => {
    const { privateKey, publicKey } = generateKeyPairSync('ed25519', {
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    })
    return { name, key: privateKey, publicKey }
  })
  const publicKeys = Object.fromEntries(pairs.map(({ name, publicKey }) => [name, publicKey]))

  /** Runs a PBFT cluster in which each member adds 1. Then stops it, and recovers `file` from member d's directory. */
  const addFourAndRecover = async (folder: string, { restoredTotal }: { restoredTotal?: number } = {}) => {
    const startOne = async ({ name, key }: (typeof pairs)[number]) => {
      const byzantine = { machine: counterInTables, engine: 'pbft', signing: { key, publicKeys } } as const
      const options = { ...cluster.options(name, 'abcd', folder), ...byzantine }
      if (restoredTotal !== undefined) await restoreFromBackup(options, file)
      return cluster.start(options)
    }
    const members = await Promise.all(pairs.map(startOne))

    let total = restoredTotal ?? 0
    for (const member of members) {
      total++
      expect(await member.propose(1)).toBe(total)
    }

    await Promise.all(members.map(async (member) => member.close()))
    await backupFromDirectory({ data: join(cluster.root, folder, 'd'), machine: counterInTables }, file)
  }

  // The first cluster starts empty, and the second is restored from the first one's backup.
  await addFourAndRecover('old')
  await addFourAndRecover('new', { restoredTotal: 4 })

  const options = { ...cluster.options('a', 'a'), machine: counterInTables, engine: 'multi-paxos' } as const
  await restoreFromBackup(options, file)
  const restored = await cluster.start(options)
  // Each of the two PBFT clusters has added 4.
  expect(await restored.propose(1)).toBe(9)
})
