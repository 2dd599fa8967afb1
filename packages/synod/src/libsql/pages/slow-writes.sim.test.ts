import { describe, expect, test } from 'vitest'
import { held, HeldThreads, onThread } from '../../../test/fixtures/libsql/held-threads.ts'
import { chunksOf, contextOf, insertPages, PagePair, rowsIn } from '../../../test/fixtures/libsql/page-members.ts'
import type { PageMember } from '../../../test/fixtures/libsql/page-members.ts'
import { skipTime, until } from '../../../test/fixtures/sqlite/gated-threads.ts'
import { NeedsTransaction, type SqlContext } from '../sql/contract.ts'
import { SqlSession } from '../sql/session.ts'
import { withDatabase } from '../../sqlite/node-sqlite.ts'

// Goal: a write on a thread harms nobody, even if it is given up or never ends.
// Method: two storages with real files. A thread holds the statement for as long as the test needs.

const all = 'SELECT v FROM t'
const slowQuery = `${all} WHERE ${onThread}`
const heldUpdate = `UPDATE t SET v = ${held}`

function autocommit(): SqlContext {
  return contextOf(new SqlSession(), true)
}

function pairWithRow(): PagePair & { readonly threads: HeldThreads } {
  const pair = Object.assign(new PagePair(), { threads: new HeldThreads() })
  pair.write("INSERT INTO t VALUES ('replicated')")
  return pair
}

async function untilUndone(member: PageMember, ended: Promise<unknown>): Promise<void> {
  await Promise.allSettled([ended])
  await until(() => !member.pages.isRunning)
}

