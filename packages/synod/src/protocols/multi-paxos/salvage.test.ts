import { expect, test } from 'vitest'
import { salvage } from './salvage.ts'
import { initialState } from './state.ts'

// `salvage` extracts the commands from a member's log for disaster recovery. A command is _void_, and is never applied,
// if a value of a later term precedes it.

const command = (sequence: number) => ({ origin: 'a', sequence, checksum: 0, bytes: new Uint8Array(0) })
const accepted = ({ term, sequence, round = term }: { term: number; sequence: number; round?: number }) => ({
  ballot: { round, id: 'a' },
  value: { term, command: command(sequence) },
})

test('salvaging skips void commands, and stops at the first empty slot', () => {
  const log = [
    accepted({ term: 2, sequence: 1 }),
    accepted({ term: 1, sequence: 2, round: 3 }), // Void.
    accepted({ term: 2, sequence: 3 }),
    undefined, // An empty slot.
    accepted({ term: 2, sequence: 5 }), // Omitted.
  ]

  // The void command keeps its place in `commands`, as undefined. `omitted` counts the values after the empty slot.
  // `claimed` is the last slot that the journal records as decided, and the result reports it as `decided`.
  expect(salvage({ ...initialState(), log, claimed: 1 })).toMatchObject({
    commands: [command(1), undefined, command(3)],
    decided: 1,
    omitted: 1,
  })
})

test('salvaging stops at a value that a later leader has replaced', () => {
  const log = [
    accepted({ term: 1, sequence: 1 }),
    accepted({ term: 1, sequence: 2 }), // This member has missed what the leader of term 2 proposed here.
    accepted({ term: 2, sequence: 3 }),
  ]

  expect(salvage({ ...initialState(), log, claimed: 1 })).toMatchObject({
    commands: [command(1)],
    decided: 1,
    omitted: 2,
  })
})

/** The first value of a leader's own term. */
const noOp = (term: number) => ({ ballot: { round: term, id: 'a' }, value: { term } })
const ofTerm1 = accepted({ term: 1, sequence: 1 })
const adoptedInRound2 = accepted({ term: 1, sequence: 2, round: 2 })

// In each log, only the first slot is known to be decided.
test.each([
  ['to its end if it follows one leader', [ofTerm1, adoptedInRound2, noOp(2)], { term: 2, index: 3, unordered: 0 }],
  ["only up to a deposed leader's last value", [ofTerm1, ofTerm1, noOp(2)], { term: 1, index: 2, unordered: 1 }],
  ['without values that a leader has only adopted', [ofTerm1, adoptedInRound2], { term: 1, index: 1, unordered: 1 }],
  ['only up to a gap', [ofTerm1, undefined, ofTerm1], { term: 1, index: 1, unordered: 1 }],
])('a log is compared with others %s', (_, log, end) => {
  expect(salvage({ ...initialState(), log, claimed: 1 }).end).toEqual(end)
})
