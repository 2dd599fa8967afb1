import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { backupFromDirectory, restoreFromBackup } from '../../../src/replicate/index.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'

// Given several directories or their backups, a recovery takes the newest. An earlier copy of a member's directory
// stands in for a survivor that has lagged.

/** Runs a member that adds a number, and stops it. Returns its options. */
async function stoppedAfter(cluster: LocalCluster, folder: string, add: number) {
  const options = cluster.options('a', 'a', folder)
  const member = await cluster.start(options)
  await member.propose(add)
  await member.close()
  return options
}

test('the newest of several directories is backed up, and the newest of their backups is restored', async () => {
  const cluster = await LocalCluster.create()
  const path = (name: string): string => join(cluster.root, name)
  const newest = await stoppedAfter(cluster, 'old', 1)
  const lagging = { ...newest, data: path('lagging') }
  cpSync(newest.data, lagging.data, { recursive: true })
  await stoppedAfter(cluster, 'old', 10)

  await backupFromDirectory(lagging, path('lagging.backup'))
  const saved = await backupFromDirectory({ ...lagging, otherSurvivors: [newest.data] }, path('newest.backup'))
  const fresh = cluster.options('a', 'a', 'fresh')
  const choice = await restoreFromBackup(fresh, [path('lagging.backup'), path('newest.backup')])

  expect(saved).toMatchObject({ commands: 2, choice: { chosen: newest.data } })
  expect(choice).toMatchObject({ chosen: path('newest.backup'), warnings: [] })
  const restored = await cluster.start(fresh)
  expect(await restored.read((total) => total)).toBe(11)
})

test('directories of two clusters are refused, even if those had the same options', async () => {
  const cluster = await LocalCluster.create()
  const one = await stoppedAfter(cluster, 'one', 1)
  const other = await stoppedAfter(cluster, 'other', 2)

  const saved = backupFromDirectory({ ...one, otherSurvivors: [other.data] }, join(cluster.root, 'backup'))

  await expect(saved).rejects.toThrow('name only the members of one cluster')
})
