import { readdirSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import zlib from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { keeperOf } from '../../../test/fixtures/sqlite/digests.ts'
import { openWith } from '../../../test/fixtures/sqlite-runs.ts'
import { context, folder, followedBy, open, run, save, tentatively } from '../../../test/fixtures/sqlite-store.ts'

// Goal: the memory that a statement takes does not grow with its rows. The tests measure the heap in the middle of a
// statement, from a function that it calls. Each statement would hold 5 MB or more if it kept its rows.

const growthMax = 3_000_000

setFlagsFromString('--expose-gc')
const collectGarbage = runInNewContext('gc') as () => void

function liveBytes(): number {
  collectGarbage()
  return process.memoryUsage().heapUsed
}

/** Measures by how much the heap grows from the first call of `tick` to a later one. */
class HeapProbe {
  /** NaN until that call, so that a test fails if it never happens. */
  growth = NaN
  private readonly lastCall: number
  private calls = 0
  private bytesAtFirstCall = 0

  constructor(lastCall: number) {
    this.lastCall = lastCall
  }

  tick(): void {
    this.calls++
    if (this.calls === 1) this.bytesAtFirstCall = liveBytes()
    if (this.calls === this.lastCall) this.growth = liveBytes() - this.bytesAtFirstCall
  }
}

/** Calls `tick` for each value that a checksum hashes, if `isCounted` accepts it. */
function probeHashes(probe: HeapProbe, isCounted: (data: unknown) => boolean): void {
  const { crc32 } = zlib
  const useCrc32 = (replacement: typeof crc32): void => {
    zlib.crc32 = replacement
    syncBuiltinESMExports()
  }
  onTestFinished(() => useCrc32(crc32))

  useCrc32((data, sum) => {
    if (isCounted(data)) probe.tick()
    return crc32(data, sum)
  })
}

const numbers = (count: number): string =>
  `WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT ${count})`
const insertTexts = (count: number, length: number): string =>
  `${numbers(count)} INSERT INTO loose SELECT printf('%.${length}c', 'x') FROM n`
const isLongText = (data: unknown): boolean => typeof data === 'string' && data.length > 1000

test('a statement does not keep the rows that it changes, however large they are', () => {
  const store = open()
  const probe = new HeapProbe(120)
  probeHashes(probe, isLongText)

  run(store, insertTexts(120, 100_000))

  expect(probe.growth).toBeLessThan(growthMax)
})

test("a migration's checksum does not keep the rows that it reads", () => {
  const store = open(undefined, followedBy(insertTexts(120, 100_000)))
  const probe = new HeapProbe(120)
  probeHashes(probe, isLongText)

  tentatively(store, () => store.migrate(2, context))

  expect(probe.growth).toBeLessThan(growthMax)
})

test("an R*Tree's checksum does not keep the changes that it has decoded", () => {
  const rowCount = 10_000
  const store = openWith('CREATE VIRTUAL TABLE boxes USING rtree (id, low, high)')
  run(store, `${numbers(rowCount)} INSERT INTO boxes SELECT i, i, i FROM n`)

  // The table's name is hashed for each changed row.
  const probe = new HeapProbe(1 + rowCount)
  probe.tick()
  probeHashes(probe, (data) => data === 'boxes_rowid')
  keeperOf(store).extraSums()

  expect(probe.growth).toBeLessThan(growthMax)
})

test('a statement keeps neither its random blobs nor its random numbers in the heap', () => {
  const store = open()
  const rowCount = 60_000
  const blobBytes = 16
  const probe = new HeapProbe(rowCount * blobBytes)
  const random = (): number => {
    probe.tick()
    return 0.5
  }

  const sql = `${numbers(rowCount)} SELECT count(randomblob(${blobBytes})) FROM n`
  tentatively(store, () => store.apply((db) => db.prepare(sql).run(), { ...context, random }))

  expect(probe.growth).toBeLessThan(growthMax)
})

/** Returns the sizes of the temporary files that SQLite has in this directory. It deletes them as it opens them. */
function temporaryFileSizes(directory: string): number[] {
  const descriptors = readdirSync('/proc/self/fd').map((name) => `/proc/self/fd/${name}`)
  return descriptors.flatMap((path) => {
    // The descriptor with which the list was read is closed by now.
    const size = statSync(path, { throwIfNoEntry: false })?.size
    const isTemporary = size !== undefined && readlinkSync(path).startsWith(`${realpathSync(directory)}/etilqs_`)
    return isTemporary ? size : []
  })
}

test('the queued rows take limited space in the data directory, which is given back at the next save', () => {
  const directory = folder()
  const store = open(directory)

  // This writes 20 MB. The queue has at most 128 of the rows, and SQLite caches 2 MB of it.
  run(store, insertTexts(400, 50_000))
  const largestBefore = Math.max(...temporaryFileSizes(directory))
  save(store, 1)

  expect(largestBefore).toBeGreaterThan(3_000_000)
  expect(largestBefore).toBeLessThan(10_000_000)
  expect(Math.max(...temporaryFileSizes(directory))).toBeLessThan(100_000)
})
