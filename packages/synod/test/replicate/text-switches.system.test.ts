import { expect, test } from 'vitest'
import { backupFromDirectory, restoreFromBackup } from '../../src/replicate/backup/offline.ts'
import { newPath, singleMember, start, version1 } from '../fixtures/sqlite/two-versions.ts'

// Options often come from environment variables, whose values are text.

test("with `join: 'false'`, a member starts a cluster", async () => {
  const member = await start({ ...(await singleMember(version1)), join: 'false' as never })

  expect(await member.propose('SELECT 1 AS one')).toEqual([{ one: 1 }])
})

test('the functions for backups read text as what it says', async () => {
  const options = await singleMember(version1)

  await expect(restoreFromBackup({ ...options, join: 'true' as never }, newPath())).rejects.toThrow('a joining member')
  await expect(backupFromDirectory({ ...options, skipDamaged: 'maybe' as never }, newPath())).rejects.toThrow(
    'skipDamaged must be true or false',
  )
})
