import { expect, test } from 'vitest'
import { salvage } from './salvage.ts'
import { initialState } from './state.ts'

const command = (sequence: number) => ({ origin: 'a', sequence, checksum: 0, bytes: new Uint8Array(0) })
const accepted = (term: number, sequence: number) => ({
  ballot: { round: term, id: 'a' },
  value: { term, command: command(sequence) },
})

test('salvaging skips void commands, and stops at the first empty slot', () => {
  // The second command is void, because one of a later term precedes it.
  const log = [accepted(2, 1), accepted(1, 2), accepted(2, 3), undefined, accepted(2, 5)]

  expect(salvage({ ...initialState(), log, claimed: 1 })).toEqual({
    commands: [command(1), undefined, command(3)],
    decided: 1,
    omitted: 1,
  })
})
