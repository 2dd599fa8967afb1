import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs'
import { describe, expect, onTestFinished, test } from 'vitest'
import { changeLetter, shorten } from '../../../test/fixtures/sqlite/file-damage.ts'
import { chunksOf, contextOf, insertPages, PagePair } from '../../../test/fixtures/libsql/page-members.ts'
import { StorageFailure } from '../../machine/index.ts'
import { immediately } from '../../platform/eventual.ts'
import { nodeSqlite } from '../../sqlite/node-sqlite.ts'
import { frameBytes } from './file/frame-writer.ts'
import { addToChecksum } from './file/wal-index.ts'

// Goal: a member whose pages differ from the cluster's stops, and does not spread them. That is point 3 of README.md.

/** Returns two members whose database files have one row, and whose WALs are empty. */
function pairWithRow(): PagePair {
  const pair = new PagePair()
  pair.write("INSERT INTO t VALUES ('precious')")

  for (const member of [pair.maker, pair.follower]) {
    member.stop()
    member.start()
  }
  return pair
}

/** Gives the last frame of a WAL the checksum of its content. */
function withLastFrameValid(wal: Buffer): Buffer {
  const start = wal.length - frameBytes
  const words = new Int32Array(Uint8Array.from(wal.subarray(start)).buffer)
  const sum = Int32Array.of(wal.readInt32BE(start - frameBytes + 16), wal.readInt32BE(start - frameBytes + 20))

  addToChecksum(sum, words, 0, 2)
  addToChecksum(sum, words, 6, words.length)
  wal.writeInt32BE(sum[0] as number, start + 16)
  wal.writeInt32BE(sum[1] as number, start + 20)
  return wal
}

describe('a damaged page', () => {
  test('stops the maker before it proposes a change to that page', () => {
    const { maker } = pairWithRow()
    changeLetter(maker.path)

    const propose = (): unknown => maker.propose("UPDATE t SET v = v || '!'")

    expect(propose).toThrow('does not match its checksum')
    expect(maker.pending).toEqual([])
  })

  test('stops the maker although the WAL has a sound copy, if a checkpoint has made SQLite use the damaged one', async () => {
    const { maker, write } = new PagePair()
    write("INSERT INTO t VALUES ('precious')")

    // Closing a descriptor of the file would drop SQLite's locks, and the member would then replace its WAL.
    const file = openSync(maker.path, 'r+')
    onTestFinished(() => closeSync(file))

    using reader = new (nodeSqlite().DatabaseSync)(maker.path, { readOnly: true })
    reader.exec('BEGIN; PRAGMA schema_version')
    maker.idle()
    await maker.whenReady()
    writeSync(file, 'v', readFileSync(file).indexOf('precious') + 3)

    expect(() => maker.propose('INSERT INTO t VALUES (1)')).toThrow('does not match its checksum')
  })

  test('stops a follower that applies a change to that page', () => {
    const { follower, write } = pairWithRow()
    changeLetter(follower.path)

    expect(() => write('INSERT INTO t VALUES (1)')).toThrow('does not match its checksum')
  })

  test('is not sent in a snapshot', () => {
    const { maker } = pairWithRow()
    changeLetter(maker.path)

    expect(() => chunksOf(maker.storage.snapshot())).toThrow(StorageFailure)
  })

  test('is found by the start after a crash', () => {
    const { maker } = pairWithRow()
    maker.crash()
    changeLetter(maker.path)

    expect(() => maker.start()).toThrow(/does not match its checksum.*restore the archive or a backup/)
  })

  test('is found by the scan in the background', () => {
    const { maker } = pairWithRow()
    changeLetter(maker.path)

    const idleForTenSeconds = (): void => {
      for (let second = 0; second < 10; second++) maker.idle()
    }

    expect(idleForTenSeconds).toThrow('does not match its checksum')
  })
})

