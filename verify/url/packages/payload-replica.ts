import { once } from 'node:events'
import { createClient } from '@libsql/client'
import type { SQLiteAdapterArgs } from '@payloadcms/db-sqlite'
import { getPayload } from 'payload'
import { oneAtATime } from '../manual/one-at-a-time.ts'
import { blogConfig } from './payload-config.ts'

// One replica of an application in production. Once it has loaded its modules, it waits for an `Order` to start.

export interface Order {
  readonly leaseSeconds: number
  /** Kills the process at the start of the migration. */
  readonly crashes: boolean
}

type Migration = NonNullable<SQLiteAdapterArgs['prodMigrations']>[number]

const client = { url: process.env['DATABASE_URL'] ?? '', authToken: process.env['DATABASE_TOKEN'] ?? '' }

process.send?.('loaded')
const [order] = (await once(process, 'message')) as [Order]

/** Runs the statements that `payload migrate:create` would have written to a file. */
const up: Migration['up'] = async ({ db, payload }) => {
  if (order.crashes) process.kill(process.pid, 'SIGKILL')

  const { generateDrizzleJson, generateMigration } = payload.db.requireDrizzleKit()
  const before = await generateDrizzleJson({})
  const after = await generateDrizzleJson(payload.db.schema)

  for (const statement of await generateMigration(before, after)) await db.run(statement)
}

const config = blogConfig({ client, prodMigrations: [{ name: 'initial', up, down: async () => undefined }] })
const payload = await oneAtATime(createClient(client), order.leaseSeconds, async () => getPayload({ config }))

await payload.create({ collection: 'posts', data: { title: `From process ${process.pid}` } })
process.exit(0)
