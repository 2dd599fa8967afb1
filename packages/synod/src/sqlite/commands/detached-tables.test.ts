import { describe, expect, test } from 'vitest'
import { followedBy, context, folder, open, run, save, tentatively } from '../../../test/fixtures/sqlite-store.ts'
import { Pair } from '../../../test/fixtures/sqlite/interactive.ts'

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

describe('synod/libsql saves', () => {
  test('after a table was filled and renamed', () => {
    const pair = new Pair()
    for (const sql of [create, automerge, fill, rename]) pair.run(sql)

    pair.save()

    pair.run("INSERT INTO search VALUES ('note')", "INSERT INTO search (search) VALUES ('integrity-check')")
    pair.save()
    expect(pair.select(countNotes)).toEqual([[301n]])
  })

  test('after a table was optimized and dropped', () => {
    const pair = new Pair()
    pair.run(create, fill, fill)
    pair.save()
    pair.run('ALTER TABLE draft RENAME TO other', 'ALTER TABLE other RENAME TO draft')
    pair.run(optimize, ...copy)

    pair.save()

    expect(pair.select(countNotes)).toEqual([[600n]])
  })

  test('after the creation of a table was rolled back', () => {
    const pair = new Pair()
    pair.run('SAVEPOINT attempt', create, automerge, fill, 'ROLLBACK TO attempt')

    expect(() => pair.save()).not.toThrow()
  })

  test('and a table that was in use during that save still works', () => {
    const pair = new Pair()
    pair.run(create, automerge)
    pair.run(fill)

    pair.save()

    pair.run(fill, optimize, "INSERT INTO draft (draft) VALUES ('integrity-check')")
    pair.run("INSERT INTO draft (draft) VALUES ('merge=100,2')")
    expect(pair.select("SELECT count(*) FROM draft WHERE draft MATCH 'note'")).toEqual([[600n]])
  })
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
