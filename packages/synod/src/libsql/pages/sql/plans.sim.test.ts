import { getLoadablePath } from 'sqlite-vec'
import { describe, expect, test } from 'vitest'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'
import { rowsOf } from '../../../../test/fixtures/sqlite/interactive.ts'
import { contextOf, PageMember, PagePair } from '../../../../test/fixtures/libsql/page-members.ts'
import { present } from '../../../core/index.ts'
import type { SqlStatement } from '../../sql/contract.ts'

const schema = [
  'CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, email TEXT UNIQUE, city TEXT, score INTEGER)',
  'CREATE INDEX by_city ON users (city)',
  'CREATE TABLE notes (id INTEGER PRIMARY KEY, user INTEGER REFERENCES users ON DELETE CASCADE)',
  "CREATE TABLE stamps (id INTEGER PRIMARY KEY, at TEXT DEFAULT (datetime('now', 'localtime')))",
  'CREATE TABLE resets (id INTEGER PRIMARY KEY)',
  'CREATE TRIGGER reset AFTER INSERT ON resets BEGIN UPDATE users SET score = 0; END',
]

/** Returns a function that says where a write runs in a database with these definitions. */
function assessorOf(definitions: readonly string[], extensions: string[] = []): (sql: string) => string | undefined {
  const member = new PageMember(folder(), { extensions })
  member.apply(member.propose(definitions))
  return (sql) => member.storage.state.assess?.([{ sql, values: [] }], contextOf())
}

describe('the place where a write runs', () => {
  test('follows from its bytecode, with its triggers, defaults and foreign keys', () => {
    const assess = assessorOf(schema)
    const expected = {
      "INSERT INTO users (email) VALUES ('a')": 'portable',
      "UPDATE users SET score = 1 WHERE email = 'a'": 'portable',
      'INSERT INTO notes (user) VALUES (last_insert_rowid())': 'portable',
      'INSERT INTO notes (user) VALUES (changes())': 'short',
      'INSERT INTO stamps DEFAULT VALUES': 'short',
      "UPDATE users SET score = 1 WHERE city = 'Oslo'": 'portableSlow',
      'DELETE FROM users WHERE id = 1': 'portableSlow',
      'INSERT INTO resets DEFAULT VALUES': 'portableSlow',
      'WITH RECURSIVE r (n) AS (SELECT 1 UNION SELECT n + 1 FROM r) INSERT INTO notes (id) SELECT n FROM r':
        'portableSlow',
      VACUUM: 'slow',
    }

    const kinds = Object.fromEntries(Object.keys(expected).map((sql) => [sql, assess(sql)]))

    expect(kinds).toEqual(expected)
  })

  test('is its own member if it uses an extension, even through a default', () => {
    const definitions = [
      'CREATE TABLE plain (v)',
      'CREATE TABLE stamped (v DEFAULT (vec_version()))',
      'CREATE VIRTUAL TABLE pages USING vec0 (embedding float[1])',
    ]
    const assess = assessorOf(definitions, [getLoadablePath()])

    expect(assess("INSERT INTO plain VALUES (lower('A'))")).toBe('portable')
    expect(assess("INSERT INTO plain VALUES (vec_f32('[1]'))")).toBe('short')
    expect(assess('INSERT INTO stamped DEFAULT VALUES')).toBe('short')
    expect(assess("INSERT INTO pages (embedding) VALUES ('[1]')")).toBe('short')
  })

  test('depends on a literal that decides whether a partial index is used', () => {
    const assess = assessorOf([
      'CREATE TABLE jobs (name TEXT, state TEXT, tries INTEGER)',
      "CREATE UNIQUE INDEX open_jobs ON jobs (name) WHERE state = 'open'",
    ])

    const withIndex = assess("UPDATE jobs SET tries = 1 WHERE name = 'a' AND state = 'open'")
    const withoutIndex = assess("UPDATE jobs SET tries = 1 WHERE name = 'a' AND state = 'done'")

    expect([withIndex, withoutIndex]).toEqual(['portable', 'portableSlow'])
  })
})

describe('much text', () => {
  const insertOf = (rows: number): string => `INSERT INTO t (v) VALUES ${Array(rows).fill('(1)').join(', ')}`
  const batchOf = (texts: readonly string[]): SqlStatement[] => texts.map((sql) => ({ sql, values: [] }))

  test.each([
    ['one statement of many tokens', [insertOf(6000)], 'slow'],
    ['one very long literal', [`INSERT INTO t (v) VALUES ('${'a'.repeat(2 ** 20)}')`], 'slow'],
    ['different texts that are long together', [insertOf(2000), insertOf(2001), insertOf(2002)], 'slow'],
    ['one of those texts a few times', Array<string>(3).fill(insertOf(2000)), 'portable'],
    ['one of those texts very often', Array<string>(100).fill(insertOf(2000)), 'slow'],
  ])('decides where a write runs: %s', (_, texts, expected) => {
    const { state } = new PagePair().maker.storage

    expect(state.assess?.(batchOf(texts), contextOf())).toBe(expected)
  })

  test('gives a batch of queries a view, unless the client has temporary objects', () => {
    const { state } = new PagePair().maker.storage
    const queries = batchOf(Array.from({ length: 2000 }, (_, at) => `SELECT ${at} FROM scratch`))
    const withTable = contextOf()
    withTable.session.temporaryObjects = [{ type: 'table', name: 'scratch', table: undefined }]

    const view = state.viewIfSlow?.(queries, contextOf())
    view?.close()

    expect(view).toBeDefined()
    expect(state.viewIfSlow?.(queries, withTable)).toBeUndefined()
  })
})

test('a query waits for a thread if its view has an older schema, whose indexes may be missing', async () => {
  const { maker, write } = new PagePair()
  const view = present(maker.storage.state.beginRead?.(contextOf()), 'the storage has views')
  write('CREATE UNIQUE INDEX by_value ON t (v)')

  const outcome = view.query('SELECT v FROM t WHERE v = 1', [])

  expect(outcome).toBeInstanceOf(Promise)
  expect(rowsOf(await outcome)).toEqual([])
})
