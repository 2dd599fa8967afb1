import { expect, test } from 'vitest'
import { followedBy, open, perform, rulesOf } from '../../../test/fixtures/sqlite-store.ts'
import type { Database, SqlParameters } from '../index.ts'

// SQLite versions differ in the digits of a float that becomes text, and in whether a text ends at a NUL character.
// Each such behavior is a _dialect_. Goal: while the members have different dialects, SQL that depends on the
// difference is refused, and other SQL works.

/** A machine with two migrations. The fixture's creates the table `t (id, v)`, and this one follows it. */
const machine = followedBy('CREATE TABLE prices (name TEXT, price REAL)')

/** Runs a command as usual, which must succeed, and then again as if the members had different dialects. */
function amongDialects(command: (db: Database) => unknown): unknown {
  const clusterLevel = 1
  const rules = { ...rulesOf(clusterLevel) }
  const noDirectory = undefined // The database is in memory.
  const store = open(noDirectory, machine, { rules })
  const migrationsToRun = 2
  store.reset(migrationsToRun)
  perform(store, command)

  // The store has kept `rules`, so it sees this change.
  rules.command = { isStrict: true, isAmongDialects: true }
  return perform(store, command)
}

test.each<[string, SqlParameters]>([
  // A float becomes JSON or text. A number counts as a float from 1e15 on, and so does any result of `avg`.
  [`UPDATE t SET v = json_set(v, '$.total', (v ->> 'total') + 0.2)`, []],
  [`SELECT ?, 'total: ' || ?`, [1, 0.5]],
  ['SELECT CAST(:n AS TEXT)', [{ n: 1e15 }]],
  [`SELECT sum("Price") || ' EUR' FROM prices`, []],
  ['SELECT json_array(avg(id)) FROM t', []],
  // A text contains NUL.
  ['SELECT ?', ['a\0b']],
  [`SELECT 'a' || char(0)`, []],
])('%s with %j is refused', (sql, parameters) => {
  expect(() => amongDialects((db) => db.prepare(sql).all(...parameters))).toThrow('SQLite versions')
})

test.each<[string, SqlParameters]>([
  // The floats stay numbers, and only an integer becomes text.
  [`UPDATE prices SET price = price * ?, name = name || ? WHERE price > 0.5`, [1.1, 2]],
  // `printf` fixes the digits, the cast makes an integer, and the other floats are inside a string or a comment.
  [`SELECT printf('%.2f', price) || ' 0.5', json_array(CAST(price AS INTEGER)) FROM prices -- || 0.5`, []],
  // The float arrives as text.
  [`UPDATE t SET v = json_set(v, '$.total', json(?))`, ['0.30000000000000004']],
])('%s with %j is allowed', (sql, parameters) => {
  expect(amongDialects((db) => db.prepare(sql).all(...parameters))).toEqual([])
})

test('a refusal rejects the command even if apply catches it', () => {
  const careless = (db: Database): unknown => {
    try {
      return db.prepare('SELECT ?').get('\0')
    } catch {
      return 'ignored'
    }
  }

  expect(() => amongDialects(careless)).toThrow('NUL')
})
