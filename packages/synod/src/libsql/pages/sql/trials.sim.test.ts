import { DatabaseSync } from 'node:sqlite'
import { setImmediate as nextTick } from 'node:timers/promises'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { rowsOf } from '../../../../test/fixtures/sqlite/interactive.ts'
import { contextOf, PageMember } from '../../../../test/fixtures/libsql/page-members.ts'
import { present } from '../../../core/index.ts'
import { isPending } from '../../../platform/eventual.ts'
import type { SqlArguments } from '../../sql/contract.ts'
import { fixedLimit, ResultRefused } from '../../sql/result-size.ts'
import { SqlSession } from '../../sql/session.ts'
import { Trials } from './trials.ts'

// Goal: a query runs on the member's thread only while it is sure to be short, and has the same result either way.
// Method: a view returns a promise only for a query on a thread. The clock stands still unless a test moves it.

const numbers = 'WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers LIMIT 3000)'
const schema = [
  'CREATE TABLE users (id INTEGER PRIMARY KEY, name TEXT)',
  'CREATE TABLE posts (id INTEGER PRIMARY KEY, user INTEGER, day INTEGER, body TEXT, size AS (length(body)))',
  'CREATE INDEX by_user ON posts (user, day)',
  'CREATE VIEW own_posts AS SELECT id, user, day FROM posts',
  'CREATE VIEW empty_posts AS SELECT id, user FROM posts WHERE body IS NULL',
  'CREATE VIRTUAL TABLE search USING fts5 (body)',
  "INSERT INTO users VALUES (1, 'a'), (2, 'b')",
  `${numbers} INSERT INTO posts SELECT n, n / 3, n % 3, 'text' FROM numbers`,
]

/** Makes each reading of the clock this much later than the one before. */
function useClock(stepMs: number): void {
  let now = performance.now()
  const spy = vi.spyOn(performance, 'now').mockImplementation(() => (now += stepMs))
  onTestFinished(() => spy.mockRestore())
}

function memberWith(...statements: string[]): PageMember {
  const member = new PageMember()
  member.apply(member.propose(statements))
  useClock(0)
  return member
}

/** Runs a query, checks its rows against those of a direct call, and returns where it has run. */
async function placeOf(member: PageMember, sql: string, values: SqlArguments = [], session?: SqlSession) {
  const view = present(member.storage.state.beginRead?.(contextOf(session)), 'the storage has views')
  const outcome = view.query(sql, values)
  const rows = rowsOf(await outcome)
  view.close()

  expect(rows).toEqual(rowsOf(member.storage.state.query(sql, values, contextOf(session))))
  return isPending(outcome) ? 'thread' : 'member'
}

async function placesOf(member: PageMember, queries: readonly string[]): Promise<Record<string, string>> {
  const places: Record<string, string> = {}
  for (const sql of queries) places[sql] = await placeOf(member, sql)
  return places
}

const allAt = (place: string, queries: readonly string[]): object =>
  Object.fromEntries(queries.map((sql) => [sql, place]))

