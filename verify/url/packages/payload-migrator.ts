import { getPayload, type Payload } from 'payload'
import { blogConfig } from './payload-config.ts'

// Creates a blog with one post, and then changes a field's default. Payload ends the process if a migration fails.

const client = { url: process.env['DATABASE_URL'] ?? '', authToken: process.env['DATABASE_TOKEN'] ?? '' }

/** Does what `payload migrate:create` and `payload migrate` do. */
async function migrate(migrationName: string, defaultTitle: string): Promise<Payload> {
  const config = blogConfig({ client, push: false, migrationDir: 'migrations' }, defaultTitle)
  const payload = await getPayload({ config, key: migrationName })

  await payload.db.createMigration({ payload, migrationName })
  await payload.db.migrate()
  return payload
}

const blog = await migrate('initial', 'Untitled')
await blog.create({ collection: 'posts', data: { tags: [{ name: 'engines' }] } })

await migrate('retitled', 'New post')
process.exit(0)
