import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Client } from '@libsql/client'

export async function oneAtATime<T>(db: Client, seconds: number, open: () => Promise<T>): Promise<T> {
  const holder = randomUUID()
  const take = `INSERT INTO startup_lease VALUES (1, ?, unixepoch() + ?)
    ON CONFLICT DO UPDATE SET holder = excluded.holder, expires = excluded.expires
    WHERE expires < unixepoch() RETURNING id`

  await db.execute('CREATE TABLE IF NOT EXISTS startup_lease (id INTEGER PRIMARY KEY, holder TEXT, expires INTEGER)')
  while ((await db.execute(take, [holder, seconds])).rows.length === 0) await sleep(500)

  try {
    return await open()
  } finally {
    await db.execute('DELETE FROM startup_lease WHERE holder = ?', [holder])
  }
}
