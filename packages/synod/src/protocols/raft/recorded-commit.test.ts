import { expect, test } from 'vitest'
import { recordedCommitIndex } from './recorded-commit.ts'
import { initialState } from './state.ts'

test('a recorded commit index counts only if the log has that entry', () => {
  const state = { ...initialState(), log: [{ term: 1 }, { term: 1 }, { term: 2 }] }

  expect(recordedCommitIndex(state)).toBe(0)
  expect(recordedCommitIndex({ ...state, committed: { index: 3, term: 2 } })).toBe(3)

  // The record that replaced entry 3 was lost, and so was entry 4.
  expect(recordedCommitIndex({ ...state, committed: { index: 3, term: 3 } })).toBe(0)
  expect(recordedCommitIndex({ ...state, committed: { index: 4, term: 2 } })).toBe(0)
})
