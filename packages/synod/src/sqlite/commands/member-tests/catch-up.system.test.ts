import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  insert,
  numbersOf,
  prepareCluster,
  range,
  rowsOf,
  snapshotsIn,
} from '../../../../test/fixtures/sqlite/numbers-cluster.ts'

// Goal: members that the log cannot catch up get a copy of the database. Method: members in this process, on real files.
//
// `start(name, among)` starts a member of a cluster whose members are the letters of `among`. It takes a snapshot every
// five entries. `insert` proposes numbers, each of which becomes a row with a random column, and `numbersOf` reads them.

for (const engine of ['raft', 'multi-paxos'] as const) {
  test(`${engine}: a new member and a lagging one get a copy while commands go on`, async () => {
    const { root, addressOf, start } = await prepareCluster()
    const [a, , c] = await Promise.all([
      start('a', 'abc', { engine }),
      start('b', 'abc', { engine }),
      start('c', 'abc', { engine }),
    ])

    // Member c misses more entries than the others keep.
    await insert(a, range(0, 5))
    await c.read()
    await c.close()
    await insert(a, range(5, 25))

    // It returns, and member d joins, while commands go on.
    const writing = insert(a, range(25, 40))
    const repaired = await start('c', 'abc', { engine })
    await a.addMember('d', addressOf('d'))
    const d = await start('d', 'abcd', { engine, join: true })
    await writing
    await d.propose(40)

    expect(await numbersOf(d)).toEqual(range(0, 41))
    expect(await rowsOf(repaired)).toEqual(await rowsOf(d))

    // The copy is deleted once it is installed.
    const snapshotsAfterCommand = async (): Promise<string[]> => {
      await d.propose(0)
      return snapshotsIn(join(root, 'd'))
    }
    await expect.poll(snapshotsAfterCommand).toEqual([])
  })
}