test('a slow write runs once on a thread, and reads see the applied state until the log has it', async () => {
  const { maker, follower, threads, commit } = pairWithRow()

  const proposing = maker.proposeSlow(heldUpdate)
  await threads.reached()
  const duringStatement = await maker.read(slowQuery)
  threads.release()
  const entries = await proposing
  const whilePending = await maker.read(slowQuery)
  commit(entries)

  expect([duringStatement, whilePending]).toEqual([[['replicated']], [['replicated']]])
  expect([follower.value(all), threads.arrivals]).toEqual(['held', 1])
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

test('no read waits for a write, or sees what its thread has committed before the member knows of it', async () => {
  const { maker, threads, write } = pairWithRow()
  const earlier = maker.beginRead()
  write("UPDATE t SET v = 'later'")
  threads.runsFirst = true

  maker.beginSlow(["UPDATE t SET v = 'pending'", heldUpdate], autocommit())
  await threads.reached()

  expect(earlier.query(all, [])).toMatchObject({ rows: [['replicated']] })
  expect([maker.select(all), await maker.read(slowQuery)]).toEqual([[['later']], [['later']]])
})

test('a checkpoint runs beside a write, which then reads the pages that it has copied', async () => {
  const { maker, follower, threads, write, commit } = pairWithRow()
  write(insertPages(20))
  const proposing = maker.proposeSlow(`UPDATE t SET v = ${held} || v`)
  await threads.reached()

  expect(await maker.tryCheckpoint()).toBe(true)
  threads.release()
  commit(await proposing)

  expect(follower.value(all)).toBe('heldreplicated')
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
})

describe('a discarded write', () => {
  test.each([
    { mode: 'alone', isAutocommit: true },
    { mode: 'in a transaction', isAutocommit: false },
  ])('$mode is undone with its draft, once its statement has ended', async ({ isAutocommit }) => {
    const { maker, follower, threads, writeElsewhere } = pairWithRow()
    maker.propose("INSERT INTO t VALUES ('lost')")
    const { ended } = maker.beginSlow(heldUpdate, contextOf(new SqlSession(), isAutocommit))
    await threads.reached()

    maker.discard()
    expect([maker.pages.canBeginChange, maker.pages.awaitsStatement()]).toEqual([false, true])
    expect(maker.files.isBusy?.()).toBe(true)
    threads.release()
    await untilUndone(maker, ended)

    maker.files.verify?.()
    writeElsewhere("INSERT INTO t VALUES ('next')")
    expect(maker.select(all)).toEqual([['replicated'], ['next']])
    expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
  })

  test('is stopped, and its thread runs the next one', async () => {
    const { maker, threads, commit } = pairWithRow()
    const { ended } = maker.beginSlow(`${insertPages(200)} WHERE ${held} IS NOT NULL`)
    await threads.reached()

    maker.discard()
    threads.release()

    expect(await ended).toMatchObject([{ type: 'failure', message: 'interrupted' }])
    await untilUndone(maker, ended)
    commit(await maker.proposeSlow(insertPages(100)))
    expect([maker.value('SELECT count(*) FROM t'), threads.started]).toEqual([101n, 1])
  })

  test('ends with its thread if it does not stop', async () => {
    const { maker, follower, threads, commit, writeElsewhere } = pairWithRow()
    const view = maker.beginRead()
    maker.propose("INSERT INTO t VALUES ('lost')")
    threads.runsFirst = true
    const { ended } = maker.beginSlow(heldUpdate, autocommit())
    await threads.reached()
    maker.discard()

    skipTime(501)
    maker.files.verify?.()

    expect(threads.terminated).toBe(1)
    await untilUndone(maker, ended)
    writeElsewhere("INSERT INTO t VALUES ('next')")
    commit(await maker.proposeSlow('UPDATE t SET v = upper(v)'))
    expect(maker.select(all)).toEqual([['REPLICATED'], ['NEXT']])
    expect([await rowsIn(view, slowQuery), maker.problems]).toEqual([[['replicated']], []])
    expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
  })

  test('keeps the commits on which it builds, even at the end of the next draft', async () => {
    const { maker, threads } = pairWithRow()
    maker.propose("INSERT INTO t VALUES ('lost')")
    const { ended } = maker.beginSlow(heldUpdate)
    await threads.reached()
    maker.discard()

    expect(() => maker.recorder.openDraft().discard()).not.toThrow()
    threads.release()
    await untilUndone(maker, ended)

    expect(maker.select(all)).toEqual([['replicated']])
  })

  test('runs none of its later statements', async () => {
    const { maker, threads } = pairWithRow()
    const { ended } = maker.beginSlow([heldUpdate, 'DELETE FROM t'])
    await threads.reached()

    maker.discard()
    threads.release()

    await expect(ended).rejects.toThrow('rolled back')
    expect(threads.statements).toEqual([heldUpdate])
  })

  test('does not commit the next transaction on its connection', async () => {
    const { maker, threads } = pairWithRow()
    const givenUp = maker.begin(true)
    await givenUp.execute('DELETE FROM t', [], contextOf())
    maker.discard()
    await maker.begin(true).execute("INSERT INTO t VALUES ('open')", [], contextOf())

    await givenUp.flush()

    expect(threads.statements).not.toContain('COMMIT')
  })

  test("that is undone late does not change its client's last rowid afterward", async () => {
    const { maker, threads } = pairWithRow()
    const session = new SqlSession()
    const lastRowid = (): unknown => maker.select('SELECT last_insert_rowid()', contextOf(session))
    const write = contextOf(session)
    const { ended } = maker.beginSlow(`INSERT INTO t VALUES (${held})`, write)
    await threads.reached()
    maker.discard()
    write.hasOutcome = true
    const beforeUndo = lastRowid()

    threads.release()
    await untilUndone(maker, ended)

    expect([beforeUndo, lastRowid()]).toEqual([[[0n]], [[0n]]])
  })
})

describe('a storage that closes during a write', () => {
  test('ends its thread, and leaves a complete file without any of its commits', async () => {
    const { maker, follower, threads } = pairWithRow()
    maker.propose("INSERT INTO t VALUES ('pending')")
    threads.runsFirst = true
    const { ended } = maker.beginSlow([insertPages(10), heldUpdate], autocommit())
    await threads.reached()

    const bytes = maker.finalBytes()
    await Promise.allSettled([ended])

    expect([threads.terminated, maker.problems]).toEqual([1, []])
    expect(bytes.equals(follower.finalBytes())).toBe(true)
    expect(withDatabase(maker.path, (db) => db.prepare(all).all())).toEqual([{ v: 'replicated' }])
  })

  test('does not report a commit that was running as a success', async () => {
    const { maker } = pairWithRow()
    const change = maker.begin(true)
    await change.execute('DELETE FROM t', [], contextOf())
    const committing = change.flush()

    maker.stop()
    await committing

    expect(() => change.finish()).toThrow('rolled back')
    maker.start()
    expect(maker.select(all)).toEqual([['replicated']])
  })

  test.each(['a restart', 'a snapshot'])('for %s leaves the new files alone', async (event) => {
    const { maker, follower, threads, write } = pairWithRow()
    const { ended } = maker.beginSlow(heldUpdate, autocommit())
    await threads.reached()

    maker.discard()
    if (event === 'a snapshot') {
      maker.install(chunksOf(follower.storage.snapshot()), follower.index)
    } else {
      maker.stop()
      maker.start()
    }
    write("INSERT INTO t VALUES ('next')")
    threads.release()
    await Promise.allSettled([ended])

    expect(maker.select(all)).toEqual([['replicated'], ['next']])
    expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
  })
})

describe('a temporary table', () => {
  const createTable = "CREATE TEMP TABLE t AS SELECT 'temporary' AS v"

  test('makes a query wait while the transaction that has dropped it cannot be undone', async () => {
    const { maker, threads, commit } = pairWithRow()
    const session = new SqlSession()
    commit(await maker.proposeSlow(createTable, contextOf(session)))
    maker.beginSlow(['DROP TABLE t', heldUpdate], contextOf(session))
    await threads.reached()

    maker.discard()
    const view = maker.storage.state.openView(contextOf(session), false)

    await expect(rowsIn(view, all)).rejects.toThrow(NeedsTransaction)
  })

  test('that is lost stays lost while the transaction that has dropped it cannot be undone', async () => {
    const { maker, threads } = pairWithRow()
    const session = new SqlSession()
    const query = () => maker.select(all, contextOf(session))
    maker.propose(createTable, contextOf(session))
    maker.discard()
    expect(query).toThrow('t is lost')
    maker.beginSlow(['DROP TABLE t', heldUpdate], contextOf(session))
    await threads.reached()

    maker.discard()

    expect(query).toThrow('t is lost')
  })

  test('stays in use on its thread after another thread has failed to start', async () => {
    const { maker, threads, commit } = pairWithRow()
    const session = new SqlSession()
    commit(await maker.proposeSlow(createTable, contextOf(session)))

    threads.isForbidden = true
    await maker.read(slowQuery)
    commit(await maker.proposeSlow('UPDATE main.t SET v = (SELECT v FROM temp.t)', contextOf(session)))

    expect([maker.value(all), threads.started]).toEqual(['temporary', 1])
  })
})
