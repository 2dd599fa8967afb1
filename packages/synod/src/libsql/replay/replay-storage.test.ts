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

test('a statement that fails only now is not skipped', () => {
  expect(() => replayOn(openReader(), recordingOf(['INSERT INTO missing VALUES (1)']))).toThrow('no such table')
})

test('a statement that has failed must fail again', () => {
  const writes = recordingOf(['CREATE TABLE t (v)', ['INSERT INTO t VALUES (1)', 2067]])

  expect(() => replayOn(openReader(), writes)).toThrow('succeeds when it is repeated')
})
