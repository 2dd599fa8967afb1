import { expect, test } from 'vitest'
import { freePorts } from '../../../../../verify/free-ports.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import {
  apply,
  newPath,
  schema,
  singleMember,
  start,
  version1,
  version2,
} from '../../../test/fixtures/sqlite/two-versions.ts'
import { MachineCode } from '../../machine/index.ts'
import { restoreFromBackup } from '../../replicate/backup/offline.ts'
import { sqlite } from '../index.ts'

// Checks how existing data reaches newer code, by a backup or by a restart. A machine's version is the number of its
// migrations, and its commands are SQL statements. `version1` has one migration (`schema`), which creates the table t.
// `version2` adds the column `at` to it.

test('an old backup restores into newer code, unless a migration fails on its data', async () => {
  // Each command sets a timer. That timer is overdue after the restore, and must wait for the migration.
  const ticking = sqlite({
    migrations: [schema],
    apply(db, sql: string, { schedule, now }) {
      schedule('tick', now + 100, 'SELECT 1')
      return apply(db, sql)
    },
  })
  const options = await singleMember(ticking)
  const backup = newPath()
  const old = await start(options)
  await old.propose('INSERT INTO t (v) VALUES (1), (1)')
  await old.backup(backup)
  await old.close()

  // The duplicate rows make this migration fail.
  const failing = await singleMember(sqlite({ migrations: [schema, 'CREATE UNIQUE INDEX u ON t (v)'], apply }))
  await expect(restoreFromBackup(failing, backup)).rejects.toThrow('migration 2 failed: UNIQUE')

  // With another migration, three members are restored, and migrate once they run together.
  const port = await freePorts(3)
  const members = { a: `127.0.0.1:${port}`, b: `127.0.0.1:${port + 1}`, c: `127.0.0.1:${port + 2}` }
  const all = Object.keys(members).map((node) => ({
    node,
    members,
    data: folder(),
    machine: version2,
    timeout: 60_000,
  }))
  for (const memberOptions of all) {
    await restoreFromBackup(memberOptions, backup)
    // A member that runs alone has no quorum, so it is closed before it can migrate.
    const alone = await start(memberOptions)
    await alone.close()
  }

  const running = await Promise.all(all.map(start))
  for (const member of running)
    expect(await member.read((db) => db.prepare('SELECT count(at) AS n FROM t').get())).toEqual({ n: 2 })
})

test('newer code accepts a backup of an early build, which kept its clock, but older code does not', () => {
  // A backup begins with a _head_, which is Synod's bookkeeping, and a restore passes that to `checkUsable`. Build
  // d088bcb2 left the old cluster's `clock` in it. Only that field and `version` matter here.
  const empty = { sessions: [], lastEffect: 0, effects: [], digests: { next: 4, reports: [] } }
  const head = { ...empty, commands: 3, lastSession: 1, clock: 1e12, kind: 'sqlite', level: 0 }

  // The state may be older than the code, but not newer.
  expect(() => new MachineCode(version2).checkUsable({ ...head, version: 1 })).not.toThrow()
  expect(() => new MachineCode(version1).checkUsable({ ...head, version: 2 })).toThrow('cannot be downgraded')
})
