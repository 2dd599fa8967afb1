import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { backupFromDirectory, collections, connect, restoreFromBackup, table, Unknown } from '../../../src/api/index.ts'
import { sqlite } from '../../../src/api/sqlite.ts'
import { crash } from '../../fixtures/replicate/crash.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { replicaOf } from '../../../src/replicate/replicated.ts'

// With `execution: 'leader'`, a command need not be deterministic, and its code may change. These tests cover backups
// and clients in that mode.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`.

/** A machine whose command `add` stores and returns a new ID from `idOf`, and whose query `all` lists the IDs. */
function inDatabase(idOf: () => string) {
  return sqlite({
    execution: 'leader',
    migrations: ['CREATE TABLE ids (id TEXT)'],
    commands: { add: (db) => db.prepare<{ id: string }>('INSERT INTO ids VALUES (?) RETURNING id').get(idOf())?.id },
    queries: { all: (db) => db.prepare<[string]>('SELECT id FROM ids', { returnArrays: true }).all().flat() },
  })
}

/** The same machine, built with `collections` instead of SQLite. */
function inTables(idOf: () => string) {
  return collections(
    { ids: table<number, string>() },
    {
      execution: 'leader',
      commands: {
        add({ ids }) {
          ids.set(ids.size, idOf())
          return ids.get(ids.size - 1)
        },
      },
      queries: { all: ({ ids }) => Array.from(ids, ([, id]) => id) },
    },
  )
}

test.each([
  ['a database', inDatabase],
  ['collections', inTables as unknown as typeof inDatabase],
])('%s can be restarted, restored and recovered with other code', async (_, machineWith) => {
  const cluster = await LocalCluster.create()
  const fileOf = (name: string): string => join(cluster.root, `${name}.backup`)
  const optionsIn = (folder: string, idOf: () => string = () => 'new') => ({
    ...cluster.options('a', 'a', folder),
    machine: machineWith(idOf),
    snapshotEntries: 8,
  })

  // The old code stores 13 random IDs, which no replay could reproduce. A backup is saved before the last one.
  const old = await cluster.start(optionsIn('old', randomUUID))
  const ids = []
  const savedCount = 12
  for (let count = 0; count < savedCount; count++) ids.push(await old.commands.add(undefined, { key: `${count}` }))
  await old.backup(fileOf('saved'))
  ids.push(await old.commands.add())
  await crash(old, optionsIn('old').data)

  // Make a second backup from the crashed member's directory, and restore each backup into a folder of its own.
  await backupFromDirectory(optionsIn('old'), fileOf('recovered'))
  for (const folder of ['saved', 'recovered']) await restoreFromBackup(optionsIn(folder), fileOf(folder))

  for (const folder of ['old', 'saved', 'recovered']) {
    const member = await cluster.start(optionsIn(folder))
    // A command with a `key` that was used before does not run again, but returns its first result.
    expect(await member.commands.add(undefined, { key: '11' })).toBe(ids[11])
    // The new code stores the ID "new".
    await member.commands.add()
    const oldIds = folder === 'saved' ? ids.slice(0, savedCount) : ids
    expect(await member.queries.all()).toEqual([...oldIds, 'new'])
    await member.close()
  }
})

test('a client is told that its call was abandoned, and does not send it again', async () => {
  const cluster = await LocalCluster.create()
  const machine = inTables(randomUUID)
  const member = await cluster.start({
    ...cluster.options('a', 'a'),
    machine,
    // There is no member d, so its address is free.
    clients: { listen: cluster.addressOf('d') },
  })
  const client = connect<typeof machine>([cluster.addressOf('d')])
  onTestFinished(async () => client.close())
  const id = await client.commands.add()
  // A member abandons a call that has lost two leaders, since the command may be what kills them. Fake that outcome.
  const { proposer } = replicaOf(member)
  const propose = vi
    .spyOn(proposer, 'propose')
    .mockRejectedValue(new Unknown('leaders were lost', { code: 'abandoned' }))

  await expect(client.commands.add()).rejects.toMatchObject({ name: 'Unknown', detail: { code: 'abandoned' } })

  expect(propose).toHaveBeenCalledOnce()
  expect(await client.queries.all()).toEqual([id])
})
