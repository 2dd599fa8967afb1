import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { restoreFromBackup } from '../../../src/replicate/index.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'

// A job that always writes to the same path must not replace the only backup of a history that is lost.
//
// `cluster.options(node, members, folder)` gives the options of a member whose data is in that folder.

const otherHistory = 'a backup of another cluster, or one from before a restore'

test('a cluster that has begun anew with the same options does not replace the backup of the lost one', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  const lost = await cluster.start(cluster.options('a', 'a', 'lost'))
  await lost.propose(5)
  await lost.backup(file)
  await lost.close()
  const saved = readFileSync(file)

  // The new cluster has even applied more commands.
  const fresh = await cluster.start(cluster.options('a', 'a', 'fresh'))
  await fresh.propose(1)
  await fresh.propose(1)

  await expect(fresh.backup(file)).rejects.toThrow(otherHistory)
  expect(readFileSync(file).equals(saved)).toBe(true)
})

// `holdUpgrade` keeps the first cluster at a lower level, as an import does. The restored one raises that level.
test.each([false, true])('a restored cluster replaces only its own backups (holdUpgrade: %s)', async (holdUpgrade) => {
  const cluster = await LocalCluster.create()
  const before = join(cluster.root, 'before')
  const after = join(cluster.root, 'after')
  const old = await cluster.start({ ...cluster.options('a', 'a', 'old'), holdUpgrade })
  await old.propose(5)
  await old.backup(before)
  await old.close()

  const options = cluster.options('a', 'a', 'restored')
  await restoreFromBackup(options, before)
  const restored = await cluster.start(options)
  await restored.backup(after)
  await restored.propose(1)

  await expect(restored.backup(after)).resolves.toBeUndefined()
  await expect(restored.backup(before)).rejects.toThrow(otherHistory)
})
