import { expect, test } from 'vitest'
import { followedBy, open, perform, rulesOf } from '../../test/fixtures/sqlite-store.ts'
import type { Database, SqlParameters } from './index.ts'

// Goal: while SQLite versions behave differently, the SQL that depends on that is refused, and other SQL works.
// They differ in the digits of a float that becomes text, and in whether a text ends at a NUL character.

const machine = followedBy('CREATE TABLE prices (name TEXT, price REAL)')

/** Runs a command as usual, which must succeed, and then again as if the members had different SQLite versions. */
function amongDialects(command: (db: Database) => unknown): unknown {
  // The storage keeps this object, so the rules can be changed below. It is in memory, with both of its migrations run.
  const rules = { ...rulesOf(1) }
  const store = open(undefined, machine, { rules })
  store.reset(2)
  perform(store, command)

  rules.command = { isStrict: true, isAmongDialects: true }
  return perform(store, command)
}

test.each<[string, SqlParameters]>([
  [`UPDATE t SET v = json_set(v, '$.total', (v ->> 'total') + 0.2)`, []],
  [`SELECT ?, 'total: ' || ?`, [1, 0.5]],
  ['SELECT CAST(:n AS TEXT)', [{ n: 1e15 }]],
  [`SELECT sum("Price") || ' EUR' FROM prices`, []],
  ['SELECT json_array(avg(id)) FROM t', []],
  ['SELECT ?', ['a\0b']],
  [`SELECT 'a' || char(0)`, []],
])('%s with %j is refused', (sql, parameters) => {
  expect(() => amongDialects((db) => db.prepare(sql).all(...parameters))).toThrow('SQLite versions')
})

test.each<[string, SqlParameters]>([
  [`UPDATE prices SET price = price * ?, name = name || ? WHERE price > 0.5`, [1.1, 2]],
  [`SELECT printf('%.2f', price) || ' 0.5', json_array(CAST(price AS INTEGER)) FROM prices -- || 0.5`, []],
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
