import { expect, test } from 'vitest'
import { rowsOf } from '../../../../test/fixtures/sqlite/interactive.ts'
import { HeldThreads, onThread } from '../../../../test/fixtures/libsql/held-threads.ts'
import { contextOf, rowsIn, PagePair, type PageMember } from '../../../../test/fixtures/libsql/page-members.ts'
import type { SqlValue } from '../../../sqlite/database.ts'
import { SqlError, type SqlContext } from '../../sql/contract.ts'
import { initialSessionState, SqlSession } from '../../sql/session.ts'

// Goal: a client's counters follow it from one connection to the next, without repeating the work that they count.
// Method: the session has counters that no connection has, and that are far too large to restore by writing rows.

const trillion = 10n ** 12n
const selectCounters = 'SELECT last_insert_rowid(), changes(), total_changes()'

function sessionWith(changes: bigint, totalChanges: bigint): SqlSession {
  const session = new SqlSession()
  session.state = { ...session.state, lastInsertRowid: 77n, changes, totalChanges }
  return session
}

test('a query gets large counters at once', () => {
  const { maker } = new PagePair()
  const context = contextOf(sessionWith(trillion, 2n * trillion))

  const rows = maker.select(selectCounters, context)

  expect(rows).toEqual([[77n, trillion, 2n * trillion]])
})

test("a query does not get a setting from its client's next transaction, which has run meanwhile", () => {
  const { maker, write } = new PagePair()
  const session = new SqlSession()
  const transaction = contextOf(session)
  const earlierQuery = { ...contextOf(session), next: { transaction } }

  write('PRAGMA case_sensitive_like = ON', transaction)

  expect(maker.select("SELECT 'a' LIKE 'A'", earlierQuery)).toEqual([[1n]])
  expect(maker.select("SELECT 'a' LIKE 'A'", contextOf(session))).toEqual([[0n]])
})

test('a read transaction gets the counters that the client had at its start', () => {
  const { maker, write } = new PagePair()
  const session = sessionWith(trillion, 2n * trillion)
  const view = maker.storage.state.openView(contextOf(session), true)

  write('INSERT INTO t VALUES (1)', contextOf(session))

  expect(rowsOf(view.query(selectCounters, []))).toEqual([[77n, trillion, 2n * trillion]])
  expect(maker.select(selectCounters, contextOf(session))).toEqual([[1n, 1n, 2n * trillion + 1n]])
})

test('a write gets the last rowid at once, although the other counters are large', () => {
  const { maker, write } = new PagePair()

  write('INSERT INTO t VALUES (last_insert_rowid())', contextOf(sessionWith(trillion, trillion)))

  expect(maker.value('SELECT v FROM t')).toBe(77n)
})

test('a write gets the counters that its own text calls', () => {
  const { maker, write } = new PagePair()

  write("INSERT INTO t VALUES (changes() || ' ' || total_changes())", contextOf(sessionWith(1500n, 4000n)))

  expect(maker.value('SELECT v FROM t')).toBe('1500 4000')
})

test('a write gets its counters after the rollback of the first one that asked for them', () => {
  const { maker } = new PagePair()
  const session = new SqlSession()
  const insert = 'INSERT INTO t VALUES (changes())'
  const withChanges = (changes: bigint) => {
    session.state = { ...session.state, changes, totalChanges: changes }
    return contextOf(session)
  }
  const change = maker.begin()
  rowsOf(maker.enter(() => change.execute(insert, [], withChanges(1500n))))
  maker.apply([maker.rollBack()])

  maker.apply(maker.propose(insert, withChanges(1600n)))

  expect(maker.value('SELECT v FROM t')).toBe(1600n)
})

test('a client continues from the attempts that are applied, even if it has made a later one', () => {
  const { maker } = new PagePair()
  const session = new SqlSession()
  const first = contextOf(session)
  const second = contextOf(session)
  const attempt = (context: SqlContext, rowid: number) => {
    const change = maker.begin()
    rowsOf(maker.enter(() => change.execute(`INSERT INTO t (rowid) VALUES (${rowid})`, [], context)))
    maker.finish(change)
    return change
  }
  const lostAttempts = [attempt(first, 10), attempt(second, 11)]
  maker.discard()
  attempt(first, 20)
  maker.discard()

  const states = lostAttempts.map(({ whenApplied }) => {
    whenApplied?.()
    return session.state
  })

  expect(states).toMatchObject([
    { lastInsertRowid: 10n, totalChanges: 1n },
    { lastInsertRowid: 11n, totalChanges: 2n },
  ])
})

test('a query does not see the counters of a later transaction that was rolled back', () => {
  const { maker } = new PagePair()
  const session = new SqlSession()
  const rolledBack = contextOf(session)
  const change = maker.begin()
  rowsOf(maker.enter(() => change.execute('INSERT INTO t VALUES (1)', [], rolledBack)))
  maker.rollBack()
  maker.propose('INSERT INTO t VALUES (2)', contextOf(session))

  const rows = maker.select(selectCounters, { ...contextOf(session), next: { transaction: rolledBack } })

  expect(rows).toEqual([[0n, 0n, 0n]])
})

