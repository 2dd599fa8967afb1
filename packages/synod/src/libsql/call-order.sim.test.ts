import { expect, test } from 'vitest'
import { insert, namesOn, withClients } from '../../test/fixtures/libsql/simulated-clients.ts'

// Goal: a client's calls keep their order even if the program does not await them. Method: a simulated cluster. After
// its first transaction, a member has the write lock, so that its next commit may be applied before a read has a quorum.

test("a read does not see its client's next transaction", async () => {
  await withClients({}, async ({ on }) => {
    const counts: number[] = []

    for (const member of ['a', 'b', 'c']) {
      for (let round = 0; round < 10; round++) {
        const client = on(member)
        const readings = [namesOn(client), namesOn(client)] as const
        await Promise.all(['BEGIN', insert('next'), 'COMMIT'].map(async (sql) => client.execute(sql)))

        const [, names] = await Promise.all(readings)
        counts.push(names.length)
      }
    }

    expect(counts).toEqual([...counts.keys()])
  })
})
