import { expect, test } from 'vitest'
import { digestOf, loseRecords, restore } from './durable.ts'
import { initialState } from './state.ts'

// Goal: at startup, a `repaired` record ends a repair only if the slots that it calls decided are still readable.
// Method: a member with an empty log loses records, and then reads a `repaired` record. The record's digest of the log
// matches, so only its decided slot matters. 564 stands for any slot beyond the log.

test.each([
  { decided: 0, isRepaired: true },
  { decided: 564, isRepaired: false },
])('an earlier repair that ended at slot $decided counts only if the snapshot and log reach it', (repair) => {
  const state = initialState()
  loseRecords(state)

  restore(state, { type: 'repaired', promised: state.promised, decided: repair.decided, digest: digestOf(state) })

  expect(state.repair === undefined).toBe(repair.isRepaired)
  // `claimed` is the slot up to which the member takes its log to be decided.
  expect(state.claimed).toBe(0)
})
