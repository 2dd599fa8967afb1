import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { expect, vi, test } from 'vitest'
import { sqlite } from '../../src/sqlite/index.ts'
import { LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Members compare a checksum of their virtual tables, such as full-text indexes. An earlier release does not update it,
// so it is unknown once such a release has written the database. All members must then reset it together.
//
// Goal: they do so even while commands keep arriving, and a member whose virtual table differs is found out again.
// Method: three members on real files. c loses its checksum, and restarts with code that appends a suffix to each text.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`.

test('a busy cluster compares virtual tables again after an earlier release has written a database', async () => {
  const cluster = await LocalCluster.create()
  const start = async (node: string, suffix: string) =>
    cluster.start({
      ...cluster.options(node, 'abc'),
      machine: sqlite({
        migrations: ['CREATE VIRTUAL TABLE t USING fts5 (v)'],
        apply: (db, text: string) => db.prepare('INSERT INTO t VALUES (?)').run(text + suffix),
      }),
    })

  const [a, cBeforeRestart] = await Promise.all([start('a', ''), start('c', ''), start('b', '')])
  await cBeforeRestart.propose('word')
  await cBeforeRestart.close()

  // This release marks its checksums as valid with a trailing space in this column. Remove that, as a write by an
  // earlier release would.
  const file = new DatabaseSync(join(cluster.options('c', 'abc').data, 'state.sqlite'))
  file.exec('UPDATE synod_state SET migrations = trim(migrations)')
  file.close()

  // Keep the cluster busy with commands, until c notices that its suffix has made it diverge.
  const c = await start('c', 's')
  let stopReason: unknown
  void c.closed.then((reason) => (stopReason = reason))

  const proposeAndExpectDivergence = async (): Promise<void> => {
    await a.propose('word')
    expect(stopReason).toMatchObject({ code: 'diverged' })
  }
  await vi.waitFor(proposeAndExpectDivergence, { timeout: 20_000, interval: 200 })
})