test('a page that a partial checkpoint has skipped because of an undone commit does not count as damaged', async () => {
  const { maker, follower, write, commit } = new PagePair()
  const kept = maker.propose("INSERT INTO t VALUES ('kept')")
  using reader = new (nodeSqlite().DatabaseSync)(maker.path, { readOnly: true })
  reader.exec('BEGIN; PRAGMA schema_version')

  const undone = maker.begin()
  maker.enter(() => immediately(undone.execute("UPDATE t SET v = 'undone'", [], contextOf(undefined, true))))
  commit([...kept, maker.rollBack()])
  maker.idle()
  await maker.whenReady()

  write("UPDATE t SET v = v || '!'")

  expect(follower.value('SELECT v FROM t')).toBe('kept!')
})

describe("a change to the maker's WAL", () => {
  const changes = [
    { change: 'a changed byte', apply: changeLetter, problem: 'does not match its checksum' },
    { change: 'a lost end', apply: shorten, problem: 'is missing' },
  ]
  const sizes = [0, 100, 1100]

  test.each(
    sizes.flatMap((pageCount) => changes.map(({ change, apply, problem }) => ({ change, apply, problem, pageCount }))),
  )('is not replicated: $change in a commit with $pageCount more pages', ({ apply, problem, pageCount }) => {
    const { maker } = new PagePair()
    const change = maker.begin()
    maker.enter(() => {
      immediately(change.execute(insertPages(pageCount), []))
      immediately(change.execute("INSERT INTO t VALUES ('precious')", []))
      immediately(change.flush())
    })

    apply(`${maker.path}-wal`)
    const encodeAll = (): void => {
      const run = maker.finish(change)
      for (let position = 0; position < (run.pages?.parts ?? 0); position++) maker.partOf(run, position)
    }

    expect(encodeAll).toThrow(problem)
  })

  test('is not replicated: the frames of an earlier transaction, where the disk has lost a write', () => {
    const { maker } = new PagePair()
    const walPath = `${maker.path}-wal`
    const change = maker.begin()
    maker.enter(() => {
      immediately(change.execute("INSERT INTO t VALUES ('precious')", []))
      immediately(change.flush())
    })

    // The frame is valid by itself, and follows the one before it.
    changeLetter(walPath)
    writeFileSync(walPath, withLastFrameValid(readFileSync(walPath)), { flag: 'r+' })

    expect(() => maker.finish(change)).toThrow('is not the one that SQLite has committed')
  })

  test('is not replicated: a byte of the previous commit, which another client has then read', () => {
    const { maker, write } = new PagePair()
    write("INSERT INTO t VALUES ('precious')")

    changeLetter(`${maker.path}-wal`)

    expect(() => maker.propose('INSERT INTO t VALUES (1)')).toThrow('does not match its checksum')
  })
})

test.each([1, 1100])('a member that has missed a transaction stops at the next, which adds %i pages', (pageCount) => {
  const { maker, follower, write } = new PagePair()
  write('CREATE TABLE other (v)')
  maker.apply(maker.propose('INSERT INTO other VALUES (1)'))

  expect(() => write(insertPages(pageCount))).toThrow("differs from the one in the cluster's log")
  expect(follower.index).toBeLessThan(maker.index)
})

test("a member stops if a run's size of the database has grown in its memory", () => {
  const { maker, follower } = new PagePair()
  const [run] = maker.propose('INSERT INTO t VALUES (1)')
  const bytes = Buffer.from(run?.type === 'run' ? (run.pages?.bytes ?? []) : [])

  bytes.writeUInt32LE(500, 1)

  expect(() => follower.apply([{ type: 'run', stamp: 0, pages: { parts: 0, bytes } }])).toThrow('lacks its last page')
})

test('a snapshot that was damaged on its way is refused, and the database stays as it was', () => {
  const { maker, follower } = pairWithRow()
  const snapshot = Buffer.concat(chunksOf(maker.storage.snapshot()))
  snapshot.write('v', snapshot.indexOf('precious') + 3)

  expect(() => follower.install([snapshot], maker.index)).toThrow('does not match its checksum')
  expect(follower.value('SELECT v FROM t')).toBe('precious')
})
