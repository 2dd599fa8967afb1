import { describe, expect, test } from 'vitest'
import { headOf, rowOf } from './mutant-table.ts'
import { mutant } from './sample-mutant.ts'

// The table of verdicts that `npm run mutants` prints.

describe('the table', () => {
  const by = {
    file: 'packages/synod/src/protocols/raft/raft.test.ts',
    id: '1',
    title: 'a leader commits',
    error: 'failed',
    meta: {},
  }

  test('aligns its columns', () => {
    const nameWidth = 'b1-commit'.length

    const lines = [
      headOf(nameWidth),
      rowOf(mutant('b1-commit'), { outcome: 'caught', by, milliseconds: 1234 }, nameWidth),
      rowOf(mutant('b6-quorum'), { outcome: 'caught', by, milliseconds: 700 }, nameWidth),
      rowOf(mutant('g7'), { outcome: 'survived', why: 'the tests pass', milliseconds: 60 }, nameWidth),
    ]

    expect(lines).toEqual([
      'mutant       time  caught by',
      'b1-commit   1.2 s  protocols/raft/raft: a leader commits',
      'b6-quorum   0.7 s  protocols/raft/raft: a leader commits',
      'g7          0.1 s  SURVIVED: the tests pass',
    ])
  })
})
