import { describe, expect, test } from 'vitest'
import { Pair, runAll } from '../../../test/fixtures/sqlite/interactive.ts'

/** Parent 1 has a child. `clause` completes the child's foreign key. */
function family(clause: string): Pair {
  const pair = new Pair()
  pair.run(
    'CREATE TABLE parent (id INTEGER PRIMARY KEY, name)',
    `CREATE TABLE child (parent REFERENCES parent (id) ${clause})`,
    "INSERT INTO parent VALUES (1, 'a'), (2, 'b')",
    'INSERT INTO child VALUES (1)',
  )
  return pair
}

const rebuild = [
  'CREATE TABLE new_parent (id INTEGER PRIMARY KEY, name TEXT NOT NULL)',
  'INSERT INTO new_parent SELECT * FROM parent',
  'DROP TABLE parent',
  'ALTER TABLE new_parent RENAME TO parent',
]
const clauses = ['', 'ON DELETE CASCADE', 'ON DELETE SET NULL', 'ON DELETE RESTRICT', 'DEFERRABLE INITIALLY DEFERRED']
const violation = 'FOREIGN KEY constraint failed'

describe('with foreign keys off', () => {
  test.each([
    { condition: 'name LIKE ?', values: ['a%'] },
    { condition: 'id IN (SELECT id FROM parent ORDER BY id LIMIT :count)', values: { count: 1n } },
    { condition: "name = ?2 AND name <> '?'", values: [null, 'a'] },
    { condition: 'id = -?', values: [-1n] },
  ])('a DELETE runs no action if its plan could depend on a value: $condition', ({ condition, values }) => {
    const pair = family('ON DELETE CASCADE')
    pair.run("CREATE INDEX named ON parent (id) WHERE name = 'b'", 'CREATE INDEX odd ON parent (name) WHERE id = -1')

    const outcome = pair.transact((change) => {
      change.suspendForeignKeys()
      return change.execute(`DELETE FROM parent WHERE ${condition}`, values)
    })

    expect(outcome).toMatchObject({ changes: 1 })
    expect(pair.select('SELECT * FROM child')).toEqual([[1n]])
  })

  test.each(clauses)('a rebuild keeps the rows that refer to the table: %s', (clause) => {
    const pair = family(clause)

    pair.runWithoutKeys(...rebuild)
    for (const sql of rebuild) {
      pair.runWithoutKeys(sql)
      pair.save()
    }

    expect(pair.select('SELECT * FROM child')).toEqual([[1n]])
    expect(() => pair.run('INSERT INTO child VALUES (9)')).toThrow(violation)
  })

  test.each(clauses)('DELETE runs no action, and nothing is checked: %s', (clause) => {
    const pair = family(clause)

    pair.runWithoutKeys('DELETE FROM parent WHERE id IN (SELECT parent FROM child)', 'INSERT INTO child VALUES (9)')
    pair.save()

    expect(pair.select('SELECT id FROM parent')).toEqual([[2n]])
    expect(pair.select('SELECT * FROM child')).toEqual([[1n], [9n]])
    expect(pair.select('PRAGMA foreign_key_check')).toHaveLength(2)
  })

  test('DELETE fires triggers, but no action of a table that refers to itself', () => {
    const pair = new Pair()
    pair.run(
      'CREATE TABLE node (id INTEGER PRIMARY KEY, up REFERENCES node ON DELETE CASCADE)',
      'CREATE TABLE log (id)',
      'CREATE TRIGGER logging AFTER DELETE ON node BEGIN INSERT INTO log SELECT id FROM node WHERE up = old.id; END',
      'INSERT INTO node VALUES (1, NULL), (2, 1)',
    )

    pair.runWithoutKeys('DELETE FROM node WHERE id = 1')

    expect(pair.select('SELECT node.id, log.id FROM node, log')).toEqual([[2n, 2n]])
  })

  test('the same DELETE runs the action again once they are on', () => {
    const pair = family('ON DELETE CASCADE')
    const remove = 'DELETE FROM parent WHERE id = (SELECT max(id) FROM parent)'

    pair.runWithoutKeys(remove)
    pair.run(remove)

    expect(pair.select('SELECT * FROM child')).toEqual([])
  })

  test.each(['UPDATE parent SET id = 5', 'DELETE FROM parent RETURNING id', "REPLACE INTO parent VALUES (1, 'c')"])(
    'a statement whose action cannot be skipped is refused: %s',
    (sql) => {
      const pair = family('ON DELETE CASCADE ON UPDATE CASCADE')

      expect(() => pair.runWithoutKeys(sql)).toThrow('while foreign keys are off')
      expect(pair.runWithoutKeys("UPDATE parent SET name = 'c'", 'PRAGMA foreign_keys')).toEqual([[0n]])
    },
  )

  test('a column that refers to a table can be added with a default, and its other checks still run', () => {
    const pair = family('')
    const add = (name: string, rest: string): string => `ALTER TABLE child ADD ${name} REFERENCES parent (id) ${rest}`

    pair.runWithoutKeys(add('second', 'NOT NULL DEFAULT 2'))

    expect(pair.select('SELECT * FROM child')).toEqual([[1n, 2n]])
    expect(() => pair.runWithoutKeys(add('third', 'DEFAULT 2 CHECK (third > 2)'))).toThrow('CHECK constraint failed')
    expect(() => pair.runWithoutKeys(add('third', 'DEFAULT (abs(2))'))).toThrow('non-constant default')
    expect(() => pair.run(add('third', 'DEFAULT 2'))).toThrow('Cannot add a REFERENCES column')
  })

  test('a transaction that is given up leaves them on', () => {
    const pair = family('')

    expect(() => pair.runWithoutKeys('INSERT INTO child VALUES (9)', 'nonsense')).toThrow('syntax error')

    expect(pair.transact((change) => change.execute('INSERT INTO child VALUES (9)', []))).toMatchObject({ code: 787 })
  })
})

