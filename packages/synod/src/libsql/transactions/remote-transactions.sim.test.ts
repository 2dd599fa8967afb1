import { expect, test } from 'vitest'
import { firstColumn, insert, namesOn, slowOne, withClients } from '../../../test/fixtures/libsql/simulated-clients.ts'

// Goal: a remote caller's transaction holds the write lock for as short a time as possible.
// Method: in a simulated cluster that member a leads, count the statements on threads.

const slowInsert = `INSERT INTO items (name) VALUES (${slowOne})`

test('short statements need no thread', async () => {
  await withClients({}, async ({ remoteAt, threadStatements }) => {
    const transaction = await remoteAt('b').transaction('write')
    await transaction.execute(insert('first'))
    const seen = await namesOn(transaction)
    await transaction.commit()

    expect([seen, await namesOn(remoteAt('c'))]).toEqual([['first'], ['first']])
    expect(threadStatements).toEqual([])
  })
})

test('a long transaction moves to a thread early, so a slow statement at its end repeats nothing', async () => {
  await withClients({}, async ({ remoteAt, threadStatements }) => {
    const transaction = await remoteAt('b').transaction('write')

    // Each of these texts is new, and so counts as much as some dozen short statements.
    const inserts = Array.from({ length: 40 }, (_, row) => insert(String(row).padEnd(1000)))
    for (const sql of inserts) await transaction.execute(sql)
    const beforeSlowStatement = [...threadStatements]
    await transaction.execute(slowInsert)

    expect(beforeSlowStatement).toEqual(inserts)
    expect(threadStatements).toEqual([...inserts, slowInsert])
    await transaction.commit()
    expect(firstColumn(await remoteAt('a').execute('SELECT count(*) FROM items'))).toEqual([41])
  })
})
