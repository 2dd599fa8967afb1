import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { getLoadablePath } from 'sqlite-vec'
import { expect, test } from 'vitest'
import { clusterOf, column, open } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { exportDatabase } from './transfer/export.ts'
import { createClient, type Client } from './create-client.ts'
import { restoreFromBackup } from './offline.ts'

// Goal: extensions work on every connection, and nothing is lost where one is missing. Method: sqlite-vec on real members.

const extensions = [getLoadablePath()]

const schema = `
  CREATE VIRTUAL TABLE pages USING vec0 (embedding float[2]);
  INSERT INTO pages (rowid, embedding) VALUES (1, '[0, 0]'), (2, '[5, 5]');
  CREATE TABLE notes (embedding BLOB CHECK (vec_length(embedding) = 2));
  CREATE INDEX by_length ON notes (vec_length(embedding));
  INSERT INTO notes VALUES (vec_f32('[1, 2]'));
  CREATE TABLE plain (v)`

async function nearest(client: Client): Promise<unknown[]> {
  return column(client, "SELECT rowid FROM pages WHERE embedding MATCH '[4, 4]' AND k = 1")
}

test('a follower writes and searches vectors, although the leader lacks the extension', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const plain = open({ ...a, leaderPriority: 1 })
  const extended = open({ ...b, extensions })
  await extended.executeMultiple(schema)
  const leader = await plain.member
  await expect.poll(() => leader.leads, { timeout: 15_000 }).toBe(true)

  // The leader's writes make the follower forward its own, if it may.
  for (let i = 0; i < 5; i++) {
    await plain.execute('INSERT INTO plain VALUES (1)')
    await extended.execute("INSERT INTO plain VALUES (vec_to_json('[1]'))")
  }
  await extended.execute("INSERT INTO pages (rowid, embedding) VALUES (3, '[4, 4]')")

  expect(await nearest(extended)).toEqual([3])
  expect(await column(plain, 'SELECT count(*) FROM plain')).toEqual([10])
  await expect(nearest(plain)).rejects.toThrow(/no such module: vec0.*option `extensions`/)
})

test('a rolled back vector is not found', async () => {
  const client = open({ data: folder(), extensions })
  await client.executeMultiple(schema)

  const transaction = await client.transaction()
  await transaction.execute("INSERT INTO pages (rowid, embedding) VALUES (3, '[4, 4]')")
  await transaction.rollback()

  expect(await nearest(client)).toEqual([2])
})

test.each([
  { member: 'with', loaded: extensions },
  { member: 'without', loaded: [] },
])('a backup by a member $member the extension can be restored, exported and imported', async ({ loaded }) => {
  const data = folder()
  const backup = join(folder(), 'backup')
  const exported = join(folder(), 'app.db')
  const original = open({ data, extensions })
  await original.executeMultiple(schema)
  await original.close()

  await (await open({ data, extensions: loaded }).member).backup(backup)
  const restoredData = folder()
  await restoreFromBackup({ data: restoredData }, backup)
  await exportDatabase(backup, exported)

  for (const client of [
    open({ data: restoredData, extensions }),
    open({ data: folder(), url: `file:${exported}`, extensions }),
  ]) {
    expect(await nearest(client)).toEqual([2])
    expect(await column(client, 'SELECT vec_to_json(embedding) FROM notes')).toEqual(['[1.000000,2.000000]'])
    expect(await column(client, 'PRAGMA integrity_check')).toEqual(['ok'])
  }
})

test('an import that needs a missing extension names the option', async () => {
  const file = join(folder(), 'app.db')
  using db = new DatabaseSync(file, { allowExtension: true })
  db.loadExtension(getLoadablePath())
  db.exec(schema)

  const client = open({ data: folder(), url: `file:${file}` })

  await expect(client.member).rejects.toThrow(/`extensions`.*\n- table notes: no such function: vec_length/)
})

test('SQL can load no extension, and a file that cannot be loaded is refused at once', async () => {
  const client = open({ data: folder(), extensions })

  await expect(client.execute('SELECT load_extension(?)', extensions)).rejects.toThrow('use the option `extensions`')
  expect(() => createClient({ data: folder(), extensions: ['missing.so'] })).toThrow(
    'missing.so: the file does not exist',
  )
  expect(() => createClient({ data: folder(), extensions: [import.meta.filename] })).toThrow('it is not a library')
})

test.each([
  ["SELECT vector32('[1]')", 'sqlite-vec'],
  ['CREATE INDEX near ON t (libsql_vector_idx(v))', 'sqlite-vec'],
  ["SELECT * FROM vector_top_k('near', 1, 1)", 'sqlite-vec'],
  ["SELECT 'a' REGEXP 'a'", 'use LIKE or GLOB'],
  ['CREATE TABLE r (v) RANDOM ROWID', 'pass the IDs as arguments'],
  ['CREATE FUNCTION f LANGUAGE wasm AS 1', 'use JavaScript'],
])("libSQL's own SQL fails with an alternative: %s", async (sql, alternative) => {
  const client = open({ data: folder() })
  await client.execute('CREATE TABLE t (v)')

  await expect(client.execute(sql)).rejects.toThrow(new RegExp(`addition of libSQL that Synod lacks: .*${alternative}`))
})

test("a missing table of the user's is not taken for an addition of libSQL", async () => {
  const client = open({ data: folder() })

  await expect(client.execute('SELECT * FROM vector')).rejects.toThrow(/no such table: vector$/)
})
