import { existsSync, readdirSync, readFileSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import { setImmediate as nextTick } from 'node:timers/promises'
import { expect, test, vi } from 'vitest'
import { GatedThreads, skipTime, until, type Gate } from '../../../test/fixtures/sqlite/gated-threads.ts'
import { chunksOf, contextOf, PagePair, rowsIn, type PageMember } from '../../../test/fixtures/libsql/page-members.ts'
import { present } from '../../core/index.ts'
import { NeedsTransaction, type SqlContext } from '../sql/contract.ts'
import { SqlSession } from '../sql/session.ts'
import { withDatabase } from '../../sqlite/node-sqlite.ts'

// Goal: a write on a thread harms nobody, even if it is given up or never ends. See "Threads" in README.md.
// Method: two storages with real threads and files. A gate holds the statement for as long as the test needs.

/** The filter makes it run on a thread. */
const scan = 'SELECT v FROM t WHERE v IS NOT NULL'

function autocommit(): SqlContext {
  return contextOf(new SqlSession(), true)
}

function pairWithRow(): PagePair {
  const pair = new PagePair()
  pair.write("INSERT INTO t VALUES ('replicated')")
  return pair
}

function updateAt(gate: Gate): string {
  return `UPDATE t SET v = 'pending on ' || ${gate.sql}`
}

function hasPendingRow(path: string): boolean {
  return readFileSync(path).includes('pending on')
}

/** Lets the member's abandoned statement outlast its patience, and waits for the copy that follows. */
async function leaveStatementBehind(member: PageMember): Promise<void> {
  skipTime(3000)
  member.files.verify?.()
  await member.whenReady()
}

/** The worst moment for a statement to end: its connection is then the last one, which SQLite lets run a checkpoint. */
function endAfterLastOwnConnection(
  member: PageMember,
  threads: GatedThreads,
  gate: Gate,
  after = (): void => {},
): void {
  const guard: DatabaseSync = present(member.storage['pages'], 'the storage has pages')['file']['files'].opened.guard
  const close = guard.close.bind(guard)

  vi.spyOn(guard, 'close').mockImplementation(() => {
    close()
    gate.open()
    threads.blockUntilConnectionCloses()
    after()
  })
}

test('a slow write runs once on a thread, and reads see the applied state until the log has it', async () => {
  const gate = new GatedThreads().newGate()
  const { maker, follower, commit } = pairWithRow()

  const proposing = maker.proposeSlow(updateAt(gate))
  await gate.reached()
  const duringStatement = await maker.read(scan)
  gate.open()
  const entries = await proposing
  const whilePending = await maker.read(scan)
  commit(entries)

  expect([duringStatement, whilePending]).toEqual([[['replicated']], [['replicated']]])
  expect([follower.value('SELECT v FROM t'), gate.arrivals]).toEqual(['pending on thread', 1])
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

test('a slow write that is undone and repeated does not see the last rowid of its first attempt', async () => {
  const { maker, commit } = pairWithRow()
  const insert = 'INSERT INTO t VALUES (last_insert_rowid())'
  const context = autocommit()
  await maker.beginSlow(insert, context).ended
  maker.discard()

  commit(await maker.proposeSlow(insert, context))

  expect(maker.value('SELECT v FROM t WHERE rowid = 2')).toBe(0n)
})

test('a query of a temporary table waits while the transaction that has dropped it cannot be undone', async () => {
  const gate = new GatedThreads().newGate()
  const { maker, commit } = pairWithRow()
  const session = new SqlSession()
  commit(await maker.proposeSlow("CREATE TEMP TABLE t AS SELECT 'temporary' AS v", contextOf(session)))
  const { ended } = maker.beginSlow(['DROP TABLE t', updateAt(gate)], contextOf(session))
  await gate.reached()

  maker.discard()

  expect(() => maker.select('SELECT v FROM t', contextOf(session))).toThrow(NeedsTransaction)
  gate.open()
  await ended
})

test('a lost temporary table stays lost while the transaction that has dropped it cannot be undone', async () => {
  const gate = new GatedThreads().newGate()
  const { maker } = pairWithRow()
  const session = new SqlSession()
  const query = () => maker.select('SELECT v FROM t', contextOf(session))
  maker.propose("CREATE TEMP TABLE t AS SELECT 'temporary' AS v", contextOf(session))
  maker.discard()
  expect(query).toThrow('t is lost')
  const { ended } = maker.beginSlow(['DROP TABLE t', updateAt(gate)], contextOf(session))
  await gate.reached()

  maker.discard()

  expect(query).toThrow('t is lost')
  gate.open()
  await ended
})

test('a commit on the thread that outlasts the files reads none of their descriptors', async () => {
  const { maker } = pairWithRow()
  const peekCommits = vi.spyOn(present(maker.storage['pages'], 'the storage has pages')['file'], 'peekCommits')
  const change = maker.begin(true)
  await change.execute('CREATE TABLE copied AS SELECT * FROM t', [], contextOf())
  const committing = change.flush()

  maker.crash()
  await Promise.allSettled([committing])

  expect(peekCommits).not.toHaveBeenCalled()
})

test("a transaction that is undone late does not change its client's last rowid afterward", async () => {
  const gate = new GatedThreads().newGate()
  const { maker } = pairWithRow()
  const session = new SqlSession()
  const lastRowid = (): unknown => maker.select('SELECT last_insert_rowid()', contextOf(session))
  const write = contextOf(session)
  const { ended } = maker.beginSlow(`INSERT INTO t VALUES (${gate.sql})`, write)
  await gate.reached()
  maker.discard()
  write.hasOutcome = true
  const beforeUndo = lastRowid()

  gate.open()
  await ended
  await until(() => !maker.pages.isRunning)

  expect([beforeUndo, lastRowid()]).toEqual([[[0n]], [[0n]]])
})

test('a read of an earlier commit waits while a thread writes', async () => {
  const gate = new GatedThreads().newGate()
  const { maker, follower, write, commit } = pairWithRow()
  const view = maker.beginRead()
  write("INSERT INTO t VALUES ('later')")
  const proposing = maker.proposeSlow(updateAt(gate))
  await gate.reached()

  const lookup = view.query('SELECT v FROM t WHERE rowid = 2', [])

  expect(lookup).toBeInstanceOf(Promise)
  gate.open()
  commit(await proposing)
  expect(await lookup).toMatchObject({ rows: [] })
  view.close()
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

test('a read does not see what a thread has committed before the member knows of it', async () => {
  const gate = new GatedThreads().newGate()
  const { maker } = pairWithRow()
  const { ended } = maker.beginSlow(["UPDATE t SET v = 'pending'", updateAt(gate)], autocommit())
  await gate.reached()

  const reading = maker.read('SELECT v FROM t WHERE rowid = 1')
  gate.open()
  await ended

  expect(await reading).toEqual([['replicated']])
  expect(await maker.read(scan)).toEqual([['replicated']])
})

test.each([
  { mode: 'alone', isAutocommit: true },
  { mode: 'in a transaction', isAutocommit: false },
])('a discarded write $mode is undone with its draft, once its statement has ended', async ({ isAutocommit }) => {
  const gate = new GatedThreads().newGate()
  const { maker, follower, writeElsewhere } = pairWithRow()
  maker.propose("INSERT INTO t VALUES ('lost')")
  const { ended } = maker.beginSlow(updateAt(gate), contextOf(new SqlSession(), isAutocommit))
  await gate.reached()

  maker.discard()
  expect([maker.pages.canBeginChange, maker.pages.awaitsStatement()]).toEqual([false, true])
  gate.open()
  await Promise.allSettled([ended])
  await until(() => !maker.pages.isRunning)

  maker.files.verify?.()
  writeElsewhere("INSERT INTO t VALUES ('next')")
  expect(maker.select('SELECT v FROM t')).toEqual([['replicated'], ['next']])
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

test('the end of the next draft leaves the commits of a discarded one until its statement has ended', async () => {
  const gate = new GatedThreads().newGate()
  const { maker } = pairWithRow()
  maker.propose("INSERT INTO t VALUES ('lost')")
  const { ended } = maker.beginSlow(updateAt(gate), contextOf(new SqlSession()))
  await gate.reached()
  maker.discard()

  // The statement has SQLite's write lock, which undoing would need.
  expect(() => maker.recorder.openDraft().discard()).not.toThrow()
  gate.open()
  await Promise.allSettled([ended])
  await until(() => !maker.pages.isRunning)

  expect(maker.select('SELECT v FROM t')).toEqual([['replicated']])
})

test('a discarded write runs none of its later statements', async () => {
  const threads = new GatedThreads()
  const [first, second] = [threads.newGate(), threads.openGate()]
  const { maker } = pairWithRow()
  const { ended } = maker.beginSlow([updateAt(first), updateAt(second)])
  await first.reached()

  maker.discard()
  first.open()

  await expect(ended).rejects.toThrow('rolled back')
  expect(second.arrivals).toBe(0)
})

test('a write that was rolled back does not commit the next transaction on its connection', async () => {
  const threads = new GatedThreads()
  const { maker } = pairWithRow()
  const session = new SqlSession()
  const givenUp = maker.begin(true)
  await givenUp.execute(updateAt(threads.openGate()), [], contextOf(session))
  maker.discard()
  await maker.begin(true).execute("INSERT INTO t VALUES ('open')", [], contextOf(session))

  await givenUp.flush()

  expect(readFileSync(`${maker.path}-wal`).includes('open')).toBe(false)
})

test('a member copies its database to get rid of a discarded write that does not end', async () => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const { maker, follower, commit, writeElsewhere } = pairWithRow()
  const view = maker.beginRead()
  maker.propose("INSERT INTO t VALUES ('lost')")
  const { ended } = maker.beginSlow(updateAt(gate), autocommit())
  await gate.reached()
  maker.discard()

  await leaveStatementBehind(maker)

  expect(maker.problems).toEqual([expect.stringContaining('copying the database')])
  writeElsewhere("INSERT INTO t VALUES ('next')")
  commit(await maker.proposeSlow('UPDATE t SET v = upper(v)'))
  gate.open()
  await ended
  expect(maker.select('SELECT v FROM t')).toEqual([['REPLICATED'], ['NEXT']])
  expect(await rowsIn(view, scan)).toEqual([['replicated']])
  view.close()
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
  await threads.exited()
})

test('a copy ends the views of earlier commits, and lets the reads go on that have waited', async () => {
  const gate = new GatedThreads().newGate()
  const { maker, write } = pairWithRow()
  const view = maker.beginRead()
  write("UPDATE t SET v = 'second'")
  maker.propose("UPDATE t SET v = 'lost'")
  maker.beginSlow(updateAt(gate))
  await gate.reached()
  maker.discard()
  const waiting = maker.read('SELECT v FROM t WHERE rowid = 1')

  await leaveStatementBehind(maker)

  expect(await waiting).toEqual([['second']])
  await expect(rowsIn(view, scan)).rejects.toThrow('has had to empty its WAL')
})

test('a write that ends just as the member moves to a copy runs no checkpoint', async () => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const { maker } = pairWithRow()
  maker.beginSlow(updateAt(gate), autocommit())
  await gate.reached()
  maker.discard()
  let wouldSurviveCrash: boolean | undefined
  endAfterLastOwnConnection(maker, threads, gate, () => (wouldSurviveCrash = hasPendingRow(maker.path)))

  await leaveStatementBehind(maker)

  expect(wouldSurviveCrash).toBe(false)
  expect(maker.select('SELECT v FROM t')).toEqual([['replicated']])
})

test('a write that ends just as the storage closes runs no checkpoint', async () => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const { maker } = pairWithRow()
  await maker.sync()
  maker.beginSlow(updateAt(gate), autocommit())
  await gate.reached()
  endAfterLastOwnConnection(maker, threads, gate)

  maker.stop()

  expect(hasPendingRow(maker.path)).toBe(false)
  maker.start()
  expect(maker.select('SELECT v FROM t')).toEqual([['replicated']])
})

test("a storage that closes beside a write leaves none of that write's commits for another program to find", async () => {
  const gate = new GatedThreads().newGate()
  const { maker } = pairWithRow()
  await maker.sync()
  maker.beginSlow(["UPDATE t SET v = 'pending on a thread'", updateAt(gate)], autocommit())
  await gate.reached()

  maker.stop()

  withDatabase(maker.path, (db) => db.exec('PRAGMA wal_checkpoint(TRUNCATE)'))
  expect(hasPendingRow(maker.path)).toBe(false)
  maker.start()
  expect(maker.select('SELECT v FROM t')).toEqual([['replicated']])
})

test.each(['a restart', 'a snapshot'])('a write that outlasts %s leaves the new files alone', async (event) => {
  const threads = new GatedThreads()
  const gate = threads.newGate()
  const { maker, follower, write } = pairWithRow()
  await maker.sync()
  maker.beginSlow(updateAt(gate), autocommit())
  await gate.reached()

  maker.discard()
  if (event === 'a snapshot') {
    maker.install(chunksOf(follower.storage.snapshot()), follower.index)
  } else {
    maker.stop()
    maker.start()
  }
  write("INSERT INTO t VALUES ('next')")
  gate.open()
  await threads.exited()

  expect(existsSync(`${maker.path}-wal`)).toBe(true)
  expect(maker.select('SELECT v FROM t')).toEqual([['replicated'], ['next']])
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

test('a storage that closes while it copies its database removes the copy', async () => {
  const gate = new GatedThreads().newGate()
  const { maker } = pairWithRow()
  maker.beginSlow(updateAt(gate), autocommit())
  await gate.reached()
  maker.discard()
  const copying = leaveStatementBehind(maker)
  while (maker.problems.length === 0) await nextTick()

  maker.stop()
  await copying

  expect(readdirSync(maker.directory).filter((name) => name.endsWith('-aside'))).toEqual([])
})

test('the thread for writes, with its temporary tables, stays in use after another thread has failed to start', async () => {
  const threads = new GatedThreads()
  const gate = threads.openGate()
  const { maker, commit } = pairWithRow()
  const session = new SqlSession()
  commit(await maker.proposeSlow("CREATE TEMP TABLE notes AS SELECT 'kept on ' AS v", contextOf(session)))

  threads.isForbidden = true
  await maker.read(scan)
  commit(await maker.proposeSlow(`UPDATE t SET v = (SELECT v FROM notes) || ${gate.sql}`, contextOf(session)))

  expect([maker.value('SELECT v FROM t'), threads.started.length]).toEqual(['kept on thread', 1])
})
