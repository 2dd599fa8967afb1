// A user's program with tables of FTS4, geopoly and sqlite-vec. Release 0.5.0 runs it with `write`, and the current build
// with the other steps. The second argument has the options that add the extension, as JSON.
import assert from 'node:assert/strict'
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { pathToFileURL } from 'node:url'
import { createClient, restoreFromBackup, type Client, type Config } from 'synod/libsql'

const [step = '', optionsText = '{}'] = process.argv.slice(2)
const options = JSON.parse(optionsText) as Partial<Config>
const backup = 'saved.backup'
const archiveUrl = pathToFileURL('archive').href
const directories = ['closed', 'abandoned']

const schema = `
  CREATE VIRTUAL TABLE texts USING fts4 (body, tokenize=porter);
  CREATE VIRTUAL TABLE shapes USING geopoly (name);
  CREATE VIRTUAL TABLE vectors USING vec0 (embedding float[2]);
  CREATE TABLE notes (embedding BLOB CHECK (vec_length(embedding) = 2));
  CREATE INDEX by_length ON notes (vec_length(embedding))`

const queries = [
  'SELECT rowid, body FROM texts',
  "SELECT rowid, snippet(texts), hex(matchinfo(texts)) FROM texts WHERE texts MATCH '(word3 OR word5) AND searches'",
  'SELECT name, geopoly_json(_shape) FROM shapes ORDER BY rowid',
  'SELECT name FROM shapes WHERE geopoly_contains_point(_shape, 7.5, 0.25) ORDER BY rowid',
  'SELECT rowid, vec_to_json(embedding) FROM vectors',
  "SELECT rowid, distance FROM vectors WHERE embedding MATCH '[7.25, 0]' AND k = 3",
  'SELECT vec_to_json(embedding) FROM notes WHERE vec_length(embedding) = 2',
  'PRAGMA integrity_check',
]

async function insert(client: Client, id: number): Promise<void> {
  await client.executeMultiple(`BEGIN;
    INSERT INTO texts VALUES ('searching for word${id % 7} in text ${id}');
    INSERT INTO shapes (name, _shape) VALUES ('shape ${id}', '[[${id},0],[${id + 3},0],[${id},3],[${id},0]]');
    INSERT INTO vectors (rowid, embedding) VALUES (${id}, '[${id}, 0]');
    INSERT INTO notes VALUES (vec_f32('[${id}, 1]'));
    COMMIT`)
}

async function resultsOf(client: Client): Promise<unknown[][][]> {
  const results = await client.batch(queries, 'read')
  return results.map(({ rows }) => rows.map((row) => Array.from(row)))
}

async function createFilled(config: Config): Promise<Client> {
  const client = createClient({ ...options, ...config, snapshotEntries: 10 })
  await client.executeMultiple(schema)
  for (let id = 1; id <= 25; id++) await insert(client, id)
  return client
}

async function assertSameResults(config: Config): Promise<void> {
  const client = createClient({ ...options, ...config })
  assert.deepEqual(await resultsOf(client), JSON.parse(readFileSync('expected.json', 'utf8')))
  await client.close()
}

async function assertRefused(config: Config): Promise<void> {
  const client = createClient(config)
  await assert.rejects(client.member, /synod replicate build-sqlite/)
  await client.close()
}

const steps: Readonly<Record<string, () => Promise<void>>> = {
  async write() {
    mkdirSync('archive')
    const client = await createFilled({ data: 'closed', archive: { url: archiveUrl } })
    const results = await resultsOf(client)
    assert(results.every((rows) => rows.length > 0))
    writeFileSync('expected.json', JSON.stringify(results))

    const member = await client.member
    await member.backup(backup)
    await client.close()
    copyFileSync('closed/state.sqlite', 'plain.db')

    // This member is not closed, so the next start has to recover its database.
    await createFilled({ data: 'abandoned' })
    process.exit(0)
  },

  async refuse() {
    for (const data of directories) await assertRefused({ data })
    await assertRefused({ data: 'refused-import', url: 'file:plain.db' })
  },

  async directories() {
    for (const data of directories) await assertSameResults({ data })
  },

  async backup() {
    await restoreFromBackup({ ...options, data: 'from-backup' }, backup)
    await assertSameResults({ data: 'from-backup' })
  },

  async archive() {
    mkdirSync('other-archive')
    const archive = { url: pathToFileURL('other-archive').href, restore: { from: archiveUrl } }
    await assertSameResults({ data: 'from-archive', archive })
  },

  async import() {
    await assertSameResults({ data: 'imported', url: 'file:plain.db' })
  },

  async change() {
    const client = createClient({ ...options, data: 'abandoned' })
    await insert(client, 26)
    writeFileSync('expected.json', JSON.stringify(await resultsOf(client)))
    await client.close()
  },

  async changed() {
    await assertSameResults({ data: 'abandoned' })
  },
}

const run = steps[step]
assert(run !== undefined, `unknown step ${step}`)
await run()
