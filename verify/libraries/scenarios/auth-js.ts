import assert from 'node:assert/strict'
import type { Adapter } from '@auth/core/adapters'
import { DrizzleAdapter } from '@auth/drizzle-adapter'
import { drizzle } from 'drizzle-orm/libsql'
import { column, type Scenario } from '../scenario.ts'

/** Auth.js has no migrator. These are the tables of its Drizzle adapter that the steps need. */
const schema = `
  CREATE TABLE IF NOT EXISTS user (
    id TEXT PRIMARY KEY, name TEXT, email TEXT UNIQUE, emailVerified INTEGER, image TEXT
  );
  CREATE TABLE IF NOT EXISTS session (
    sessionToken TEXT PRIMARY KEY, userId TEXT NOT NULL REFERENCES user ON DELETE CASCADE, expires INTEGER NOT NULL
  );
  CREATE TABLE IF NOT EXISTS verificationToken (
    identifier TEXT NOT NULL, token TEXT NOT NULL, expires INTEGER NOT NULL, PRIMARY KEY (identifier, token)
  );`

const expires = new Date('2040-01-01')

export const scenario: Scenario<Required<Adapter>> = {
  migrate: async (client) => client.executeMultiple(schema),

  open: ({ client }) => DrizzleAdapter(drizzle({ client })) as Required<Adapter>,

  steps: {
    async 'a script has created the schema'(_, { client }) {
      const tables = await column(client, "SELECT name FROM sqlite_schema WHERE type = 'table' ORDER BY name")

      assert.deepEqual(tables, ['session', 'user', 'verificationToken'])
    },

    // The adapter uses no transactions, so the leader dies between two calls.
    async 'a sign-in survives the death of the leader'(adapter, { killLeader }) {
      const user = await adapter.createUser({ id: 'ada', email: 'ada@example.com', emailVerified: new Date() })
      await killLeader()
      const session = await adapter.createSession({ sessionToken: 'secret', userId: user.id, expires })

      assert.deepEqual(await adapter.getSessionAndUser('secret'), { session, user })
    },

    async 'only one of several concurrent requests can use a token'(adapter, { concurrently }) {
      const link = { identifier: 'ada@example.com', token: 'once' }
      await adapter.createVerificationToken({ ...link, expires })

      let uses = 0
      await concurrently(async () => {
        if ((await adapter.useVerificationToken(link)) !== null) uses++
      })

      assert.equal(uses, 1)
    },
  },
}
