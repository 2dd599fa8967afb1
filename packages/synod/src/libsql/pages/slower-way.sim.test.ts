import { expect, onTestFinished, test, vi } from 'vitest'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { contextOf, forbidWritingIndex, PagePair } from '../../../test/fixtures/libsql/page-members.ts'
import { SqlSession } from '../sql/session.ts'
import { nodeSqlite } from '../../sqlite/node-sqlite.ts'
import { obstacleToWritingIndex } from './file/probe.ts'
import { WalIndex } from './file/wal-index.ts'

// Goal: a member writes the WAL index only where its trial has succeeded, which is point 9 of README.md.

/** Makes writes to the WAL index have no effect, as on a file system whose mapped memory does not show them. */
function ignoreIndexWrites() {
  const writeHeader = vi.spyOn(WalIndex.prototype, 'writeHeader').mockImplementation(() => undefined)
  onTestFinished(() => writeHeader.mockRestore())
  return writeHeader
}

test.runIf(process.platform === 'linux')('the trial succeeds in an ordinary directory on Linux', () => {
  expect(obstacleToWritingIndex(folder())).toBeUndefined()
})

test('a member whose trial fails applies pages without the WAL index', () => {
  ignoreIndexWrites()
  const { follower, write } = new PagePair()

  write('INSERT INTO t VALUES (1)')

  expect(follower.select('SELECT v FROM t')).toEqual([[1n]])
})

test('outside Linux, the WAL index is not even written for a query that has lost its connection', () => {
  forbidWritingIndex()
  const writeHeader = ignoreIndexWrites()
  const { maker, commit } = new PagePair()
  const earlier = maker.propose('INSERT INTO t VALUES (1)')

  // Taking back the newest commit closes all connections.
  expect(() => maker.propose(['PRAGMA writable_schema = ON', "UPDATE sqlite_master SET sql = '('"])).toThrow('schema')
  const empty = maker.rollBack()
  maker.idle()

  expect(maker.select('SELECT v FROM t')).toEqual([])

  commit([...earlier, empty])

  expect(maker.select('SELECT v FROM t')).toEqual([[1n]])
  expect(writeHeader).not.toHaveBeenCalled()
})

test("outside Linux, a member goes on if a client's setting has spoiled the only reader of the applied state", () => {
  forbidWritingIndex()
  const { maker, write } = new PagePair()
  const session = new SqlSession()
  write('PRAGMA case_sensitive_like = ON', contextOf(session, true))
  maker.propose('INSERT INTO t VALUES (1)')
  maker.select('SELECT 1', contextOf(session))

  // The member reads the new schema with the default settings, for which it closes that reader.
  maker.files.verify?.()

  expect(maker.select('SELECT v FROM t')).toEqual([])
})

test('a member applies pages beside another connection, which keeps SQLite from rebuilding the index', () => {
  forbidWritingIndex()
  const { follower, write } = new PagePair()
  using db = new (nodeSqlite().DatabaseSync)(follower.path, { readOnly: true })
  db.exec('PRAGMA schema_version')

  write('INSERT INTO t VALUES (1)')

  expect(follower.select('SELECT v FROM t')).toEqual([[1n]])
})
