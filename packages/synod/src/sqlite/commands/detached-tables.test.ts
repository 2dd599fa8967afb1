import { describe, expect, test } from 'vitest'
import { followedBy, context, folder, open, run, save, tentatively } from '../../../test/fixtures/sqlite-store.ts'
import { openReader, recordingOf, replayOn } from '../../../test/fixtures/sqlite/interactive.ts'

// Goal: a save succeeds although an FTS4 table has work left for the COMMIT, and no longer has its name.

const create = 'CREATE VIRTUAL TABLE draft USING fts4(body)'
const automerge = "INSERT INTO draft (draft) VALUES ('automerge=8')"
/** FTS4 considers a merge only if the transaction has written more than four pages of its index. */
const fill = `INSERT INTO draft WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 300)
  SELECT 'note ' || i || hex(zeroblob(50)) FROM n`
const optimize = "INSERT INTO draft (draft) VALUES ('optimize')"
const rename = 'ALTER TABLE draft RENAME TO search'
const copy = [
  'CREATE VIRTUAL TABLE search USING fts5(body)',
  'INSERT INTO search SELECT body FROM draft',
  'DROP TABLE draft',
]
const countNotes = "SELECT count(*) AS count FROM search WHERE search MATCH 'note'"

test.each([
  { change: 'filled and renamed', transactions: [[create], [automerge], [fill], [rename]] },
  {
    change: 'optimized and dropped',
    transactions: [
      [create, fill, fill],
      [optimize, ...copy],
    ],
  },
  { change: 'rolled back', transactions: [['SAVEPOINT attempt', create, automerge, fill, 'ROLLBACK TO attempt']] },
])('the reader of recorded statements saves after a table was $change', ({ transactions }) => {
  const reader = openReader()
  for (const statements of transactions) replayOn(reader, recordingOf(statements))

  expect(() => reader.snapshot().close()).not.toThrow()
})

describe('sqlite() saves', () => {
  test.each([
    { change: 'renamed a table', statements: [create, automerge, fill, rename] },
    { change: 'dropped a table', statements: [create, automerge, fill, 'ALTER TABLE loose ADD COLUMN w', ...copy] },
  ])('after a migration has $change', ({ statements }) => {
    const store = open(folder(), followedBy(statements.join(';')))
    store.reset(1)
    tentatively(store, () => store.migrate(2, context))

    save(store, 1)

    expect(run(store, countNotes)).toEqual([{ count: 300 }])
  })
})
