import { readdirSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { despiteSpawns, freePorts } from '../../../../../verify/free-ports.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { MachineCode } from '../../machine/index.ts'
import { restoreFromBackup } from '../../replicate/backup/offline.ts'
import { replicate, type Replicated, type ReplicateOptions } from '../../replicate/index.ts'
import { sqlite, type Database, type ReadonlyDatabase } from '../index.ts'
import { exportDatabase } from './export.ts'
import { backupFromDatabase } from './import.ts'

// Goal: data gets into and out of a cluster whole. `backupFromDatabase` turns a plain SQLite file into a backup, from
// which a cluster can be restored, and `exportDatabase` does the reverse. Method: real files, and members in this
// process. A machine's version is the number of its migrations, and its commands are SQL statements.

type Options = ReplicateOptions<ReadonlyDatabase, string, unknown, unknown>

const schema = 'CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE TABLE t (v TEXT, p REFERENCES p)'
const addColumn = 'ALTER TABLE t ADD COLUMN at; UPDATE t SET at = unixepoch()'
const apply = (db: Database, sql: string): unknown => db.prepare(sql).all()
const version1 = sqlite({ migrations: [schema], apply })
const version2 = sqlite({ migrations: [schema, addColumn], apply })
const newPath = (): string => join(folder(), 'file')

/** Creates a SQLite file with this script. The database stays open, so that its WAL is not copied into it. */
function createFile(sql: string): string {
  const file = newPath()
  const db = new DatabaseSync(file, { enableForeignKeyConstraints: false })
  onTestFinished(() => db.close())
  db.exec(`PRAGMA synchronous = OFF; ${sql}`)
  return file
}

async function singleMember(machine: Options['machine']): Promise<Options> {
  return { node: 'a', data: folder(), members: { a: `127.0.0.1:${await freePorts(1)}` }, machine }
}

async function start(options: Options): Promise<Replicated<ReadonlyDatabase, string, unknown>> {
  const member = await despiteSpawns(async () => replicate(options))
  onTestFinished(async () => member.close())
  return member
}

test('a cluster starts from a file of Drizzle in WAL mode, and runs the remaining migration at the real time', async () => {
  const database = createFile(`PRAGMA page_size = 65536; PRAGMA journal_mode = WAL; ${schema};
    CREATE TABLE __drizzle_migrations (hash); INSERT INTO __drizzle_migrations VALUES (''); INSERT INTO t (rowid, v) VALUES (7, 'tea')`)
  const backup = newPath()
  const options = await singleMember(version2)

  await expect(restoreFromBackup(options, database)).rejects.toThrow('backupFromDatabase')

  await backupFromDatabase({ database, machine: version2 }, backup)
  await restoreFromBackup(options, backup)

  const member = await start(options)
  expect(await member.propose('SELECT rowid, v, at > 0 AS dated FROM t')).toEqual([{ rowid: 7, v: 'tea', dated: 1 }])
})

test.each([
  ['CREATE TABLE p (id INTEGER PRIMARY KEY)', 'It lacks: table t, column t.v text'],
  [`${schema}; ${addColumn}`, 'The migrations lack: column t.at'],
  [`${schema}; INSERT INTO t VALUES (1, 1)`, 'a row of t refers to a missing row of p'],
  [`${schema}; INSERT INTO p VALUES (9223372036854775807)`, 'largest 64-bit integer'],
  [`${schema}; CREATE TABLE __drizzle_migrations AS VALUES (1), (2)`, 'lists 2 migrations, but the machine has 1'],
  [`${schema}; CREATE TABLE synod_state (v)`, 'belongs to a member'],
  [`PRAGMA encoding = 'UTF-16'; ${schema}`, 'not UTF-8'],
  [schema.replace('KEY', 'KEY ON CONFLICT ROLLBACK'), 'cannot be replicated: the conflict resolution'],
])('an unsuitable file is refused, and nothing is written (%#)', async (sql, reason) => {
  const target = folder()
  const database = createFile(sql)

  await expect(backupFromDatabase({ database, machine: version1 }, join(target, 'backup'))).rejects.toThrow(reason)

  expect(readdirSync(target)).toEqual([])
})

test('an export is a plain database with the same rows, indexes and sequences, and replaces no file', async () => {
  const script = `CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT); CREATE TABLE b (v CHECK (v > 0), twice AS (2 * v));
    CREATE VIRTUAL TABLE words USING fts5 (text); CREATE VIEW joined AS SELECT seq, b.rowid, twice FROM sqlite_sequence, b`
  const database = createFile(`PRAGMA page_size = 512; PRAGMA auto_vacuum = FULL; ${script}; INSERT INTO a VALUES (5);
    DELETE FROM a; INSERT INTO b (rowid, v) VALUES (9, 1); INSERT INTO words VALUES ('green tea')`)
  const backup = newPath()
  const plain = newPath()
  const machine = { migrations: [script] }

  // The target is the source file itself.
  await expect(backupFromDatabase({ database, machine }, database)).rejects.toThrow('would replace it')

  await backupFromDatabase({ database, machine }, backup)
  await exportDatabase(backup, plain)

  await expect(exportDatabase(backup, plain)).rejects.toThrow('exists')
  // Nothing of Synod is left: neither its tables, nor "Synd", the application ID in the file's header.
  expect(readFileSync(plain, 'latin1')).not.toMatch(/synod|Synd/)
  using db = new DatabaseSync(plain)
  expect(db.prepare(`SELECT * FROM joined, words ('tea')`).all()).toEqual([
    { seq: 5, rowid: 9, twice: 2, text: 'green tea' },
  ])
})

test('a backup has neither the space nor the text of deleted rows, nor recent results', async () => {
  const member = await start(await singleMember(version1))
  const backup = newPath()
  await member.propose(`INSERT INTO t (v) VALUES ('kept'), ('secret'), (zeroblob(1000000) || 'secret')`)
  await member.propose(`DELETE FROM t WHERE rowid > 1 RETURNING 'secret'`)

  await member.backup(backup)

  expect(readFileSync(backup, 'latin1').match(/kept|secret/g)).toEqual(['kept'])
  expect(statSync(backup).size).toBeLessThan(100_000)
})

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
    await (await start(memberOptions)).close()
  }
  for (const member of await Promise.all(all.map(start)))
    expect(await member.read((db) => db.prepare('SELECT count(at) AS n FROM t').get())).toEqual({ n: 2 })
})