test("a query that is repeated does not get the counters that its client's next write has left on the connection", () => {
  const { maker } = new PagePair()
  const session = new SqlSession()
  const nextWrite = contextOf(session)
  maker.propose('INSERT INTO t VALUES (1)', nextWrite)
  maker.discard()

  const queryContext = { ...contextOf(session), next: { transaction: nextWrite } }
  const rows = maker.enter(() => maker.select(selectCounters, queryContext))

  expect(rows).toEqual([[0n, 0n, 0n]])
})

test('a query does not see the counters of a commit that was undone, and waits to be repeated', () => {
  const { maker } = new PagePair()
  const session = sessionWith(2n, 5n)
  maker.propose('INSERT INTO t VALUES (1)', contextOf(session))
  maker.propose('INSERT INTO t VALUES (2)', contextOf(session))

  maker.discard()

  expect(maker.select(selectCounters, contextOf(session))).toEqual([[77n, 2n, 5n]])
})

test('after an undone commit has failed, a query sees the counters from which the next write continues', () => {
  const { maker } = new PagePair()
  const session = sessionWith(2n, 5n)
  const context = contextOf(session)
  maker.propose('INSERT INTO t VALUES (1)', context)

  maker.discard()
  context.hasOutcome = true

  expect(maker.select(selectCounters, contextOf(session))).toEqual([[1n, 1n, 6n]])
})

test.each(['before', 'after'])('a query sees the counters of an undone commit that is applied %s the undo', (when) => {
  const { maker } = new PagePair()
  const session = sessionWith(2n, 5n)
  const change = maker.begin()
  rowsOf(maker.enter(() => change.execute('INSERT INTO t VALUES (1)', [], contextOf(session))))
  maker.finish(change)
  maker.propose('INSERT INTO t VALUES (2)', contextOf(session))

  if (when === 'after') maker.discard()
  change.whenApplied?.()
  if (when === 'before') maker.discard()

  expect(maker.select(selectCounters, contextOf(session))).toEqual([[1n, 1n, 6n]])
})

test('the counters of a pending commit reach neither a query nor a read transaction', () => {
  const { maker } = new PagePair()
  const session = sessionWith(2n, 5n)
  maker.propose('INSERT INTO t VALUES (1)', contextOf(session))
  maker.propose('INSERT INTO t VALUES (2)', contextOf(session))

  const view = maker.storage.state.openView(contextOf(session), true)

  expect(maker.select(selectCounters, contextOf(session))).toEqual([[77n, 2n, 5n]])
  expect(rowsOf(view.query(selectCounters, []))).toEqual([[77n, 2n, 5n]])
})

/** Returns the rows of a query at the start of a transaction. */
function selectInTransaction(maker: PageMember, sql: string, session: SqlSession): SqlValue[][] {
  const change = maker.begin()
  const rows = rowsOf(maker.enter(() => change.execute(sql, [], contextOf(session))))
  maker.apply([maker.rollBack()])
  return rows
}

test('a query in a transaction gets large counters at once', () => {
  const { maker } = new PagePair()

  const rows = selectInTransaction(maker, `${selectCounters} ORDER BY changes()`, sessionWith(trillion, 2n * trillion))

  expect(rows).toEqual([[77n, trillion, 2n * trillion]])
})

test("a query in a transaction gets a total that is lower than its connection's", () => {
  const { maker, write } = new PagePair()
  const session = new SqlSession()
  write('INSERT INTO t VALUES (1), (2)', contextOf(session))

  session.state = initialSessionState

  expect(selectInTransaction(maker, selectCounters, session)).toEqual([[0n, 0n, 0n]])
})

test('a view in a transaction gets large counters at once', () => {
  const { maker, write } = new PagePair()
  write(`CREATE VIEW counters AS ${selectCounters}`)

  const rows = selectInTransaction(maker, 'SELECT * FROM counters', sessionWith(trillion, 2n * trillion))

  expect(rows).toEqual([[77n, trillion, 2n * trillion]])
})

test("a view gets a total that is lower than its connection's, for a client with temporary objects", () => {
  const { maker, write } = new PagePair()
  const session = new SqlSession()
  write(['CREATE TEMP VIEW total AS SELECT total_changes()', 'INSERT INTO t VALUES (1), (2)'], contextOf(session))

  session.state = initialSessionState

  expect(maker.select('SELECT * FROM total', contextOf(session))).toEqual([[0n]])
  expect(selectInTransaction(maker, 'SELECT * FROM total', session)).toEqual([[0n]])
})

/** The trigger notes `changes()` before and after a step that changes two rows. */
const notingTrigger = [
  'CREATE TABLE log (n)',
  'CREATE TABLE pairs (n)',
  `CREATE TRIGGER note BEFORE INSERT ON t BEGIN
    INSERT INTO log VALUES (changes());
    INSERT INTO pairs VALUES (1), (2);
    INSERT INTO log VALUES (changes());
  END`,
]

