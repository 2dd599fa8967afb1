import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { changeLetter } from '../../../test/fixtures/sqlite/file-damage.ts'
import { insertPages, PageMember } from '../../../test/fixtures/libsql/page-members.ts'
import { PendingCommits } from './state/pending-commits.ts'

// Goal: a write that copies a table does not replicate a damaged page of it, and a small write does not pay for that.
// See "What a maker checks" in README.md.

const precious = "INSERT INTO t VALUES ('precious' || printf('%.3000c', 'x'))"
const rebuild = (column: string, source = 't'): string[] => [
  'CREATE TABLE new (v)',
  `INSERT INTO new SELECT ${column} FROM ${source}`,
  'DROP TABLE t',
]

/** Returns a member that has run these statements on the table `t (v)`, and whose WAL is empty. */
function memberAfter(statements: readonly string[]): PageMember {
  const member = new PageMember()
  member.apply(member.propose(['CREATE TABLE t (v)', ...statements]))

  member.stop()
  member.start()
  return member
}

function countCheckedPages(): () => number {
  const spy = vi.spyOn(PendingCommits.prototype, 'readNewest')
  onTestFinished(() => spy.mockRestore())
  return () => spy.mock.calls.length
}

describe('a damaged page stops the maker', () => {
  const rows = [insertPages(20), precious, insertPages(20)]

  test.each([
    { write: 'a rebuild', setup: rows, statements: rebuild('v') },
    {
      write: 'a copy by itself',
      setup: [...rows, 'CREATE TABLE new (v)'],
      statements: ['INSERT INTO new SELECT * FROM t'],
    },
    { write: 'CREATE TABLE AS', setup: rows, statements: ['CREATE TABLE new AS SELECT * FROM t'] },
    { write: 'CREATE INDEX', setup: rows, statements: ['CREATE INDEX i ON t (v)'] },
    { write: 'REINDEX', setup: [...rows, 'CREATE INDEX i ON t (v)'], statements: ['REINDEX'] },
    {
      write: 'the rebuild of a full-text index',
      setup: [...rows, 'CREATE VIRTUAL TABLE docs USING fts5(v, content=t)'],
      statements: ["INSERT INTO docs (docs) VALUES ('rebuild')"],
    },
    {
      write: 'a copy through a view',
      setup: [...rows, 'CREATE VIEW shown AS SELECT v FROM t'],
      statements: ['CREATE TABLE new AS SELECT * FROM shown'],
    },
    {
      write: 'a copy through a temporary table',
      setup: rows,
      statements: ['CREATE TEMP TABLE kept AS SELECT v FROM t', ...rebuild('v', 'kept')],
    },
    {
      write: 'a copy of a full-text table',
      setup: [
        'CREATE VIRTUAL TABLE docs USING fts5(v, detail=none)',
        "INSERT INTO docs VALUES ('a' || 'precious' || 'A')",
      ],
      statements: ['CREATE TABLE new AS SELECT * FROM docs'],
    },
    {
      write: 'a copy of an overflow page',
      setup: ["INSERT INTO t VALUES (printf('%.9000c', 'x') || 'precious' || printf('%.9000c', 'x'))"],
      statements: ['CREATE TABLE new AS SELECT * FROM t'],
    },
    {
      write: 'a rebuild that keeps a small part of each row',
      setup: [insertPages(1000), precious, insertPages(1000)],
      statements: rebuild('substr(v, 1, 8)'),
    },
  ])('before it proposes $write', ({ setup, statements }) => {
    const member = memberAfter(setup)
    changeLetter(member.path)

    expect(() => member.propose(statements)).toThrow('does not match its checksum')
    expect(member.pending).toEqual([])
  })

  test('before it proposes a rebuild on a thread', async () => {
    const member = memberAfter([insertPages(2500), precious, insertPages(20)])
    changeLetter(member.path)

    const { ended } = member.beginSlow(rebuild('v'))

    await expect(ended).rejects.toThrow('does not match its checksum')
  })
})

test('a rebuild on a thread sees the pages of a pending commit', async () => {
  const member = memberAfter([insertPages(100)])
  const pending = member.propose(["UPDATE t SET v = 'pending' WHERE rowid < 50", insertPages(100)])

  member.apply([...pending, ...(await member.proposeSlow(rebuild('v')))])

  expect(member.value('SELECT count(*) FROM new')).toBe(200n)
})

test.each([
  'ALTER TABLE t ADD COLUMN w',
  'INSERT INTO t SELECT v FROM t WHERE rowid = 1',
  'INSERT INTO t SELECT v FROM t LIMIT 1',
  'CREATE TABLE small AS SELECT 1',
])('on a large table, %s checks only a few pages', (sql) => {
  const member = memberAfter([insertPages(3000)])
  const checkedPages = countCheckedPages()

  member.propose(sql)

  expect(checkedPages()).toBeLessThan(20)
})