test('newer code accepts a backup of build d088bcb2, which kept its clock, but older code does not', () => {
  // A backup's head describes its state. One from that early build of Synod still has the old cluster's `clock`.
  const empty = { sessions: [], lastEffect: 0, effects: [], digests: { next: 4, reports: [] } }
  const head = { ...empty, commands: 3, lastSession: 1, clock: 1e12, kind: 'sqlite', level: 0 }

  // The state may be older than the code, but not newer.
  expect(() => new MachineCode(version2).checkUsable({ ...head, version: 1 })).not.toThrow()
  expect(() => new MachineCode(version1).checkUsable({ ...head, version: 2 })).toThrow('cannot be downgraded')
})

test('a migration that the previous release refuses waits until the upgrade is finalized', async () => {
  // With `holdUpgrade`, members must stay able to return to the previous release of Synod until `finalizeUpgrade`.
  const options = { ...(await singleMember(version1)), holdUpgrade: true }
  const old = await start(options)
  await old.propose('SELECT 1')
  await old.close()

  // That release refuses this pragma in a migration.
  const machine = sqlite({ previous: version1, migrations: [schema, 'PRAGMA foreign_keys = OFF'], apply })
  const member = await start({ ...options, machine })

  // The member reports that it cannot switch to version 2, and further commands do not change that.
  for await (const event of member.events({ all: true })) if (event.type === 'switch-blocked') break
  for (let i = 0; i < 100; i++) await member.propose('SELECT 1')
  expect(member.version).toBe(1)

  await member.finalizeUpgrade()
  await expect.poll(() => member.version, { timeout: 60_000 }).toBe(2)
})
