import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { loggableError, loggableMessageOf } from './loggable-errors.ts'

function sqliteError(message: string, cause?: Error): Error {
  return Object.assign(new Error(message, { cause }), { code: 'SQLITE_ERROR' })
}

test.for([
  [`near "'ann'": syntax error`, 'near ?: syntax error'],
  ['near "Brien": syntax error', 'near ?: syntax error'],
  [`unrecognized token: "'ann\nand "bob"`, 'unrecognized token: ?'],
  ["bad JSON path: 'ann'", 'bad JSON path: ?'],
  ['malformed MATCH expression: [ann AND]', 'malformed MATCH expression: ?'],
  ['table "users" already exists', 'table "users" already exists'],
  ['UNIQUE constraint failed: users.email', 'UNIQUE constraint failed: users.email'],
] as const)("SQLite's error %j becomes %j", ([message, loggable]) => {
  expect(loggableMessageOf(sqliteError(message))).toBe(loggable)
})

test('the context of an error stays', () => {
  const cause = sqliteError("bad JSON path: 'ann'")
  const error = new Error(`cannot import 'shop.sql': line 3: ${cause.message}`, { cause })

  expect(loggableMessageOf(error)).toBe("cannot import 'shop.sql': line 3: bad JSON path: ?")
})

test('the statement that an ORM has added is gone from the message, the stack and the fields', () => {
  const cause = sqliteError('no such table: t')
  const wrapped = Object.assign(new Error('Failed query: SELECT 4711', { cause }), { query: 'SELECT 4711' })
  const prefixed = sqliteError(`SELECT 4711 - ${cause.message}`, cause)

  for (const error of [wrapped, prefixed]) {
    const loggable = loggableError(error)

    expect(loggable).toMatchObject({ message: 'no such table: t', code: 'SQLITE_ERROR' })
    expect(inspect(loggable)).not.toContain('SELECT')
  }
})

test('any other error is unchanged, even if it is its own cause', () => {
  const error = new Error("cannot open 'file'")
  error.cause = error

  expect(loggableError(error)).toBe(error)
  expect(loggableMessageOf(error)).toBe("cannot open 'file'")
})
