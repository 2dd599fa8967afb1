import { closeSync, copyFileSync, cpSync, openSync, readFileSync } from 'node:fs'
import { renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { smallVolume } from '../../../test/fixtures/sqlite/full-disk.ts'
import { GatedThreads, skipTime, until } from '../../../test/fixtures/sqlite/gated-threads.ts'
import { runOutside, runOutsideNow, startViewer } from '../../../test/fixtures/sqlite/other-programs.ts'
import { contextOf, forbidWritingIndex, insertPages, PagePair } from '../../../test/fixtures/libsql/page-members.ts'
import { rowsIn, type PageMember } from '../../../test/fixtures/libsql/page-members.ts'
import { immediately } from '../../platform/eventual.ts'
import { ViewEnded } from '../sql/contract.ts'
import { SqlSession } from '../sql/session.ts'
import { withDatabase } from '../../sqlite/node-sqlite.ts'
import { DatabaseFile } from './file/database-file.ts'
import { removeWal } from './file/open-database.ts'
import { pageBytes } from './file/page.ts'
import { reopenedFailure } from './sql/failures.ts'

// Goal: a program that only looks at a member's file harms nobody. See "Other programs" in README.md.
// Method: real processes open the file. Where the member's own process has opened it before, SQLite's locks are gone.

const look = 'SELECT count(*) FROM sqlite_master'
const value = 'SELECT v FROM t WHERE rowid = 1'

/** The database file has the value "old", and the WAL has the value "new". */
function pairWithWal(): PagePair {
  const pair = new PagePair()
  pair.write("INSERT INTO t VALUES ('old')")
  pair.maker.stop()
  pair.maker.start()

  pair.write("UPDATE t SET v = 'new'")
  return pair
}

function copyDirectory({ directory }: PageMember): void {
  cpSync(directory, folder(), { recursive: true })
}

function isWriteLocked({ path }: PageMember): boolean {
  try {
    withDatabase(path, (db) => db.exec('PRAGMA busy_timeout = 0; BEGIN IMMEDIATE; ROLLBACK'))
    return false
  } catch (error) {
    expect(error).toMatchObject({ errcode: 5 })
    return true
  }
}

function expectEqualFiles({ maker, follower }: PagePair): void {
  expect(follower.value('PRAGMA integrity_check')).toBe('ok')
  expect(maker.finalBytes().equals(follower.finalBytes())).toBe(true)
}

const accidents: { accident: string; cause: (member: PageMember) => void }[] = [
  {
    accident: 'a copy of the directory, and a look that resets the index',
    cause: (member) => {
      copyDirectory(member)
      runOutsideNow(member, look)
    },
  },
  {
    accident: 'a copy of the database, and a look that deletes the WAL',
    cause: (member) => {
      readFileSync(member.path)

      // Up to SQLite 3.50, a program that finds no lock on the database does both as it closes.
      runOutsideNow(member, 'PRAGMA wal_checkpoint(PASSIVE)')
      removeWal(member.path)
    },
  },
  { accident: 'the deletion of the WAL', cause: ({ path }) => rmSync(`${path}-wal`) },
]

describe.each(accidents)('after $accident', ({ cause }) => {
  test.each([
    { way: 'the usual way', choose: () => undefined },
    { way: 'the slower way', choose: forbidWritingIndex },
  ])("a new client's write reaches the other member whole, in $way", ({ choose }) => {
    choose()
    const pair = pairWithWal()
    pair.write(insertPages(100))
    // This client keeps its connection, so the next one needs a new one.
    pair.write('CREATE TEMP TABLE own (v)')

    cause(pair.maker)
    pair.write("UPDATE t SET v = v || '!'")

    expect(pair.follower.value(value)).toBe('new!')
    expect(pair.maker.problems).toEqual([expect.stringContaining('reopening the database')])
    expectEqualFiles(pair)
  })

  test('a query sees the last write, although the index had several blocks', () => {
    const { maker, write } = pairWithWal()
    write(insertPages(4500))
    write("UPDATE t SET v = 'newest' WHERE rowid = 1")
    maker.value(value)

    cause(maker)

    expect(maker.select(`SELECT (${value}), count(v) FROM t`)).toEqual([['newest', 4501n]])
  })

  test('a query does not see a pending commit, which is applied later', () => {
    const pair = pairWithWal()
    const { maker, commit } = pair
    const pending = maker.propose("UPDATE t SET v = 'pending'")

    cause(maker)
    const before = maker.value(value)
    commit(pending)

    expect([before, maker.value(value)]).toEqual(['new', 'pending'])
    expectEqualFiles(pair)
  })

  test("another member's large transaction is completed", () => {
    const pair = pairWithWal()
    const { maker, follower } = pair
    const entries = follower.propose(insertPages(1200))
    const run = entries.slice(-1)
    maker.apply(entries.slice(0, -1))
    maker.pages.prepareStaged()

    cause(maker)
    maker.files.verify?.()
    maker.apply(run)
    follower.apply(entries)

    expect(maker.value('SELECT count(v) FROM t')).toBe(1201n)
    expectEqualFiles(pair)
  })

  test('a checkpoint loses nothing', () => {
    const pair = pairWithWal()

    cause(pair.maker)
    pair.maker.stop()
    pair.maker.start()

    expect(pair.maker.value(value)).toBe('new')
  })
})

describe('a process that has copied its directory', () => {
  test('takes the locks again, so that a later look changes nothing', () => {
    const { maker } = pairWithWal()
    copyDirectory(maker)

    maker.files.verify?.()
    runOutsideNow(maker, 'SELECT v FROM t')

    expect(maker.value(value)).toBe('new')
    expect(maker.problems).toEqual([expect.stringContaining("this process has lost SQLite's locks")])
  })

  test('takes the locks again before its next query', () => {
    const { maker } = pairWithWal()
    copyDirectory(maker)
    skipTime(10)

    maker.value(value)

    expect(maker.problems).toEqual([expect.stringContaining("this process has lost SQLite's locks")])
  })

  test('goes on although a checkpoint has copied the first page, and not yet the new ones', () => {
    const pair = pairWithWal()
    pair.write(insertPages(100))
    const firstPage = pair.follower.finalBytes().subarray(0, pageBytes)

    writeFileSync(pair.maker.path, firstPage, { flag: 'r+' })

    skipTime(10)
    expect(pair.maker.value('SELECT count(v) FROM t')).toBe(101n)
    expect(pair.maker.problems).toHaveLength(1)
  })

  test('stops if its database was replaced as well', () => {
    const { maker } = pairWithWal()
    copyFileSync(maker.path, `${maker.path}-copy`)
    renameSync(`${maker.path}-copy`, maker.path)
    skipTime(10)

    expect(() => maker.value(value)).toThrow('the database was deleted or replaced')
    expect(() => maker.files.verify?.()).toThrow('the database was deleted or replaced')
  })

  test("does not answer from an older file that has taken the database's place", () => {
    const { maker, write } = new PagePair()
    write("INSERT INTO t VALUES ('old')")
    const older = maker.finalBytes()
    maker.start()
    write("UPDATE t SET v = 'new'")
    maker.stop()
    maker.start()

    writeFileSync(`${maker.path}-copy`, older)
    renameSync(`${maker.path}-copy`, maker.path)

    expect(() => maker.value(value)).toThrow('it was deleted or replaced')
  })

  test("in the slower way, does not open an older file that has taken the database's place", () => {
    forbidWritingIndex()
    const { maker, follower } = new PagePair()
    const older = follower.finalBytes()
    follower.start()

    writeFileSync(`${follower.path}-copy`, older)
    renameSync(`${follower.path}-copy`, follower.path)

    // The pages of a large transaction go into the WAL at once.
    expect(() => follower.apply(maker.propose(insertPages(1100)))).toThrow('it was deleted or replaced')
  })

  test('leaves a program behind that has the old WAL, and that later runs a checkpoint', async () => {
    const { maker, write } = pairWithWal()
    await using viewer = await startViewer(maker)
    copyDirectory(maker)
    maker.files.verify?.()
    write("UPDATE t SET v = 'later'")
    const replicated = maker.finalBytes()

    viewer.endInput()
    await viewer.succeeded()

    expect(readFileSync(maker.path).equals(replicated)).toBe(true)
  })

  test('goes on beside a program that has reset the index, and stays connected', async () => {
    const pair = pairWithWal()
    copyDirectory(pair.maker)
    await using viewer = await startViewer(pair.maker)

    pair.write("UPDATE t SET v = v || '!'")
    viewer.endInput()
    await viewer.succeeded()
    pair.write("UPDATE t SET v = v || '?'")

    expect([pair.maker.value(value), pair.maker.problems.length]).toEqual(['new!?', 1])
    expectEqualFiles(pair)
  })

  test.each([
    { step: 'its next statement', sql: 'DELETE FROM t', expected: reopenedFailure },
    { step: 'its commit', sql: undefined, expected: undefined },
  ])('fails an open transaction at $step, after a look has reset the index', ({ sql, expected }) => {
    const pair = pairWithWal()
    const { maker } = pair
    const change = maker.begin()
    maker.enter(() => immediately(change.execute("UPDATE t SET v = 'open'", [])))
    copyDirectory(maker)
    runOutsideNow(maker, look)

    const outcome = sql === undefined ? undefined : maker.enter(() => change.execute(sql, []))

    expect(outcome).toEqual(expected)
    expect(() => maker.finish(change)).toThrow('run it again')
    pair.commit([maker.rollBack()])
    expect(maker.value(value)).toBe('new')
    expectEqualFiles(pair)
  })

  test('gives up a write on a thread, and goes on', async () => {
    const gate = new GatedThreads().newGate()
    const pair = pairWithWal()
    const { maker } = pair
    const { ended } = maker.beginSlow(`UPDATE t SET v = ${gate.sql}`, contextOf(new SqlSession(), true))
    await gate.reached()
    copyDirectory(maker)

    maker.files.verify?.()
    maker.discard()
    pair.write("UPDATE t SET v = v || '!'")
    gate.open()
    await ended

    expect(maker.value(value)).toBe('new!')
    expectEqualFiles(pair)
  })

  test('does not return the result of a query that was running while the index was reset', async () => {
    const gate = new GatedThreads().newGate()
    const { maker } = pairWithWal()
    const reading = maker.read(`SELECT count(*), (${value}) FROM t WHERE ${gate.sql} IS NOT NULL`)
    await gate.reached()

    copyDirectory(maker)
    runOutsideNow(maker, look)
    gate.open()

    await expect(reading).rejects.toThrow(ViewEnded)
  })

  test('stops if another program has emptied the WAL, and recovers at its next start', async () => {
    const { maker } = pairWithWal()
    await maker.sync()
    copyDirectory(maker)
    runOutsideNow(maker, 'PRAGMA wal_checkpoint(TRUNCATE)')

    expect(() => maker.value(value)).toThrow(/the WAL was truncated.*restart this member/)

    maker.crash()
    maker.start()
    expect(maker.value(value)).toBe('new')
  })
})

describe('a process that has lost its locks goes on without them', () => {
  const reopening = expect.stringContaining('reopening the database')

  /** The database file is too large for a quick copy. */
  function largePair(): PagePair {
    const pair = pairWithWal()
    pair.maker.apply(pair.maker.propose(insertPages(8500)))
    pair.maker.stop()
    pair.maker.start()
    return pair
  }

  test('until a statement on a large database has ended', async () => {
    const gate = new GatedThreads().newGate()
    const { maker } = largePair()
    const { ino } = statSync(maker.path)
    const reading = maker.read(`SELECT max(rowid) FROM t WHERE rowid < 3 AND ${gate.sql} IS NOT NULL`)
    await gate.reached()
    closeSync(openSync(maker.path, 'r'))

    maker.files.verify?.()
    maker.files.verify?.()
    gate.open()

    expect(await reading).toEqual([[2n]])
    maker.files.verify?.()
    expect(maker.problems).toEqual([expect.stringContaining('while a statement is running'), reopening])
    expect(statSync(maker.path).ino).toBe(ino)
  })

  test('until another program has closed a large database', async () => {
    const { maker } = largePair()
    const { ino } = statSync(maker.path)
    await using viewer = await startViewer(maker, look)
    closeSync(openSync(maker.path, 'r'))

    maker.files.verify?.()
    maker.apply(maker.propose("UPDATE t SET v = 'later' WHERE rowid = 1"))
    viewer.endInput()
    await viewer.succeeded()
    skipTime(1000)
    maker.files.verify?.()

    expect(maker.problems).toEqual([expect.stringContaining('while another program has the database open'), reopening])
    expect([maker.value(value), statSync(maker.path).ino]).toEqual(['later', ino])
  })

  test('until the disk has room for a copy of the WAL', () => {
    const { maker } = pairWithWal()
    const volume = smallVolume()
    volume.freeMebibytes = 0
    copyDirectory(maker)

    maker.files.verify?.()
    const whileFull = maker.value(value)
    volume.freeMebibytes = 60
    skipTime(1000)

    expect([whileFull, maker.value(value)]).toEqual(['new', 'new'])
    expect(maker.problems).toEqual([expect.stringContaining('while the disk lacks room'), reopening])
  })

  test('but does not run a checkpoint on a file that another program has open', async () => {
    const { maker } = largePair()
    const { ino } = statSync(maker.path)
    await using viewer = await startViewer(maker, look)
    maker.apply(maker.propose("UPDATE t SET v = 'later' WHERE rowid = 1"))
    closeSync(openSync(maker.path, 'r'))

    maker.idle()
    await maker.whenReady()
    viewer.endInput()
    await viewer.succeeded()

    expect(statSync(maker.path).ino).not.toBe(ino)
    expect(maker.value(value)).toBe('later')
  })

  test("but not during an operator's query", async () => {
    const { maker } = pairWithWal()
    smallVolume().freeMebibytes = 0
    copyDirectory(maker)

    await maker.storage.querySaved({ sql: value, limit: 1, timeLimit: 60_000 }, new AbortController().signal)

    expect(maker.problems.at(-1)).toMatch(/reopening the database .* because this process has lost SQLite's locks/)
  })
})

test('a copy of the directory during a checkpoint does not stop the member', async () => {
  const { maker, write } = pairWithWal()
  write(insertPages(4500))
  const retireFrames = Reflect.get(DatabaseFile.prototype, 'retireFrames')
  const spy = vi.spyOn(DatabaseFile.prototype, 'retireFrames').mockImplementation(function (this: DatabaseFile) {
    copyDirectory(maker)
    return retireFrames.call(this)
  })
  onTestFinished(() => spy.mockRestore())

  maker.idle()
  await maker.whenReady()
  maker.files.verify?.()

  expect([spy.mock.calls.length, maker.value(value)]).toEqual([1, 'new'])
})

test("another program's checkpoint that has waited for the member's own does not stop it", async () => {
  const { maker } = pairWithWal()
  const checkpoint = runOutside(maker, 'PRAGMA busy_timeout = 60000; PRAGMA wal_checkpoint(TRUNCATE)')
  await until(() => isWriteLocked(maker))

  maker.idle()
  await maker.whenReady()
  await checkpoint
  maker.files.verify?.()

  expect(maker.value(value)).toBe('new')
})

test('in the slower way, a commit with which SQLite has started the WAL over does not pass as an empty one', async () => {
  forbidWritingIndex()
  const { maker } = pairWithWal()
  copyDirectory(maker)
  const viewer = await startViewer(maker, 'PRAGMA wal_checkpoint(PASSIVE)')
  onTestFinished(async () => viewer.kill())

  // The new WAL has as many frames as the old one.
  expect(() => maker.propose("UPDATE t SET v = 'lost'")).toThrow('restart this member')
})

test("in the slower way, a query does not see a pending commit that another program's checkpoint has copied", async () => {
  forbidWritingIndex()
  const { maker, write } = pairWithWal()
  write('CREATE TABLE other (v)')
  maker.idle()
  await maker.whenReady()
  write("UPDATE t SET v = 'applied'")
  maker.propose("INSERT INTO other VALUES ('pending')")
  copyDirectory(maker)

  const viewer = await startViewer(maker, 'PRAGMA wal_checkpoint(PASSIVE)')
  onTestFinished(async () => viewer.kill())

  // The member cannot undo that commit, because the checkpoint has overwritten the earlier page.
  expect(() => maker.select('SELECT v FROM other')).toThrow('does not match its checksum')
})

describe("after a reader has obstructed the member's checkpoint, another program's checkpoint", () => {
  /** Returns the function that ends the reader, which then runs that checkpoint. */
  async function obstructCheckpoint({ maker, write }: PagePair): Promise<() => Promise<void>> {
    maker.stop()
    maker.start()
    const viewer = await startViewer(maker, 'BEGIN; SELECT count(*) FROM t')
    write("UPDATE t SET v = 'newer'")
    maker.idle()
    await maker.whenReady()

    return async () => {
      viewer.endInput()
      await viewer.succeeded()
    }
  }

  test('ends a read transaction that would go back in time', async () => {
    const pair = pairWithWal()
    const endReader = await obstructCheckpoint(pair)
    const view = pair.maker.beginRead()
    pair.write("UPDATE t SET v = 'newest'")
    pair.maker.value(value)

    await endReader()

    await expect(rowsIn(view, value)).rejects.toThrow(ViewEnded)
    expect([pair.maker.value(value), pair.maker.problems]).toEqual(['newest', []])
  })

  test('does not change what a query sees beside a pending commit', async () => {
    const pair = pairWithWal()
    const endReader = await obstructCheckpoint(pair)
    const pending = pair.maker.propose("UPDATE t SET v = 'pending'")

    await endReader()

    expect(pair.maker.value(value)).toBe('newer')
    pair.commit(pending)
    expectEqualFiles(pair)
  })
})

test('in the slower way, a look during a large commit does not hide that commit from later queries', async () => {
  forbidWritingIndex()
  const pair = pairWithWal()
  const { maker } = pair
  const change = maker.begin()
  immediately(maker.enter(() => change.execute(insertPages(1100), [], contextOf())))
  const run = maker.finish(change)

  // The commit is hidden from recovery until its last part is encoded, so the rebuilt index lacks it.
  copyDirectory(maker)
  const viewer = await startViewer(maker)
  onTestFinished(async () => viewer.kill())
  const parts = Array.from({ length: run.pages?.parts ?? 0 }, (_, position) => maker.partOf(run, position))
  pair.commit([...parts, run])

  expect(maker.value('SELECT count(*) FROM t')).toBe(1101n)
  expectEqualFiles(pair)
})

test('a statement that finds the WAL deleted while it is planned fails with SQLITE_BUSY', () => {
  const { maker } = pairWithWal()
  maker.stop()
  maker.start()
  const change = maker.begin()
  immediately(maker.enter(() => change.execute('DELETE FROM t', [], contextOf())))

  // The plan of a statement that copies rows needs a new connection.
  rmSync(`${maker.path}-wal`)
  const outcome = maker.enter(() => change.execute('INSERT INTO t SELECT 1', []))

  expect(outcome).toEqual(reopenedFailure)
})