describe('a query with a small result', { tags: 'linux' }, () => {
  test('needs no thread if each step returns a row', async () => {
    const queries = [
      'SELECT * FROM users',
      'SELECT id, body FROM posts WHERE user = 7',
      'SELECT id FROM posts WHERE user = 7 AND day > 0 ORDER BY day DESC',
      'SELECT id FROM posts WHERE id BETWEEN 10 AND 30',
      'SELECT id FROM posts ORDER BY id DESC LIMIT 20',
      'SELECT * FROM own_posts WHERE user = 7',
      "SELECT day + 1, coalesce(body, '') || '!', CASE WHEN day > 1 THEN 'late' END FROM posts WHERE user = 7",
      'SELECT name, day FROM users JOIN posts ON user = users.id WHERE users.id = 1',
      'SELECT (SELECT name FROM users WHERE users.id = day) FROM posts WHERE user = 7',
      'SELECT id FROM users UNION ALL SELECT id FROM posts WHERE user = 7',
    ]

    expect(await placesOf(memberWith(...schema), queries)).toEqual(allAt('member', queries))
  })

  test('runs on a thread if it can pass over rows', async () => {
    const queries = [
      "SELECT id FROM posts WHERE body = 'other'",
      "SELECT id FROM posts WHERE user > 7 AND body = 'other' LIMIT 1",
      'SELECT id FROM posts LIMIT 1 OFFSET 2990',
      'SELECT DISTINCT user FROM posts LIMIT 2',
      'SELECT count(*) FROM posts',
      'SELECT user FROM posts GROUP BY user LIMIT 2',
      'SELECT id FROM posts ORDER BY body LIMIT 1',
      'SELECT * FROM empty_posts',
      'SELECT name FROM posts CROSS JOIN users ON users.id = user',
      'SELECT name FROM users CROSS JOIN posts ON user = users.id',
      'SELECT name FROM users LEFT JOIN posts ON body = name',
      'SELECT name FROM posts RIGHT JOIN users ON users.id = user',
      'SELECT (SELECT id FROM posts WHERE body = name) FROM users',
      'SELECT name FROM users WHERE NOT EXISTS (SELECT 1 FROM posts WHERE body = name)',
      'SELECT id FROM posts WHERE user IN (1, 2, 3)',
      'SELECT id FROM posts WHERE user IN (SELECT id FROM users)',
      'SELECT id FROM posts WHERE user = 1 OR id = 9',
      'SELECT id FROM users UNION ALL SELECT id FROM posts WHERE body IS NULL',
      'SELECT id FROM users EXCEPT SELECT id FROM posts',
      'SELECT rank() OVER (ORDER BY id) FROM posts LIMIT 1',
      "SELECT rowid FROM search WHERE search MATCH 'text'",
      `${numbers} SELECT n FROM numbers LIMIT 1`,
    ]

    expect(await placesOf(memberWith(...schema), queries)).toEqual(allAt('thread', queries))
  })

  test('runs on a thread if it calls a function, even through a generated column', async () => {
    const queries = ['SELECT hex(name) FROM users', 'SELECT size FROM posts WHERE user = 7']

    expect(await placesOf(memberWith(...schema), queries)).toEqual(allAt('thread', queries))
  })

  test('runs on a thread if it skips through an index', async () => {
    const member = memberWith(...schema, 'UPDATE posts SET user = id % 2, day = id', 'ANALYZE')
    const sql = 'SELECT id FROM posts WHERE day = 7'

    expect(String(member.select(`EXPLAIN QUERY PLAN ${sql}`))).toContain('ANY(user)')
    expect(await placeOf(member, sql)).toBe('thread')
  })

  test('does not get the plan of a text that differs only in a literal', async () => {
    const member = memberWith(...schema)

    expect(await placeOf(member, 'SELECT user, day, body FROM posts ORDER BY 1, 2 LIMIT 3')).toBe('member')
    expect(await placeOf(member, 'SELECT user, day, body FROM posts ORDER BY 1, 3 LIMIT 3')).toBe('thread')
  })

  test('runs on a thread if a parameter may decide whether a partial index is used', async () => {
    const member = memberWith(...schema, 'CREATE INDEX first_posts ON posts (body) WHERE user = 1')

    expect(await placeOf(member, 'SELECT id FROM posts WHERE user = ?', [1n])).toBe('thread')
  })

  test.each([
    ['?', [7n, 2n]],
    ['?', [7n, 2]],
    ['?2;', [7n, 2n]],
    [':count', { user: 7n, count: 2n }],
  ])('may have the parameter %s as its limit', async (parameter, values) => {
    const sql = `SELECT id FROM posts WHERE user = :user LIMIT ${parameter}`

    expect(await placeOf(memberWith(...schema), sql, values)).toBe('member')
  })

  test('is planned with the value of its limit', async () => {
    const member = memberWith(...schema)
    const prepare = vi.spyOn(DatabaseSync.prototype, 'prepare')
    onTestFinished(() => prepare.mockRestore())

    await placeOf(member, 'SELECT id FROM posts WHERE user = ? LIMIT ?', [7n, 2n])

    expect(prepare).toHaveBeenCalledWith('EXPLAIN SELECT id FROM posts WHERE user = ? LIMIT 2')
  })

  test('runs on a thread once its index is dropped, and on a view from before that was created', async () => {
    const member = memberWith(...schema)
    const sql = 'SELECT day FROM posts WHERE user = 7 ORDER BY day'
    await placeOf(member, sql)

    member.apply(member.propose(['DROP INDEX by_user']))
    expect(await placeOf(member, sql)).toBe('thread')

    const view = member.beginRead()
    member.apply(member.propose(['CREATE INDEX by_user ON posts (user, day)']))
    const outcome = view.query(sql, [])

    expect(outcome).toBeInstanceOf(Promise)
    expect(rowsOf(await outcome)).toHaveLength(3)
  })

  test('runs on a thread if its session is read-only, or has a setting', async () => {
    const member = memberWith(...schema)
    const readOnly = new SqlSession()
    readOnly.isReadOnly = true
    const withSetting = new SqlSession()
    const settings = new Map([['case_sensitive_like', 'PRAGMA case_sensitive_like = ON']])
    withSetting.state = { ...withSetting.state, settings }

    expect(await placeOf(member, 'SELECT * FROM users', [], readOnly)).toBe('thread')
    expect(await placeOf(member, 'SELECT * FROM users', [], withSetting)).toBe('thread')
  })
})

