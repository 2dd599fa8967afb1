import { DatabaseSync } from 'node:sqlite'
import { DrizzleQueryError } from 'drizzle-orm'
import { expect, test } from 'vitest'
import { rejectionOf, thrownOf } from './thrown.ts'

// Goal: the caller of a rejected command gets the error's code and data. Method: convert an error to the outcome that
// members store (`thrownOf`), and that to the caller's error (`rejectionOf`).

const withFields = (fields: object, cause?: unknown): Error => Object.assign(new Error('no', { cause }), fields)
const detailOf = (error: unknown): unknown => rejectionOf(thrownOf(error)).detail

// Each case has a row of (id, name, n, parent), the kind of constraint that it violates, and that constraint's name.
test.each([
  ['(1, 2, 1, NULL)', 'PRIMARYKEY', 't.id'],
  ['(2, 1, 1, NULL)', 'UNIQUE', 't.name'],
  ['(2, NULL, 1, NULL)', 'NOTNULL', 't.name'],
  ['(2, 2, 0, NULL)', 'CHECK', 'positive'],
  ['(2, 2, 1, 9)', 'FOREIGNKEY', undefined],
  ["(2, 'x', 1, NULL)", 'DATATYPE', undefined],
])('the row %s violates SQLITE_CONSTRAINT_%s, also inside an error of Drizzle', async (row, kind, constraint) => {
  using db = new DatabaseSync(':memory:')
  db.exec(`CREATE TABLE t (id INTEGER PRIMARY KEY, name INT NOT NULL UNIQUE, n INT CONSTRAINT positive CHECK (n > 0),
    parent INT REFERENCES t) STRICT; INSERT INTO t VALUES (1, 1, 1, NULL)`)

  const insert = async (): Promise<void> => db.exec(`INSERT INTO t VALUES ${row}`)
  const error = (await insert().catch((thrown: unknown) => thrown)) as Error

  const expected = {
    code: 'thrown',
    errorCode: `SQLITE_CONSTRAINT_${kind}`,
    data: constraint === undefined ? undefined : { constraint },
  }
  expect(detailOf(error)).toEqual(expected)
  expect(detailOf(new DrizzleQueryError('', [], error))).toEqual(expected)
})

test.each([
  ['DELETE FROM rooms', 'FOREIGNKEY'],
  ['DELETE FROM bookings', 'TRIGGER'],
])('RESTRICT is distinguished from a trigger: %s violates SQLITE_CONSTRAINT_%s', async (sql, kind) => {
  using db = new DatabaseSync(':memory:')
  db.exec(`CREATE TABLE rooms (id INTEGER PRIMARY KEY); CREATE TABLE bookings (room REFERENCES rooms ON DELETE RESTRICT);
    CREATE TRIGGER keep BEFORE DELETE ON bookings BEGIN SELECT RAISE(ABORT, 'no'); END;
    INSERT INTO rooms VALUES (1); INSERT INTO bookings VALUES (1)`)

  const run = async (): Promise<void> => db.exec(sql)
  expect(await run().catch(detailOf)).toEqual({ code: 'thrown', errorCode: `SQLITE_CONSTRAINT_${kind}` })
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
