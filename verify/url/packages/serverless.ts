import assert from 'node:assert/strict'
import { connect, type Transaction } from '@tursodatabase/serverless'
import { changeOfMind } from '../../libraries/scenarios/change-of-mind.ts'
import { column, type Scenario, type Site } from '../scenario.ts'
import type { Session } from '../sessions.ts'

export const scenario: Scenario = async (site, check) => {
  const db = connect({ url: site.url, authToken: site.authToken })
  const titles = async (): Promise<unknown[]> => column(site, 'SELECT title FROM books ORDER BY id')

  await check('a script runs', async () => {
    await db.exec(`CREATE TABLE books (id INTEGER PRIMARY KEY, title TEXT UNIQUE, cover BLOB);
      INSERT INTO books (id, title) VALUES (4, 'Emma')`)

    assert.deepEqual(await titles(), ['Emma'])
  })

  await check('a prepared statement has columns, changes and a row ID', async () => {
    const insert = await db.prepare('INSERT INTO books (title, cover) VALUES (?, ?)')
    const select = await db.prepare('SELECT title AS name, cover FROM books WHERE id = :id')

    const inserted = await insert.run(['Kim', Buffer.from([0, 255])])
    const found = await select.get({ id: 5 })

    assert.deepEqual([inserted.changes, inserted.lastInsertRowid], [1, 5])
    assert.deepEqual([found.name, [...found.cover]], ['Kim', [0, 255]])
    assert.equal(select.columns()[0].name, 'name')
  })

  await check('a cursor yields every row', async () => {
    const rows: unknown[] = []

    for await (const row of db.iterate('SELECT id FROM books ORDER BY id')) rows.push(row)

    assert.deepEqual(rows, [{ id: 4 }, { id: 5 }])
  })

  await check('a duplicate has its code, and undoes its batch', async () => {
    const statements = ["INSERT INTO books (title) VALUES ('Ulysses')", "INSERT INTO books (title) VALUES ('Kim')"]

    await assert.rejects(db.batch(statements, 'write'), { code: /^SQLITE_CONSTRAINT/, batchIndex: 1 })

    assert.deepEqual(await titles(), ['Emma', 'Kim'])
  })

  await check('a transaction commits, or is rolled back', async () => {
    const rename = db.transactionAsync(async (tx: Transaction, title: string) => {
      await tx.run('UPDATE books SET title = ? WHERE id = 4', title)
      if (title === 'undone') throw changeOfMind
    })

    await rename('Persuasion')
    await assert.rejects(rename('undone'), changeOfMind)

    assert.deepEqual(await titles(), ['Persuasion', 'Kim'])
  })

  await check('the connection knows whether a transaction is open', async () => {
    await db.exec('BEGIN')
    await db.run('DELETE FROM books')
    assert.equal(db.inTransaction, true)

    await db.exec('ROLLBACK')

    assert.equal(db.inTransaction, false)
    assert.deepEqual(await titles(), ['Persuasion', 'Kim'])
  })

  await db.close()
}

export function openSession({ url, authToken }: Site): Session {
  const db = connect({ url, authToken })
  return { run: async (sql) => db.run(sql), [Symbol.asyncDispose]: async () => db.close() }
}
