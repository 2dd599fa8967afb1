import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Client } from 'synod/libsql'

const folder = join(import.meta.dirname, 'migrations')

/** Applies the files in `migrations` that the database lacks, in the order of their names. An ORM's migrator works too. */
export async function migrate(client: Pick<Client, 'execute' | 'executeMultiple'>): Promise<void> {
  const { rows } = await client.execute('PRAGMA user_version')
  let version = Number(rows[0]?.['user_version'])

  // If newer code has migrated further, nothing is pending, so the old code can still restart.
  const pending = readdirSync(folder).toSorted().slice(version)
  for (const file of pending) {
    const statements = readFileSync(join(folder, file), 'utf8')
    version++

    await client.executeMultiple(`BEGIN; ${statements}\n; PRAGMA user_version = ${version}; COMMIT`)
    console.log(`applied ${file}`)
  }
}
