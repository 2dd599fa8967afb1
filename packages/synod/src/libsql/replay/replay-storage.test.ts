import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { openReader, recordingOf, replayOn } from '../../../test/fixtures/sqlite/interactive.ts'

// Goal: a recorded transaction does what it did in the cluster that has logged it.
// Method: each line of the test data is one database's transactions, each with the checksum of all rows after it. They
// were recorded by the code of release 0.5.0, and must never change.

type History = readonly (readonly [writes: string, rowSum: number])[]

const lines = readFileSync(join(import.meta.dirname, 'testdata/histories.jsonl'), 'utf8')
  .trim()
  .split('\n')

test('each recorded transaction gives its recorded checksum, and can be saved', () => {
  for (const line of lines) {
    const reader = openReader()

    for (const [writes, rowSum] of JSON.parse(line) as History) {
      replayOn(reader, writes)
      expect(reader.writeRecorder.rowSum(), writes).toBe(rowSum)
    }

    // This fails if SQLite still counts a violated foreign key.
    reader.snapshot().close()
    reader.close()
  }
})

test('a row counts toward the checksum although the first write to its table was rolled back', () => {
  const sumAfter = (statements: string[]): number => {
    const reader = openReader()
    replayOn(reader, recordingOf(['CREATE TABLE t (v)']))
    reader.snapshot().close()

    replayOn(reader, recordingOf(statements))
    return reader.writeRecorder.rowSum()
  }
  const insert = 'INSERT INTO t VALUES (1)'

  expect(sumAfter(['SAVEPOINT s', insert, 'ROLLBACK TO s', insert])).toBe(sumAfter([insert]))
})

test('changed statistics decide the plan of the next statement', () => {
  // Each index finds another row first.
  const setup = [
    'CREATE TABLE t (x, y)',
    'INSERT INTO t VALUES (1, 2), (2, 1)',
    'CREATE INDEX by_x ON t (x)',
    'CREATE INDEX by_y ON t (y)',
    'CREATE TABLE first (x NOT NULL)',
    'ANALYZE',
  ]
  const replayWith = (goodIndex: string, expectedX: number) => (): void => {
    const statistics = `UPDATE sqlite_stat1 SET stat = iif(idx = '${goodIndex}', '10 1', '1000000 1000000')`
    const firstX = 'SELECT x FROM t WHERE x IN (1, 2) AND y IN (1, 2) LIMIT 1'
    const check = `INSERT INTO first VALUES (iif((${firstX}) = ${expectedX}, 1, NULL))`
    replayOn(openReader(), recordingOf([...setup, statistics, check]))
  }

  expect(replayWith('by_x', 1)).not.toThrow()
  expect(replayWith('by_y', 2)).not.toThrow()
})

test('a statement that fails only now is not skipped', () => {
  expect(() => replayOn(openReader(), recordingOf(['INSERT INTO missing VALUES (1)']))).toThrow('no such table')
})

test('a statement that has failed must fail again', () => {
  const writes = recordingOf(['CREATE TABLE t (v)', ['INSERT INTO t VALUES (1)', 2067]])

  expect(() => replayOn(openReader(), writes)).toThrow('succeeds when it is repeated')
})
