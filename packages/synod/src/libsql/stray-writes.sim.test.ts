import { expect, test } from 'vitest'
import { insert, namesOn, rivalWrites, withClients } from '../../test/fixtures/libsql/simulated-clients.ts'
import type { LibsqlClient } from './client/client.ts'

// Goal: a write that a transaction makes through its client by mistake does not commit without that transaction. Method:
// a simulated cluster, in which the two wait for each other until the time limit.

const strayCalls: Readonly<Record<string, (client: LibsqlClient) => Promise<unknown>>> = {
  'a statement': async (client) => client.execute(insert('stray')),
  'a batch': async (client) => client.batch([insert('stray'), insert('stray')]),
  'a change of the schema': async (client) => client.execute('DROP TABLE items'),
  'a script': async (client) => client.executeMultiple(`${insert('stray')}; BEGIN; ${insert('stray')}; COMMIT`),
  'a transaction': async (client) => client.transaction(),
  'a BEGIN': async (client) => client.execute('BEGIN'),
}

test.for(Object.entries(strayCalls))('%s fails with the transaction for which it waits', async ([, call]) => {
  await withClients({}, async (cluster) => {
    const client = cluster.on('b')
    await rivalWrites(cluster)
    const transaction = await client.transaction()
    await transaction.execute(insert('own'))

    // After a script or a BEGIN, the client itself holds the second call back.
    const outcomes = await Promise.allSettled([call(client), client.execute(insert('behind'))])

    const refusal = { code: 'SQLITE_BUSY', message: expect.stringContaining('write through the transaction') }
    expect(outcomes).toMatchObject([{ reason: refusal }, { reason: refusal }])
    await client.execute(insert('later'))
    expect(await namesOn(client)).toEqual(['later'])
  })
})

test("another client's write goes on after the time limit", async () => {
  await withClients({}, async ({ on, remoteAt }) => {
    await on('a').transaction()

    await remoteAt('a').execute(insert('other'))

    expect(await namesOn(on('a'))).toEqual(['other'])
  })
})

test.for(['rollback', 'close'] as const)("a client's write goes on if the program calls `%s`", async (ending) => {
  await withClients({}, async ({ on }) => {
    const transaction = await on('a').transaction()
    const writing = on('a').execute(insert('unrelated'))

    await transaction[ending]()

    await writing
    expect(await namesOn(on('a'))).toEqual(['unrelated'])
  })
})
