import assert from 'node:assert/strict'
import { scenario as embedded } from '../../libraries/scenarios/drizzle.ts'
import type { Surroundings } from '../../libraries/scenario.ts'
import { column, type Scenario } from '../scenario.ts'

// Runs the application of `npm run libraries`, with `@libsql/client` in place of `synod/libsql`.

const concurrentRequests = 8

/** It expects `extendedCode`, which `@libsql/client` does not set over HTTP. */
const stepWithExtendedCode = 'a unique violation has its code, and undoes its batch'

export const scenario: Scenario = async (site, check) => {
  const surroundings: Surroundings = {
    client: site.client as unknown as Surroundings['client'],
    options: { data: site.folder },
    killLeader: async () => site.cluster.killLeaderButNotOwner(),

    async concurrently(request) {
      await Promise.all(Array.from({ length: concurrentRequests }, async (_, index) => request(index)))
      return concurrentRequests
    },
  }

  await embedded.migrate(surroundings.client, 'first')
  const db = await embedded.open(surroundings)

  for (const [title, step] of Object.entries(embedded.steps)) {
    if (title !== stepWithExtendedCode) await check(title, async () => step(db, surroundings))
  }

  await check(stepWithExtendedCode, async () => {
    const { accounts } = db._.fullSchema
    const batch = db.batch([
      db.insert(accounts).values({ name: 'Cy', balance: 0 }),
      db.insert(accounts).values({ name: 'Ada', balance: 0 }),
    ])

    await assert.rejects(batch, { code: /^SQLITE_CONSTRAINT/ })
    assert.deepEqual(await column(site, 'SELECT name FROM accounts'), ['Ada'])
  })
}
