import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { checkpointOf, digestOf, loseRecords, restore } from './durable.ts'
import { initialState } from './state.ts'

// A member that has lost journal records is under repair (`state.repair` is set) until its peers have restored them.
// It then writes a `repaired` record, with a digest of its log and its last decided slot.
//
// Goal: at startup, such a record ends the repair only if its decided slots are still readable. Method: a member with
// an empty log loses records, and then reads a `repaired` record whose digest matches.

/** The log is empty, so any slot above 0 would do. The digest skips missing slots, and cannot reveal this one. */
const slotBeyondLog = 564

test.each([
  { decided: 0, endsRepair: true },
  { decided: slotBeyondLog, endsRepair: false },
])(
  'an earlier repair that ended at slot $decided counts only if the snapshot and log reach it',
  ({ decided, endsRepair }) => {
    const state = initialState()
    loseRecords(state)

    restore(state, { type: 'repaired', promised: state.promised, decided, digest: digestOf(state) })

    expect(state.repair === undefined).toBe(endsRepair)
    // In neither case does the member take any slot of its log to be decided.
    expect(state.claimed).toBe(0)
  },
)

test('the first readable checkpoint drops the decided slots of earlier records together with their log', () => {
  const state = initialState()
  const { promised } = state
  const memberships = [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }]

  // The first checkpoints are lost, but the records of a whole repair are readable.
  loseRecords(state)
  const { repair } = state
  restore(state, {
    type: 'accepted',
    promised,
    decided: 0,
    accepted: [{ slot: 1, ballot: promised, value: { term: 0 } }],
  })
  restore(state, { type: 'repaired', promised, decided: 1, digest: digestOf(state) })
  // The member has lost its log again later, and written this checkpoint during its next repair.
  restore(state, { ...checkpointOf(initialState()), memberships, repair })

  // A decided slot without a value would stop the member at every start.
  expect(state).toMatchObject({ log: [], claimed: 0, repair })
})
