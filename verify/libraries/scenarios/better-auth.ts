import assert from 'node:assert/strict'
import { LibsqlDialect } from '@libsql/kysely-libsql'
import { betterAuth, type BetterAuthOptions } from 'better-auth'
import { getMigrations } from 'better-auth/db/migration'
import { organization } from 'better-auth/plugins'
import type { SqlClient } from 'synod/libsql'
import { column, type Scenario, type Surroundings } from '../scenario.ts'

const ada = { name: 'Ada', email: 'ada@example.com', password: 'correct horse' }

function optionsFor(client: SqlClient) {
  return {
    database: { dialect: new LibsqlDialect({ client }), type: 'sqlite', transaction: true },
    plugins: [organization()],
    emailAndPassword: { enabled: true },
    baseURL: 'http://127.0.0.1',
    secret: 'a secret that only this scenario uses',
    telemetry: { enabled: false },
  } satisfies BetterAuthOptions
}

function open({ client, killLeader }: Surroundings) {
  // A sign-up creates the user and then the account, in one transaction.
  async function beforeAccount(): Promise<void> {
    const [committedUsers] = await column(client, 'SELECT count(*) FROM user')
    if (committedUsers === 0) await killLeader()
  }

  return betterAuth({ ...optionsFor(client), databaseHooks: { account: { create: { before: beforeAccount } } } })
}

export const scenario: Scenario<ReturnType<typeof open>> = {
  async migrate(client) {
    const { runMigrations } = await getMigrations(optionsFor(client))
    await runMigrations()
  },

  open,

  steps: {
    async 'the migrator has run, and finds nothing more to do'(_, { client }) {
      const { toBeCreated, toBeAdded } = await getMigrations(optionsFor(client))

      assert.deepEqual([...toBeCreated, ...toBeAdded], [])
    },

    async 'a sign-up survives the death of the leader, and cannot be repeated'({ api }, { client }) {
      const { user } = await api.signUpEmail({ body: ada })

      await assert.rejects(api.signUpEmail({ body: ada }), /already exists/)
      assert.deepEqual(await column(client, 'SELECT userId FROM account'), [user.id])
    },

    async 'a session is created, used and ended'({ api }) {
      const signedIn = await api.signInEmail({ body: ada, returnHeaders: true })
      const [cookie = ''] = signedIn.headers.getSetCookie().map((header) => header.replace(/;.*/, ''))
      const headers = new Headers({ cookie })

      const session = await api.getSession({ headers })
      assert.equal(session?.user.email, ada.email)

      const created = await api.createOrganization({ headers, body: { name: 'Engines', slug: 'engines' } })
      assert.equal(created.members.length, 1)

      await api.signOut({ headers })
      assert.equal(await api.getSession({ headers }), null)
    },

    async 'concurrent sign-ups all succeed'({ api }, { client, concurrently }) {
      const count = await concurrently(async (index) =>
        api.signUpEmail({ body: { ...ada, email: `user${index}@example.com` } }),
      )

      assert.deepEqual(await column(client, 'SELECT count(*) FROM user JOIN account ON userId = user.id'), [count + 1])
    },
  },
}
