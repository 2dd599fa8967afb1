import { expect, test } from 'vitest'
import { contentsOf, replay, speculate, type Recorded, type Work } from '../../../test/fixtures/sqlite-runs.ts'
import { copy, folder, save } from '../../../test/fixtures/sqlite-store.ts'
import { openStore, rankedQuery } from '../../../test/fixtures/sqlite/tricky-schema.ts'
import { choose, seeded, type RandomState } from '../../core/index.ts'
import type { Database, SqlValue } from '../database.ts'

// Tests the recording of `execution: 'leader'`. A run is in flight until the log commits it, and later speculations
// build on it. `save` commits the replayed commands to a member's file.
//
// Goal: members that replay a run get the rows that it saw on the leader, whatever the command does and whenever they
// save. Method: random commands on a leader with a real file and with runs in flight, and on a follower that saves at
// other times. `replay` itself compares the rows, and fails if they differ.

/**
 * Violates UNIQUE, which ends the whole transaction under `OR ROLLBACK`. A command must not say that, so this statement
 * hides it from Synod behind a byte order mark, which SQLite ignores.
 */
const rollingBack = 'INSERT OR \ufeffROLLBACK INTO t (v) VALUES (?), (1), (1)'

/**
 * Each has one parameter. The tables have keys, triggers and defaults that are hard to replay. `words` is a full-text
 * index, and `boxes` is an R*Tree. `rankedQuery` can make SQLite roll back the whole transaction.
 */
const statements = [
  'INSERT INTO t (v) VALUES (?) RETURNING id',
  'INSERT OR FAIL INTO t (v) VALUES (random() % 1000), (?), (random() % 3)',
  'INSERT OR IGNORE INTO t (v) VALUES (?), (random() % 3)',
  'REPLACE INTO t (v) VALUES (?) RETURNING id << 60',
  'INSERT INTO t (v) VALUES (?) ON CONFLICT DO UPDATE SET at = random()',
  'UPDATE OR FAIL t SET v = ? WHERE id % 2 = 0',
  'DELETE FROM t WHERE v IS ? OR random() % 3 = 0 RETURNING v',
  'INSERT INTO child (parent) VALUES (coalesce(last_insert_rowid(), ?)) RETURNING token',
  'INSERT INTO log VALUES (?), (changes()), (last_insert_rowid())',
  'WITH old AS (SELECT rowid FROM log ORDER BY random() LIMIT 6) DELETE FROM log WHERE rowid IN old OR v IS ?',
  `INSERT INTO log SELECT coalesce(rank, ?) FROM words ('row') ORDER BY rank, rowid LIMIT 1`,
  `DELETE FROM words WHERE words MATCH 'row' AND random() % 2 = 0 AND ? IS NOT NULL`,
  'INSERT INTO boxes VALUES (NULL, random() % 9, length(?))',
  'DELETE FROM boxes WHERE low < length(?)',
  'SELECT randomblob(3), count(*), ? FROM t',
  `SELECT count(*), ? FROM words ('row')`,
  `SELECT ? FROM (${rankedQuery})`,
  rollingBack,
]
const parameters = [0, -0, 1, 2, 0.5, Number.NaN, Infinity, 2n ** 62n, 'a', 'a\0b', '\udc00', Buffer.of(1), null, true]
const methods = ['run', 'get', 'all'] as const
/**
 * What a command can do next: draw a random number, nest a transaction, or run a statement that reads its integers as
 * bigints or as numbers. The last two are repeated to make them more likely.
 */
const actions = ['draw', 'nest', 'bigints', 'numbers', 'bigints', 'numbers', 'bigints', 'numbers'] as const

function pick<Item>(dice: RandomState, items: readonly Item[]): Item {
  return items[choose(dice, items.length)] as Item
}

/**
 * Runs a few statements and nested transactions, and catches most of their errors. The test's `dice` choose the steps.
 * `random` is the command's own generator, and a step may draw from it between two statements.
 */
function runRandomSteps(dice: RandomState, db: Database, random: () => number): void {
  for (let steps = 1 + choose(dice, 4); steps > 0; steps--) {
    const action = pick(dice, actions)

    try {
      if (action === 'draw') random()
      else if (action === 'nest') db.transaction(() => runRandomSteps(dice, db, random))
      else {
        const statement = db.prepare(pick(dice, statements), { readBigInts: action === 'bigints' })
        statement[pick(dice, methods)](pick(dice, parameters) as SqlValue)
      }
    } catch (error) {
      if (choose(dice, 4) === 0) throw error
    }
  }
}

test('random commands have the same effect on all members, with seed 1', () => {
  const dice = seeded(1)
  const directory = folder()
  const leader = openStore(directory)
  let follower = openStore(folder())
  let inFlight: Recorded[] = []
  const work: Work = (db, { random }) => runRandomSteps(dice, db, random)

  for (let round = 1; round <= 50; round++) {
    // Each command needs its own stamp, which determines its time and its random numbers.
    const firstStamp = 2 * round
    inFlight.push(...speculate(leader, inFlight, firstStamp, [work, work]))

    // Up to five of the oldest runs are committed.
    for (const committed of inFlight.splice(0, choose(dice, 6))) {
      replay(leader, committed)
      replay(follower, committed)
    }

    // The remaining runs are lost, as after a leader change.
    if (choose(dice, 5) === 0) inFlight = []

    if (choose(dice, 3) === 0) save(leader, round)
    if (choose(dice, 3) === 0) save(follower, round)
    // A member does this periodically between commands. It throws if the file is damaged.
    leader.files?.verify?.()

    if (round % 25 !== 0) continue

    // The follower is replaced with one that starts from the leader's snapshot.
    save(leader, round)
    follower = openStore(folder())
    copy(leader.snapshot(), follower, round)
  }

  leader.close()
  expect(contentsOf(openStore(directory))).toEqual(contentsOf(follower))
})
