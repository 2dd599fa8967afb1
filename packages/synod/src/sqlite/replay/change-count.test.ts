import { expect, test } from 'vitest'
import { Pair, runAll } from '../../../test/fixtures/sqlite/interactive.ts'

// Goal: `changes()` has the same value on all members. `Pair` fails if the maker and the follower differ.

function pairWithRows(...definitions: string[]): Pair {
  const pair = new Pair()
  pair.run('CREATE TABLE t (id INTEGER PRIMARY KEY, a)', 'CREATE TABLE log (count, last)', ...definitions)
  pair.run('INSERT INTO t (id) VALUES (1), (2), (3)')
  return pair
}

const writeTwoRows = 'INSERT INTO t (id) VALUES (8), (9)'
const logCounters = 'INSERT INTO log VALUES (changes(), last_insert_rowid()) RETURNING *'

test('an EXPLAIN leaves the counters as they are', () => {
  const pair = pairWithRows()

  expect(pair.run(writeTwoRows, 'EXPLAIN QUERY PLAN UPDATE t SET a = 1', logCounters)).toEqual([[2n, 9n]])
})

test('so does a statement that is refused while foreign keys are off', () => {
  const pair = pairWithRows('CREATE TABLE child (parent REFERENCES t ON UPDATE CASCADE)')

  pair.transact((change) => {
    change.suspendForeignKeys()
    runAll(change, [writeTwoRows])
    expect(change.execute('UPDATE t SET id = id + 10', []).type).toBe('failure')
    runAll(change, ['DELETE FROM t WHERE id > changes()'])
  })

  expect(pair.select('SELECT id FROM t')).toEqual([[1n], [2n]])
})

test.each([
  { place: 'itself', definitions: [], sql: logCounters },
  { place: 'a view', definitions: ['CREATE VIEW v AS SELECT changes(), 0'], sql: 'INSERT INTO log SELECT * FROM v' },
  {
    place: 'a trigger',
    definitions: [
      'CREATE TRIGGER logging AFTER UPDATE ON t BEGIN SELECT 1; INSERT INTO log VALUES (changes(), 0); END',
    ],
    sql: 'UPDATE t SET a = 1',
  },
])('while foreign keys are off, a write cannot read the previous count in $place', ({ definitions, sql }) => {
  const pair = pairWithRows(...definitions)

  expect(() => pair.runWithoutKeys(writeTwoRows, sql)).toThrow('a write cannot use changes()')
})

test('but a trigger can read the count of its own write', () => {
  const pair = pairWithRows(`CREATE TRIGGER counting AFTER UPDATE ON t BEGIN
    UPDATE log SET count = count + 1; INSERT INTO log SELECT 1, 0 WHERE changes() = 0; END`)

  pair.runWithoutKeys('UPDATE t SET a = 1')

  expect(pair.select('SELECT count FROM log')).toEqual([[3n]])
})
