import { expect, test } from 'vitest'
import { oneTableMachine, run, type Rows } from '../../../test/fixtures/replicate/table-storage.ts'
import { crc32 } from '../../core/index.ts'
import { rulesAt, usualCommandRules } from '../log/levels.ts'

const keysOf = (rows: Pick<Rows, 'range'>): unknown[] =>
  Array.from(rows.range({ reverse: 'false' as never }), ([key]) => key)

test.each([
  { level: 2, inCommand: [2, 1] },
  { level: 3, inCommand: [1, 2] },
])(
  "`reverse: 'false'` goes forward in a read, and in a command from level 3 (level $level)",
  ({ level, inCommand }) => {
    const rules = { cluster: rulesAt(level), command: usualCommandRules }
    const storage = oneTableMachine.open({ directory: undefined, isByzantine: false, checksum: crc32, rules })
    for (const key of [1, 2]) run(storage, (rows) => rows.set(key, 0))

    expect(run(storage, keysOf)).toEqual(inCommand)
    expect(keysOf(storage.state.rows)).toEqual([1, 2])
  },
)