test.each([0n, 1n, 2n, 5000n])(
  "a trigger gets its client's %i changes, and then its own, although its connection has counted as many",
  (changes) => {
    const { maker, write } = new PagePair()
    write([...notingTrigger, 'INSERT INTO pairs VALUES (1), (2)'])
    const session = sessionWith(changes, trillion)

    write('INSERT INTO t VALUES (1)', contextOf(session))

    expect(maker.select('SELECT n FROM log')).toEqual([[changes], [2n]])
    expect(maker.select(selectCounters, contextOf(session))).toEqual([[1n, 1n, trillion + 5n]])
    expect([session.temporaryObjects, session.state.settings.size]).toEqual([[], 0])
  },
)

test("a trigger on a thread gets its client's changes, and then its own", async () => {
  const threads = new HeldThreads()
  const { maker, commit } = new PagePair()
  commit(await maker.proposeSlow([...notingTrigger, 'INSERT INTO pairs VALUES (1), (2)']))

  commit(await maker.proposeSlow('INSERT INTO t VALUES (1)', contextOf(sessionWith(7n, trillion))))

  expect([maker.select('SELECT n FROM log'), threads.started]).toEqual([[[7n], [2n]], 1])
})

test('restoring the counters for a trigger leaves `defer_foreign_keys` on, and `writable_schema` off', () => {
  const { maker, write } = new PagePair()
  write(notingTrigger)
  const change = maker.begin()
  const context = contextOf(sessionWith(7n, 7n))
  const run = (sql: string): SqlValue[][] => rowsOf(maker.enter(() => change.execute(sql, [], context)))
  run('PRAGMA defer_foreign_keys = ON')

  run('INSERT INTO t VALUES (1)')

  expect(run('SELECT * FROM pragma_defer_foreign_keys, pragma_writable_schema')).toEqual([[1n, 0n]])
})

test('a query on a thread gets the counters of its own client', async () => {
  const threads = new HeldThreads()
  const { maker } = new PagePair()
  const read = async (session: SqlSession): Promise<SqlValue[][]> =>
    rowsIn(maker.storage.state.openView(contextOf(session), false), `${selectCounters} WHERE ${onThread}`)

  const rows = [await read(sessionWith(trillion, 2n * trillion)), await read(new SqlSession())]

  expect(rows).toEqual([[[77n, trillion, 2n * trillion]], [[0n, 0n, 0n]]])
  expect(threads.started).toBe(1)
})

test("a write that changes as many rows as its connection's last one sets `changes()`", () => {
  const { maker, write } = new PagePair()
  write('DELETE FROM t')
  const session = sessionWith(5n, 5n)

  write('DELETE FROM t', contextOf(session))

  expect(maker.select('SELECT changes()', contextOf(session))).toEqual([[0n]])
})

test('a default gets a small number of changes', () => {
  const { maker, write } = new PagePair()
  write('CREATE TABLE log (n DEFAULT (changes()))')

  write('INSERT INTO log DEFAULT VALUES', contextOf(sessionWith(5n, 5n)))

  expect(maker.value('SELECT n FROM log')).toBe(5n)
})

test("the counters are restored on a connection that another client's `query_only` has used", () => {
  const { maker, write } = new PagePair()
  const shared = new SqlSession()
  write('PRAGMA query_only = ON', contextOf(shared))

  shared.state = sessionWith(1n, 1n).state
  write('INSERT INTO t VALUES (last_insert_rowid())', contextOf(shared))

  expect(maker.value('SELECT v FROM t')).toBe(77n)
})

test("restoring the counters leaves the client's settings in force", () => {
  const { maker, write } = new PagePair()
  const session = sessionWith(1n, 1n)
  write('PRAGMA query_only = ON', contextOf(session))
  session.state = { ...session.state, lastInsertRowid: 78n }
  const change = maker.begin()
  const run = (sql: string): SqlValue[][] => rowsOf(maker.enter(() => change.execute(sql, [], contextOf(session))))

  // Any statement that is not a query reports the last rowid.
  run('SAVEPOINT first')

  expect(run('SELECT last_insert_rowid(), * FROM pragma_query_only, pragma_writable_schema')).toEqual([[78n, 1n, 0n]])
})

test("an error of Synod's own SQL on a client's connection fails only that transaction", () => {
  const { maker, write } = new PagePair()
  const session = new SqlSession()
  session.state = { ...session.state, settings: new Map([['query_only', 'PRAGMA nowhere.query_only = ON']]) }

  expect(() => write('INSERT INTO t VALUES (1)', contextOf(session))).toThrow(SqlError)
  maker.apply([maker.rollBack()])

  write('INSERT INTO t VALUES (2)')
  expect(maker.select('SELECT v FROM t')).toEqual([[2n]])
})

test('a write that `query_only` refuses leaves the transaction of a client with temporary objects open', () => {
  const { maker, write } = new PagePair()
  const session = new SqlSession()
  write(['CREATE TEMP TABLE notes (note)', 'PRAGMA query_only = ON'], contextOf(session))
  const change = maker.begin()

  const outcome = change.execute('INSERT INTO t VALUES (1)', [], contextOf(session))

  expect(outcome).toMatchObject({ message: 'attempt to write a readonly database', endsTransaction: false })
})
