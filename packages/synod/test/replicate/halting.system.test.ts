import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { sqlite } from '../../src/sqlite/index.ts'
import { LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// A member halts if its code rejects a command that it has applied before. Goal: the database that it leaves behind is
// still correct once the original code is back. Method: one member on real files, which rebuilds its database from the
// log.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`.

const countRows = 'SELECT count(*) AS count FROM t'

/**
 * Rejects numbers above the limit. Each command blocks for `delay` ms, so that an entry is applied over several ticks.
 */
function machineWithLimit(limit: number, { delay = 0 } = {}) {
  return sqlite({
    migrations: ['CREATE TABLE t (n INTEGER)'],
    apply(db, number: number) {
      // A synchronous sleep.
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delay)
      if (number > limit) throw new RangeError('over the limit')
      db.prepare('INSERT INTO t VALUES (?)').run(number)
    },
  })
}

test('a member that halts in the middle of an entry does not save the commands that it has skipped', async () => {
  const cluster = await LocalCluster.create()
  const options = cluster.options('a', 'a')
  const first = await cluster.start({ ...options, machine: machineWithLimit(Infinity) })

  // The eight concurrent commands share one entry, and the ninth has its own.
  await Promise.all([1, 2, 3, 4, 5, 6, 7, 8].map(async (number) => first.propose(number)))
  await first.propose(0)
  await first.close()

  // Without its database, the member must replay them. The stricter code throws at the eighth, so the member halts with
  // only seven of the entry's eight rows. It must not save that database as if it had the whole entry.
  rmSync(join(options.data, 'state.sqlite'))

  // This function rejects with the reason for the halt, whether that comes during the start or after it.
  const runStricter = async (): Promise<never> => {
    const stricter = await cluster.start({ ...options, machine: machineWithLimit(7, { delay: 20 }) })
    throw new Error((await stricter.closed)?.message)
  }
  await expect(runStricter()).rejects.toThrow('command 8 was applied before this restart')

  // With the original code, the eighth command is applied after all, and no row is missing.
  const fixed = await cluster.start({ ...options, machine: machineWithLimit(Infinity) })
  expect(await fixed.read((db) => db.prepare(countRows).get())).toEqual({ count: 9 })
})
