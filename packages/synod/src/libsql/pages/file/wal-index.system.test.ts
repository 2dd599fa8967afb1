import { copyFileSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { expect, onTestFinished, test } from 'vitest'
import { folder } from '../../../../test/fixtures/sqlite-store.ts'
import { insertPages } from '../../../../test/fixtures/libsql/page-members.ts'
import { nodeSqlite } from '../../../sqlite/node-sqlite.ts'
import { DatabaseFile } from './database-file.ts'
import { emptyDatabase, newImage } from './page.ts'
import { addToChecksum } from './wal-index.ts'

// Goal: SQLite reads the frames that Synod appends, and the WAL index is the one that SQLite would have made.
// Method: append frames up to and across the ends of the index's blocks, which are at the frames 4,062 and 8,158.

const rowCount = 100
/** The two headers and the state of the readers differ between two indexes of the same WAL. */
const indexHeaderBytes = 136

/** A table with one row in each page. The row's last byte is that of the page. */
class Rows {
  readonly file: DatabaseFile
  readonly db: DatabaseSync
  /** The last letter of each row. */
  readonly letters: string[] = Array.from({ length: rowCount }, () => 'x')
  private readonly pages: { readonly page: number; readonly image: Uint8Array }[]

  constructor() {
    const path = join(folder(), 'rows.sqlite')
    writeFileSync(path, emptyDatabase())
    this.file = new DatabaseFile(path, true)
    onTestFinished(() => this.file.close())

    this.db = this.file.connect({ readOnly: false })
    this.db.exec(
      `PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0; CREATE TABLE t (v); ${insertPages(rowCount)}`,
    )

    const frames = this.file.followCommits()
    const leaves = this.db
      .prepare("SELECT pageno FROM dbstat WHERE name = 't' AND pagetype = 'leaf' ORDER BY path")
      .all()
    this.pages = leaves.map(({ pageno }) => {
      const page = Number(pageno)
      return { page, image: this.file.read(page, frames.get(page) ?? 0, newImage()) }
    })
  }

  /** Makes one commit, after which the WAL has this many frames. */
  appendUpTo(lastFrame: number): void {
    const { file, pages, letters } = this
    file.beginFrames()

    for (let frame = file.frames + 1; frame <= lastFrame; frame++) {
      const row = frame % rowCount
      const { page, image } = pages[row] as (typeof pages)[number]
      const code = 97 + (frame % 23)

      letters[row] = String.fromCodePoint(code)
      file.addFrame(page, image.fill(code, -1))
    }
    file.commitFrames(file.pageCount)
  }

  /** Lets SQLite build an index for a copy of the WAL. */
  recoverCopy(): { letters: string; index: Buffer } {
    const path = join(folder(), 'copy.sqlite')
    copyFileSync(this.file.path, path)
    writeFileSync(`${path}-wal`, withValidHeader(readFileSync(`${this.file.path}-wal`)))

    using db = new (nodeSqlite().DatabaseSync)(path, { readOnly: true })
    return { letters: lettersIn(db), index: entriesOf(path) }
  }
}

/** Lets SQLite's recovery find the frames of a WAL that Synod has hidden from it. */
function withValidHeader(wal: Buffer): Buffer {
  const sum = new Int32Array(2)
  addToChecksum(sum, new Int32Array(Uint8Array.from(wal.subarray(0, 24)).buffer), 0, 6)

  wal.writeInt32BE(sum[0] as number, 24)
  return wal
}

function lettersIn(db: DatabaseSync): string {
  return String(db.prepare("SELECT group_concat(substr(v, -1), '') AS letters FROM t").get()?.['letters'])
}

/** Leaves out the zeros at the end, because Synod extends the file in larger steps than SQLite. */
function entriesOf(path: string): Buffer {
  const index = readFileSync(`${path}-shm`)
  return index.subarray(indexHeaderBytes, index.findLastIndex((byte) => byte !== 0) + 1)
}

test.each([
  { how: 'one at a time', ends: [4060, 4061, 4062, 4063, 4064, 8157, 8158, 8159, 8160] },
  { how: 'in commits that span blocks', ends: [4050, 8170] },
])('SQLite reads frames that are appended $how, and would have indexed them alike', ({ ends }) => {
  const rows = new Rows()

  for (const end of ends) {
    rows.appendUpTo(end)
    expect(lettersIn(rows.db), `after the frame ${end}`).toBe(rows.letters.join(''))
  }

  const recovered = rows.recoverCopy()
  expect(recovered.letters).toBe(rows.letters.join(''))
  expect(entriesOf(rows.file.path).equals(recovered.index)).toBe(true)
})

test.each([4063, 8159])('the index has whole pages of 64 KiB once it has the frame %i', (lastFrame) => {
  const rows = new Rows()

  rows.appendUpTo(lastFrame)

  expect(statSync(`${rows.file.path}-shm`).size % 65_536).toBe(0)
})

test("Synod finds the frames of SQLite's own commit across the end of a block", () => {
  const rows = new Rows()
  rows.appendUpTo(4050)

  rows.db.exec("UPDATE t SET v = substr(v, 1, length(v) - 1) || 'Z'")
  const frames = rows.file.followCommits()

  const lastBytes = [...frames].map(([page, frame]) => rows.file.read(page, frame, newImage()).at(-1) ?? 0)
  expect(String.fromCodePoint(...lastBytes)).toBe('Z'.repeat(rowCount))
  expect(rows.file.frames).toBe(4050 + rowCount)
})

test('appended frames replace the entries that a rolled back transaction has left in two blocks', () => {
  const rows = new Rows()
  rows.appendUpTo(4000)

  // With a small cache, SQLite writes frames before the commit.
  rows.db.exec(`PRAGMA cache_size = 5; BEGIN; ${insertPages(300)}; ROLLBACK`)
  rows.appendUpTo(4010)
  rows.appendUpTo(4070)

  expect(lettersIn(rows.db)).toBe(rows.letters.join(''))
  expect(entriesOf(rows.file.path).equals(rows.recoverCopy().index)).toBe(true)
})

test('appended frames replace the entries from before a checkpoint', () => {
  const rows = new Rows()
  rows.appendUpTo(4100)
  rows.file.allowCheckpoints()
  expect(rows.file.checkpoint()).toBe(true)
  rows.file.guardAgain()

  rows.appendUpTo(4070)

  const recovered = rows.recoverCopy()
  expect([lettersIn(rows.db), recovered.letters]).toEqual([rows.letters.join(''), rows.letters.join('')])
  expect(entriesOf(rows.file.path).equals(recovered.index)).toBe(true)
})
