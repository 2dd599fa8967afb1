import { expect, test } from 'vitest'
import { openWith } from '../../../../test/fixtures/sqlite-runs.ts'
import { run } from '../../../../test/fixtures/sqlite-store.ts'
import { record, replicate } from '../../../../test/fixtures/sqlite/recorded-command.ts'

const schema = [
  'CREATE TABLE t (v)',
  'CREATE VIRTUAL TABLE search USING fts5(v, locale = 1)',
  'CREATE VIRTUAL TABLE old_search USING fts4(v)',
  "CREATE VIEW localized AS SELECT fts5_locale('de', 'Haus') AS v",
  "CREATE TRIGGER indexing AFTER INSERT ON t BEGIN INSERT INTO search VALUES (fts5_locale('de', new.v)); END",
  "CREATE TRIGGER undeleting AFTER DELETE ON t BEGIN INSERT INTO t VALUES (fts5_locale('de', old.v)); END",
]
const refused = [
  "INSERT INTO t VALUES (fts5_locale('de', 'Haus'))",
  "UPDATE t SET v = fts5_locale('de', v)",
  'INSERT INTO t SELECT v FROM localized',
  'INSERT INTO old_search SELECT v FROM localized',
  'DELETE FROM t',
]
const accepted = [
  "INSERT INTO search VALUES (fts5_locale('de', 'Haus'))",
  'INSERT INTO search SELECT v FROM localized',
  "INSERT INTO t VALUES ('Haus')",
  "SELECT v FROM search WHERE search MATCH fts5_locale('de', 'Haus')",
]
const reason = 'fts5_locale() differs between members'

test('the leader rejects a command that stores it elsewhere, even if the command catches the error', () => {
  const leader = openWith(schema.join(';'))

  for (const sql of refused) {
    const [recorded] = record(leader, (db) => expect(() => db.prepare(sql).run()).toThrow(reason))
    expect(recorded, sql).toMatchObject({ writes: undefined, outcome: expect.stringContaining(reason) })
  }

  const { outcome } = replicate(schema.join(';'), (db) => accepted.map((sql) => db.prepare(sql).all()).at(-1))
  expect(outcome).toHaveLength(3)
})

test('a command that is already in the log is not rejected', () => {
  const store = openWith(schema.join(';'))

  expect(() => run(store, 'INSERT INTO old_search SELECT v FROM localized')).not.toThrow()
})
