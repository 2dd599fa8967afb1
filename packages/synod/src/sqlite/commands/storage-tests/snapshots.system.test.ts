import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { copy, folder, open, progress, run, save, sumOf, type Store } from '../../../../test/fixtures/sqlite-store.ts'
import type { SnapshotSource } from '../../../core/index.ts'

// Goal: a snapshot is an exact copy of the database at one moment, whatever is written while it is read.
//
// `open(directory)` opens one member's database, with the table `t (id, v, at)`. `run` applies SQL as a command, and
// `save(store, index)` commits as of that log index. `copy(snapshot, store, index, between?)` installs a snapshot, and
// calls `between` after each chunk. The store then reports `progress(index)` as saved.

test('a snapshot replaces another database, and takes the index of its installation', () => {
  const store = open(folder())
  const other = open(folder())
  run(store, 'INSERT INTO t (v) VALUES (1)')
  run(other, 'INSERT INTO t (v) VALUES (9)')
  // A query that was prepared before the installation must see the new data.
  const query = other.state.prepare('SELECT v FROM t')

  // Neither this index and record, nor the changes after the snapshot was taken, may reach the other store.
  store.files?.save(50, new Map([['effect:1', 'null']]))
  const source = store.snapshot()
  const sum = sumOf(store)
  run(store, 'UPDATE t SET v = 2')
  save(store, 51)

  copy(source, other, 1)

  expect(other.files?.saved()).toEqual(progress(1))
  expect(query.all()).toEqual([{ v: 1 }])
  expect(sumOf(other)).toBe(sum)
})

/** Installs a snapshot in a new database, and calls `rewrite` after every twelfth chunk. */
function installWhileRewriting(source: SnapshotSource, rewrite: () => void): Store {
  const other = open(folder())
  let chunks = 0
  copy(source, other, 1, () => {
    if (chunks % 12 === 0) rewrite()
    chunks++
  })
  return other
}

/** How often the database's write-ahead log has started over. Its header has that count at offset 12. */
function walRestartsIn(directory: string): number {
  return readFileSync(join(directory, 'state.sqlite-wal')).readUInt32BE(12)
}

// SQLite appends changed pages to a write-ahead log (WAL), and a checkpoint copies them into the database file.
test('overlapping snapshots are exact while commits and checkpoints rewrite every page', async () => {
  const directory = folder()
  const store = open(directory)
  // Insert 600 rows. Their column `at` serves as the payload.
  run(
    store,
    'WITH n (i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < 600) INSERT INTO t (v, at) SELECT i, 0 FROM n',
  )

  // Each round fills every row with 4,000 copies of another letter, about one page, followed by the round's number.
  let round = 0
  const rewrite = (): void => {
    round++
    const letterCode = 'A'.charCodeAt(0) + (round % 26)
    run(store, `UPDATE t SET at = printf('%.4000c', char(${letterCode})) || ${round}`)
    save(store, round)
  }

  // The number of rounds varies, so that each pair of snapshots finds the WAL and the checkpoints in another state.
  for (const roundsBefore of [1, 5, 13]) {
    for (let i = 0; i < roundsBefore; i++) {
      rewrite()
      await new Promise((resolve) => setTimeout(resolve, 10))
    }

    // Two snapshots of successive rounds are open at once, and more rounds run while each is copied.
    const sources = [0, 1].map(() => {
      rewrite()
      return { source: store.snapshot(), takenInRound: round }
    })

    for (const { source, takenInRound } of sources) {
      const other = installWhileRewriting(source, rewrite)

      // Every row of the copy ends with the number of the snapshot's round.
      const roundsInCopy = other.state.prepare('SELECT DISTINCT substr(at, 4001) AS at FROM t').all()
      expect(roundsInCopy).toEqual([{ at: `${takenInRound}` }])
      expect(other.state.prepare('SELECT * FROM pragma_integrity_check').get()).toEqual({ integrity_check: 'ok' })
    }
  }

  // The WAL must start over at some point, although a transaction is nearly always open. Like a member, the test
  // holds back its writes while the store is busy with a checkpoint.
  const before = walRestartsIn(directory)
  const restartsAfterRewrite = (): number => {
    if (store.files?.isBusy?.() !== true) rewrite()
    return walRestartsIn(directory)
  }
  await expect.poll(restartsAfterRewrite, { timeout: 60_000, interval: 1 }).toBeGreaterThan(before)
})
