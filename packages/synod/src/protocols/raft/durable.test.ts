import { expect, test } from 'vitest'
import { at, entries, hardState, head } from '../../../test/fixtures/raft/journal-records.ts'
import { present, simpleMembership } from '../../core/index.ts'
import { connectLogToSnapshot, loseRecords, restore } from './durable.ts'
import type { Durable } from './messages.ts'
import { initialState } from './state.ts'

// Replaying a journal yields a log that this member really had. The tests restore hand-written records.
//
// A journal consists of segments, and old ones are deleted. So each segment begins with a _head_: a checkpoint that
// says where the log ended in memory. A head is written ahead of the records that are still queued for the disk, so
// older records may follow it. For example:
//
// 1. The member gets entry 59 of term 2, and queues its record.
// 2. A leader of term 3 replaces the entries from 58 on. That record is queued too.
// 3. A segment begins. Its head already shows the new log, but the record from step 1 comes next, and must be ignored.
//
// `at(index, term)` is an entry's position. `entries` builds a record that was written in the term `inTerm`, and that
// appends one entry for each of the `terms`. In the restored state, `compacted` is the entry after which the log
// begins, and `repair` is set if records were lost. Entries _attach_ if the log has the entry before them.

/** Restores the records, and returns where the log begins, the terms of its entries, and any repair. */
function replay(...records: Durable[]): { compacted: unknown; terms: readonly number[]; repair: unknown } {
  const state = initialState()
  for (const record of records) restore(state, record)
  return { compacted: state.compacted, terms: state.log.map(({ term }) => term), repair: state.repair }
}

test('queued entries that a newer leader replaced before the head was written are ignored', () => {
  // The head says that entry 58 has term 3. The queued records continue from an entry 58 of term 2.
  const newHead = head({ inTerm: 3, last: at(58, 3) })
  const replaced59 = entries({ inTerm: 2, after: at(58, 2), terms: [2] })
  const replaced60 = entries({ inTerm: 2, after: at(59, 2), terms: [2] })
  expect(replay(newHead, replaced59, replaced60)).toEqual({ compacted: at(58, 3), terms: [], repair: undefined })

  // The newer leader's own entries 58 and 59 are restored.
  const replacement = entries({ inTerm: 3, after: at(57, 2), terms: [3, 3] })
  expect(replay(newHead, replaced59, replacement)).toEqual({ compacted: at(57, 2), terms: [3, 3], repair: undefined })
})

test('they are also ignored if their replacement has an older term, as in Figure 8', () => {
  // As in that figure of the Raft paper, the leader of term 6 has replaced an entry 10 of term 5 with one of term 4.
  const restored = replay(
    head({ inTerm: 6, last: at(10, 4) }),
    entries({ inTerm: 5, after: at(10, 5), terms: [5] }),
    entries({ inTerm: 6, after: at(10, 4), terms: [6] }),
  )

  expect(restored).toEqual({ compacted: at(10, 4), terms: [6], repair: undefined })
})

test('queued entries from before the head are restored, with the entries that follow them', () => {
  // The queued records hold the entries 58 to 60, and lead up to the very entry that the head names.
  const restored = replay(
    head({ inTerm: 3, last: at(60, 3) }),
    entries({ inTerm: 2, after: at(57, 2), terms: [2, 2] }),
    entries({ inTerm: 3, after: at(59, 2), terms: [3] }),
  )

  expect(restored).toEqual({ compacted: at(57, 2), terms: [2, 2, 3], repair: undefined })
})

test('queued entries that are still in the log are restored if the earlier segments exist too', () => {
  // The first head is that of the earlier segment. The entries 59 and 60 were still queued when the second was written.
  const restored = replay(
    head({ inTerm: 2, last: at(58, 2) }),
    head({ inTerm: 3, last: at(60, 3) }),
    entries({ inTerm: 2, after: at(58, 2), terms: [2] }),
    entries({ inTerm: 3, after: at(59, 2), terms: [3] }),
  )

  expect(restored).toEqual({ compacted: at(58, 2), terms: [2, 3], repair: undefined })
})

test("entries of the head's own term that do not attach are reported as damage", () => {
  // The entries 59 and 60 are missing, and no newer leader explains that.
  const records = [head({ inTerm: 3, last: at(58, 3) }), entries({ inTerm: 3, after: at(60, 3), terms: [3] })]

  expect(() => replay(...records)).toThrow('entries after 60 attach to the log')
})

// A repair may end at any entry of a term after `repair.term`. The member has acknowledged such entries since its first
// repair, so the second one must not end there.
test('a repair that new damage has undone does not keep its old term', () => {
  const state = initialState()
  restore(state, head({ inTerm: 1, last: at(0, 0) }))
  loseRecords(state)
  const firstRepair = { ...present(state.repair, 'the loss begins a repair'), term: 1, noted: true }

  restore(state, { type: 'repairing', ...hardState(1), repair: firstRepair })
  restore(state, { type: 'repaired', ...hardState(2), last: at(3, 2), snapshot: undefined })

  expect(state.repair).toMatchObject({ through: 3, term: undefined })
})

test('a repair does not end with an empty log if the first head is lost', () => {
  const state = initialState()
  loseRecords(state)

  restore(state, { type: 'repaired', ...hardState(1), last: at(0, 0), snapshot: undefined })
  restore(state, entries({ inTerm: 1, after: at(0, 0), terms: [1, 1] }))

  expect(state.repair).toMatchObject({ through: 2 })
})

test("entries that a snapshot has replaced are dropped, although the snapshot's own record is lost", () => {
  const state = initialState()
  const snapshot = { ...at(1, 2), membership: simpleMembership(['a']) }
  restore(state, head({ inTerm: 0, last: at(0, 0) }))
  restore(state, entries({ inTerm: 1, after: at(0, 0), terms: [1, 1] }))
  loseRecords(state)
  restore(state, { type: 'repaired', ...hardState(2), last: at(1, 2), snapshot })

  connectLogToSnapshot(state)

  expect(state).toMatchObject({ compacted: at(1, 2), log: [] })
})