describe('with foreign keys on', () => {
  test('the pragma is ignored inside a transaction, so a rebuild is refused', () => {
    const pair = family('ON DELETE CASCADE')

    expect(() => pair.run('PRAGMA foreign_keys = OFF', ...rebuild)).toThrow('would delete or change rows of child')

    expect(pair.select('SELECT * FROM child')).toEqual([[1n]])
  })

  test('a violation that ROLLBACK TO brings back fails the transaction, although the pragma is off again', () => {
    const pair = family('')
    const violate = ['PRAGMA defer_foreign_keys = ON', 'INSERT INTO child VALUES (9)']

    expect(() => pair.run(...violate, 'SAVEPOINT a', 'PRAGMA defer_foreign_keys = OFF', 'ROLLBACK TO a')).toThrow(
      violation,
    )
  })

  describe.each([
    ['a deferred key', 'DEFERRABLE INITIALLY DEFERRED', []],
    ['PRAGMA defer_foreign_keys', '', ['PRAGMA defer_foreign_keys = ON']],
  ])('%s', (_, clause, pragmas) => {
    test('may be violated until the end of the transaction', () => {
      const pair = family(clause)

      pair.run(...pragmas, 'INSERT INTO child VALUES (9)', 'INSERT INTO parent (id) VALUES (9)')
      pair.run(...pragmas, 'SAVEPOINT a', 'INSERT INTO child VALUES (8)', 'ROLLBACK TO a')
      pair.save()

      expect(pair.select('SELECT * FROM child')).toEqual([[1n], [9n]])
      expect(pair.run('PRAGMA defer_foreign_keys')).toEqual([[0n]])
    })

    test('fails the transaction if it is still violated then', () => {
      const pair = family(clause)

      const transact = (): void =>
        pair.transact((change) => {
          expect(runAll(change, [...pragmas, 'INSERT INTO child VALUES (9) RETURNING parent'])).toEqual([[9n]])
        })

      expect(transact).toThrow(violation)
      expect(() => pair.run(...pragmas, 'DROP TABLE parent')).toThrow(violation)
      pair.save()
    })

    test('does not fail a transaction because of an earlier violation', () => {
      const pair = family(clause)
      pair.runWithoutKeys('INSERT INTO child VALUES (9)')

      pair.run(...pragmas, 'INSERT INTO child VALUES (2)')

      expect(pair.select('SELECT count(*) FROM child')).toEqual([[3n]])
    })
  })
})
