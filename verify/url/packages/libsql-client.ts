import assert from 'node:assert/strict'
import { createClient, type Transaction } from '@libsql/client'
import { column, type Scenario, type Site } from '../scenario.ts'
import type { Session } from '../sessions.ts'

// The system tests cover this client in detail. These checks are about the balancer.

export const scenario: Scenario = async (site, check) => {
  const { client, url, authToken } = site
  await client.executeMultiple('CREATE TABLE counter (value INTEGER); INSERT INTO counter VALUES (0)')

  await check('concurrent transactions commit without sticky sessions, and lose no update', async () => {
    async function increment(): Promise<void> {
      const tx = await client.transaction('write')
      const { rows } = await tx.execute('SELECT value FROM counter')
      await tx.execute({ sql: 'UPDATE counter SET value = ?', args: [Number(rows[0]?.[0]) + 1] })
      await tx.commit()
    }

    await Promise.all(Array.from({ length: 12 }, increment))

    assert.deepEqual(await column(site, 'SELECT value FROM counter'), [12])
  })

  await check('each member sees the latest write', async () => {
    for (let value = 0; value < 6; value++) {
      await client.execute('UPDATE counter SET value = ?', [value])

      assert.deepEqual(await column(site, 'SELECT value FROM counter'), [value])
    }
  })

  await check('a value of 4 MB passes in both directions', async () => {
    const text = 'x'.repeat(4_000_000)

    const { rows } = await client.execute('SELECT ?', [text])

    assert.ok(rows[0]?.[0] === text)
  })

  await check('a libsql: URL works, and a wrong token does not', async () => {
    const right = createClient({ url: url.replace('https:', 'libsql:'), authToken })
    const wrong = createClient({ url, authToken: 'wrong' })

    await right.execute('SELECT 1')
    await assert.rejects(wrong.execute('SELECT 1'), /401|token/i)
  })
}

export function openSession({ url, authToken }: Site): Session {
  const client = createClient({ url, authToken })
  let tx: Transaction | undefined

  return {
    async run(sql) {
      if (sql === 'BEGIN') {
        tx = await client.transaction('write')
      } else if (sql === 'COMMIT' || sql === 'ROLLBACK') {
        const ending = tx
        tx = undefined
        await (sql === 'COMMIT' ? ending?.commit() : ending?.rollback())
      } else {
        await (tx ?? client).execute(sql)
      }
    },

    [Symbol.asyncDispose]: async () => client.close(),
  }
}
