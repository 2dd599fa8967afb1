import { DatabaseSync } from 'node:sqlite'
import { DrizzleQueryError } from 'drizzle-orm'
import { expect, test } from 'vitest'
import { rejectionOf, thrownOf } from './thrown.ts'

// Goal: the caller of a rejected command gets the error's code and data. Method: convert an error to the outcome that
// members store (`thrownOf`), and that to the caller's error (`rejectionOf`).

const withFields = (fields: object, cause?: unknown): Error => Object.assign(new Error('no', { cause }), fields)
const detailOf = (error: unknown): unknown => rejectionOf(thrownOf(error)).detail

function errorOf(db: DatabaseSync, sql: string): Error {
  try {
    db.exec(sql)
  } catch (error) {
    return error as Error
  }
  throw new Error(`the statement has succeeded: ${sql}`)
}

// A `row` has the columns (id, name, n, parent).
test.each([
  { row: '(1, 2, 1, NULL)', kind: 'PRIMARYKEY', constraint: 't.id' },
  { row: '(2, 1, 1, NULL)', kind: 'UNIQUE', constraint: 't.name' },
  { row: '(2, NULL, 1, NULL)', kind: 'NOTNULL', constraint: 't.name' },
  { row: '(2, 2, 0, NULL)', kind: 'CHECK', constraint: 'positive' },
  { row: '(2, 2, 1, 9)', kind: 'FOREIGNKEY', constraint: undefined },
  { row: "(2, 'x', 1, NULL)", kind: 'DATATYPE', constraint: undefined },
])('the row $row violates a $kind constraint, also inside an error of Drizzle', ({ row, kind, constraint }) => {
  using db = new DatabaseSync(':memory:')
  db.exec(`CREATE TABLE t (id INTEGER PRIMARY KEY, name INT NOT NULL UNIQUE, n INT CONSTRAINT positive CHECK (n > 0),
    parent INT REFERENCES t) STRICT; INSERT INTO t VALUES (1, 1, 1, NULL)`)

  const error = errorOf(db, `INSERT INTO t VALUES ${row}`)

  const expected = {
    code: 'thrown',
    errorCode: `SQLITE_CONSTRAINT_${kind}`,
    data: constraint === undefined ? undefined : { constraint },
  }
  expect(detailOf(error)).toEqual(expected)
  expect(detailOf(new DrizzleQueryError('', [], error))).toEqual(expected)
})

test.each([
  { sql: 'DELETE FROM rooms', kind: 'FOREIGNKEY' },
  { sql: 'DELETE FROM bookings', kind: 'TRIGGER' },
])('RESTRICT is distinguished from a trigger: $sql violates a $kind constraint', ({ sql, kind }) => {
  using db = new DatabaseSync(':memory:')
  db.exec(`CREATE TABLE rooms (id INTEGER PRIMARY KEY); CREATE TABLE bookings (room REFERENCES rooms ON DELETE RESTRICT);
    CREATE TRIGGER keep BEFORE DELETE ON bookings BEGIN SELECT RAISE(ABORT, 'no'); END;
    INSERT INTO rooms VALUES (1); INSERT INTO bookings VALUES (1)`)

  const error = errorOf(db, sql)

  expect(detailOf(error)).toEqual({ code: 'thrown', errorCode: `SQLITE_CONSTRAINT_${kind}` })
})

test('the code of the outermost error wins over that of its cause', () => {
  const cause = withFields({ code: 'inner', data: 1 })
  const error = withFields({ code: 404 }, cause)

  expect(detailOf(error)).toEqual({ code: 'thrown', errorCode: 404 })
})

test('the search for a code ends if the causes are circular', () => {
  const circular = new Error('no')
  circular.cause = circular

  expect(thrownOf(circular)).toStrictEqual({ type: 'thrown', name: 'Error', message: 'no' })
})

const omittedMessage = "no (the error's code or data is omitted, because it is too long or cannot be encoded)"

test.each([
  ['is too long', 'x'.repeat(20_000)],
  ['cannot be encoded', { at: /x/ }],
])('data that %s is omitted, and the message says so', (_, data) => {
  const rejection = rejectionOf(thrownOf(withFields({ code: 'full', data })))

  expect(rejection).toMatchObject({ message: omittedMessage, detail: { errorCode: 'full' } })
})

test('data whose getter throws is omitted, and the message says so', () => {
  const unreadable = Object.defineProperty(new Error('no'), 'data', { get: () => JSON.parse('') })

  expect(rejectionOf(thrownOf(unreadable)).message).toBe(omittedMessage)
})

test('the name and the message are text, whatever was thrown', () => {
  expect(thrownOf(withFields({ name: 1n, message: ['a'] }))).toEqual({ type: 'thrown', name: '1', message: 'a' })

  const unprintable = [withFields({ code: 7, message: { toString: 1 } }), { __proto__: null, code: 7 }]
  for (const error of unprintable)
    expect(thrownOf(error)).toMatchObject({ code: 7, message: 'the thrown value cannot be converted to a string' })
})
