import { expect, test } from 'vitest'
import { at, commandEntry, entries, head } from '../../../../test/fixtures/raft/journal-records.ts'
import { loseRecords, restore } from '../../../protocols/raft/durable.ts'
import { initialState, type RaftState } from '../../../protocols/raft/index.ts'
import { raftRepairView } from '../../raft/raft-repair-view.ts'
import { compareAfterRestart } from './restart-comparison.ts'

// Goal: if a segment head ends a repair, a restart is still checked for its term, its decided index and its entries.
// Contests rarely reach that moment, so these tests replay a hand-written Raft journal.

/** The state from a journal with two entries of term 1, a record of term 3, and then a gap. */
function underRepair(): RaftState {
  const state = initialState()
  restore(state, head({ inTerm: 1, last: at(0, 0) }))
  restore(state, entries({ inTerm: 3, after: at(0, 0), terms: [1, 1] }))
  loseRecords(state)
  return state
}

/** The same journal, and a later head which shows that the gap held nothing. */
function repairedByHead(): RaftState {
  const state = underRepair()
  restore(state, head({ inTerm: 3, last: at(2, 1) }))
  return state
}

function compare(after: RaftState, recordedDecided = 0): string | undefined {
  const member = { state: repairedByHead(), durable: underRepair() }
  return compareAfterRestart(raftRepairView, member, { after, mayHaveLostRecords: false, recordedDecided })
}

test('a restart may find that a head has ended the repair', () => {
  expect(compare(repairedByHead())).toBeUndefined()
})

test('such a restart must still have its term, its decided index and its entries', () => {
  const olderTerm = { ...repairedByHead(), currentTerm: 2 }
  const otherEntry = { ...repairedByHead(), log: [commandEntry(1, 0), commandEntry(2, 7)] }
  const recordedDecided = 2

  expect(compare(olderTerm)).toBe('starts in term 2, after 3')
  expect(compare(repairedByHead(), recordedDecided)).toBe('has decided 0, although it recorded 2')
  expect(compare(otherEntry)).toBe('lacks its durable entry 2')
})
