import { expect, test } from 'vitest'
import { recordedCommitIndex } from './recorded-commit.ts'
import { initialState } from './state.ts'

test('a recorded commit index counts only if the log has that entry', () => {
  // The log has the entries 1 to 3, and there is no snapshot. Without a usable record, the commit index is 0.
  const state = { ...initialState(), log: [{ term: 1 }, { term: 1 }, { term: 2 }] }

  expect(recordedCommitIndex(state)).toBe(0)
  expect(recordedCommitIndex({ ...state, committed: { index: 3, term: 2 } })).toBe(3)

  // The recorded entry is of term 3, but the journal has lost the record that replaced entry 3 with it.
  expect(recordedCommitIndex({ ...state, committed: { index: 3, term: 3 } })).toBe(0)
  // The recorded entry is beyond the end of the log.
  expect(recordedCommitIndex({ ...state, committed: { index: 4, term: 2 } })).toBe(0)
})
