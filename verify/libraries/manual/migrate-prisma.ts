import { hash, randomUUID } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { SqlClient } from 'synod/libsql'

export async function migratePrisma(client: SqlClient, folder: string) {
  await client.execute(`CREATE TABLE IF NOT EXISTS _prisma_migrations (
    id TEXT PRIMARY KEY NOT NULL, checksum TEXT NOT NULL, finished_at DATETIME, migration_name TEXT NOT NULL,
    logs TEXT, rolled_back_at DATETIME, started_at DATETIME NOT NULL DEFAULT current_timestamp,
    applied_steps_count INTEGER UNSIGNED NOT NULL DEFAULT 0)`)
  const { rows } = await client.execute('SELECT * FROM _prisma_migrations WHERE rolled_back_at IS NULL')

  for (const file of globSync('*/migration.sql', { cwd: folder }).toSorted()) {
    const name = dirname(file)
    const recorded = rows.find((row) => row['migration_name'] === name)
    if (recorded?.['finished_at'] === null) throw new Error(`Prisma has left the migration ${name} unfinished`)
    if (recorded !== undefined) continue

    // A migration that rebuilds a table needs this pragma, which has no effect inside a transaction.
    const script = readFileSync(join(folder, file), 'utf8')
    if (/PRAGMA foreign_keys\s*=\s*OFF/i.test(script)) await client.execute('PRAGMA foreign_keys = OFF')

    const transaction = await client.transaction()
    try {
      await transaction.executeMultiple(script)
      await transaction.execute({
        sql: `INSERT INTO _prisma_migrations (id, checksum, migration_name, finished_at, applied_steps_count)
              VALUES (?, ?, ?, current_timestamp, 1)`,
        args: [randomUUID(), hash('sha256', script), name],
      })
      await transaction.commit()
    } finally {
      transaction.close()
      await client.execute('PRAGMA foreign_keys = ON')
    }
  }
}
