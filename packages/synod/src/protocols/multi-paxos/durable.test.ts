import { expect, test } from 'vitest'
import { digestOf, loseRecords, restore } from './durable.ts'
import { initialState } from './state.ts'

// Goal: a recovery trusts an earlier repair only if the records that it depended on are still readable.
// Method: the writer and the reader both have an empty log after their snapshot, so their digests are equal.

test.each([
  { decided: 0, isRepaired: true },
  { decided: 564, isRepaired: false },
])('an earlier repair that ended at slot $decided counts only if the snapshot and log reach it', (repair) => {
  const state = initialState()
  loseRecords(state)

  restore(state, { type: 'repaired', promised: state.promised, decided: repair.decided, digest: digestOf(state) })

  expect(state.repair === undefined).toBe(repair.isRepaired)
  expect(state.claimed).toBe(0)
})