describe('a trial', { tags: 'linux' }, () => {
  test('ends at a large result, and a thread then reads the same state', async () => {
    const member = memberWith(...schema)
    const view = member.beginRead()

    const outcome = view.query('SELECT id FROM posts', [])
    member.apply(member.propose(['DELETE FROM posts']))

    expect(outcome).toBeInstanceOf(Promise)
    expect(rowsOf(await outcome)).toHaveLength(3000)
  })

  test("sees its view's state, and not the newest", () => {
    const member = memberWith(...schema)
    const view = member.beginRead()
    member.apply(member.propose(['DELETE FROM users']))

    expect(view.query('SELECT id FROM users', [])).toMatchObject({ rows: [[1n], [2n]] })
  })

  test('ends at a huge value, even if that is not in the result', async () => {
    const member = memberWith(...schema, 'UPDATE users SET name = hex(zeroblob(100000))')

    expect(await placeOf(member, "SELECT name = 'a' FROM users")).toBe('thread')
  })

  test('leaves a reader that can load a long definition', () => {
    const member = memberWith(...schema)
    expect(member.beginRead().query('SELECT id FROM users', [])).not.toBeInstanceOf(Promise)

    member.apply(member.propose([`CREATE VIEW long AS SELECT length('${'a'.repeat(70_000)}')`]))

    expect(member.value('SELECT * FROM long')).toBe(70_000n)
  })

  test('ends if its rows are slow to read', async () => {
    const member = memberWith(...schema)
    useClock(1)

    expect(await placeOf(member, 'SELECT id FROM posts LIMIT 20')).toBe('thread')
  })

  test('does not begin once the others have used up the time of a tick', async () => {
    const member = memberWith(...schema)
    const sql = 'SELECT id FROM posts WHERE user = -1'
    const runTrial = vi.spyOn(Trials.prototype, 'run')
    onTestFinished(() => runTrial.mockRestore())
    useClock(1)

    const outcomes = Array.from({ length: 20 }, () => member.beginRead().query(sql, []))
    const places = outcomes.map((outcome) => (isPending(outcome) ? 'thread' : 'member'))
    await Promise.all([...outcomes, nextTick()])

    // A late trial would be stopped too, but only after the member has planned and prepared its query.
    expect(runTrial.mock.calls.length).toBeLessThan(10)
    expect([places[0], places.at(-1)]).toEqual(['member', 'thread'])
    expect(await placeOf(member, sql)).toBe('member')
  })

  test("obeys its session's limit", async () => {
    const member = memberWith(...schema)
    const queryWith = (resultLimit: SqlSession['resultLimit']): unknown => {
      const session = new SqlSession()
      session.resultLimit = resultLimit
      return member.storage.state.beginRead?.(contextOf(session))?.query('SELECT id FROM users', [])
    }
    const refuse = (): never => {
      throw new ResultRefused('no memory is free', 5)
    }

    expect(queryWith({ valueBytesMax: 100, check: refuse })).toMatchObject({ type: 'failure', code: 5 })
    expect(await queryWith(fixedLimit(40))).toMatchObject({ type: 'failure', code: 18 })
  })
})
