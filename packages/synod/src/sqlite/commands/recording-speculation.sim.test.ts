import { statSync } from 'node:fs'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import { contentsOf, replay, speculate, type Work } from '../../../test/fixtures/sqlite-runs.ts'
import { folder, run, save, type Store } from '../../../test/fixtures/sqlite-store.ts'
import { openStore, rankedQuery } from '../../../test/fixtures/sqlite/tricky-schema.ts'
import { present } from '../../core/index.ts'
import { Connection } from './connection.ts'
import { ConnectionDraft } from './draft.ts'

// Tests the speculations of `execution: 'leader'`. `replay` fails unless a run gives the same rows as on the leader.
//
// Goal: a speculation copes with the loss of SQLite's transaction, and leaves none open. `run` applies SQL as an
// ordinary command, `save` commits to the file, and `contentsOf` returns all rows.

// A store keeps one transaction open from its first command until the next `save`. So a speculation may begin inside a
// transaction, and each row sets up one such starting point.
test.each<[string, (store: Store) => void]>([
  ['no transaction', () => undefined],
  ['a transaction with a command', (store) => run(store, `INSERT INTO t (v) VALUES ('unsaved')`)],
  ['a transaction with only a rejection', (store) => expect(() => run(store, 'SELECT x')).toThrow('no such column')],
])('a speculation survives the loss of the whole transaction, if it began in %s', (_, prepare) => {
  const directory = folder()
  const leader = openStore(directory)
  save(leader, 1)
  prepare(leader)
  const insert: Work = (db) => db.prepare('INSERT INTO t (v) VALUES (random())').run()
  // This query reads a corrupt full-text index. It fails, and SQLite then rolls back the whole transaction.
  const loseTransaction: Work = (db) => db.prepare(rankedQuery).all()
  const walBytes = (): number => statSync(join(directory, 'state.sqlite-wal')).size
  const walBytesBefore = walBytes()

  const firstStamp = 1 // A command's stamp determines its time and its random numbers.
  const runs = speculate(leader, /* inFlight */ [], firstStamp, [insert, loseTransaction, insert])
  const [, failedRun, lastRun] = runs

  expect(failedRun?.outcome).toContain('rebuild the index')
  // Nothing was committed to the file: its write-ahead log has not grown.
  expect(walBytes()).toBe(walBytesBefore)

  for (const recorded of runs) replay(leader, recorded)
  save(leader, 2)
  leader.close()
  // The file has the rows that the last command saw in the speculation.
  expect(contentsOf(openStore(directory))).toEqual(present(lastRun, 'it has run').seen)
})

test('a discarded draft leaves no transaction open that would delay the maintenance of the file', () => {
  using db = new DatabaseSync(':memory:')
  const connection = new Connection(db)

  const draft = new ConnectionDraft(connection, () => {})
  draft.enter(() => {
    // An empty command that succeeds.
    connection.begin()
    connection.keep()
  })

  draft.discard()

  expect(db.isTransaction).toBe(false)
})
