import { sqliteAdapter, type SQLiteAdapterArgs } from '@payloadcms/db-sqlite'
import { buildConfig, type SanitizedConfig } from 'payload'

// In development, Payload would otherwise connect to Next.js's server, and skip a schema that it has pushed elsewhere.
process.env['DISABLE_PAYLOAD_HMR'] = 'true'
process.env['PAYLOAD_FORCE_DRIZZLE_PUSH'] = 'true'

/** A blog with users, and posts that have tags and drafts. */
export async function blogConfig(database: SQLiteAdapterArgs, defaultTitle?: string): Promise<SanitizedConfig> {
  return buildConfig({
    db: sqliteAdapter(database),
    secret: 'only for this check',
    telemetry: false,
    typescript: { autoGenerate: false },
    logger: { options: { level: 'error' } },
    collections: [
      { slug: 'users', auth: true, fields: [] },
      {
        slug: 'posts',
        versions: { drafts: true },
        fields: [
          { name: 'title', type: 'text', unique: true, defaultValue: defaultTitle },
          { name: 'author', type: 'relationship', relationTo: 'users' },
          { name: 'tags', type: 'array', fields: [{ name: 'name', type: 'text' }] },
        ],
      },
    ],
  })
}
