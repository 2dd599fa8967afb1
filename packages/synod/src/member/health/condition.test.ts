import { expect, test } from 'vitest'
import { byzantineFaults, crashFaults } from '../../core/index.ts'
import { spareVoters } from './condition.ts'

// `spareVoters` returns how many working voters there are beyond a quorum. It is negative if they are too few.

const names = ['a', 'b', 'c', 'd']

test.each([
  { faults: 'crash', voters: 3, down: 0, spare: 1 },
  { faults: 'crash', voters: 3, down: 1, spare: 0 },
  { faults: 'crash', voters: 3, down: 2, spare: -1 },
  { faults: 'crash', voters: 1, down: 0, spare: 0 },
  { faults: 'crash', voters: 4, down: 0, spare: 1 },
  { faults: 'Byzantine', voters: 4, down: 0, spare: 1 },
  { faults: 'Byzantine', voters: 4, down: 1, spare: 0 },
])('with $faults faults and $down of $voters voters down, $spare can be spared', ({ faults, voters, down, spare }) => {
  const { quorum } = faults === 'crash' ? crashFaults : byzantineFaults
  const membership = { voters: names.slice(0, voters), outgoing: [] }
  const running = new Set(names.slice(down))

  expect(spareVoters(membership, quorum, (id) => running.has(id))).toBe(spare)
})

test('during a membership change, the old voters need a quorum too', () => {
  const membership = { voters: names, outgoing: ['d', 'x'] }

  // All new voters work. The two old ones are a quorum only together, and x is down.
  expect(spareVoters(membership, crashFaults.quorum, (id) => id !== 'x')).toBe(-1)
})
