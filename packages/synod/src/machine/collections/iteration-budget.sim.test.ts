import { expect, test } from 'vitest'
import { oneTableMachine, run, type Rows } from '../../../test/fixtures/replicate/table-storage.ts'
import { crc32 } from '../../core/index.ts'
import { rulesAt, usualCommandRules } from '../log/levels.ts'

// Goal: a command whose iteration would never end is rejected, but a long one is not. An iteration may read 16 MiB, and
// after that ten times the table's size. Rows of 1 MiB soon reach those limits. `run` applies a function of the table
// as a command, and commits it or rolls it back.
//
// The limits apply from _cluster level_ 1 on. A cluster that is upgraded from an earlier release stays at level 0 until
// the upgrade is finalized. `rulesAt(level)` returns the rules of a level.

const oneMebibyte = 'x'.repeat(2 ** 20)

/**
 * Keeps moving the only row one key ahead of the iteration, until the row has the key 30. That reads 30 MiB, which is
 * more than the 16 + 10 MiB that are allowed for a table with one such row.
 */
function moveRowAhead(rows: Rows): void {
  for (const [key] of rows.range({ to: 30 })) {
    rows.delete(key)
    rows.set(Number(key) + 1, oneMebibyte)
  }
}

test('a command that keeps moving entries ahead of its iteration is rejected, once the upgrade is finalized', () => {
  // The storage keeps this object, so the test can change the level while the storage is open.
  const rules = { cluster: rulesAt(1), command: usualCommandRules }
  const storage = oneTableMachine.open({ directory: undefined, isByzantine: false, checksum: crc32, rules })
  run(storage, (rows) => rows.set(0, oneMebibyte))

  // Level 1 rejects the command.
  expect(() => run(storage, moveRowAhead)).toThrow('table rows keeps reaching entries that were added meanwhile')
  expect(storage.state.rows.has(0)).toBe(true)

  // Level 0 has no limit.
  rules.cluster = rulesAt(0)
  run(storage, moveRowAhead)
  expect(storage.state.rows.has(30)).toBe(true)
})

test('an iteration that adds nothing may read more than 16 MiB', () => {
  const rules = { cluster: rulesAt(1), command: usualCommandRules }
  const storage = oneTableMachine.open({ directory: undefined, isByzantine: false, checksum: crc32, rules })
  for (let key = 0; key < 20; key++) run(storage, (rows) => rows.set(key, oneMebibyte))

  const rowsRead = run(storage, (rows) => [...rows].length)

  expect(rowsRead).toBe(20)
})
