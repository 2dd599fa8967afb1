import { expect, test } from 'vitest'
import { byzantineFaults, crashFaults } from '../../core/index.ts'
import { spareVoters } from './condition.ts'

test('counts the spare voters for each fault model, and during a membership change', () => {
  const names = ['a', 'b', 'c', 'd']
  const spare = (voters: number, down: number, { quorum } = crashFaults, outgoing: string[] = []): number =>
    spareVoters({ voters: names.slice(0, voters), outgoing }, quorum, (id) => names.indexOf(id) >= down)
  expect([spare(3, 0), spare(3, 1), spare(3, 2), spare(1, 0), spare(4, 0)]).toEqual([1, 0, -1, 0, 1])
  expect([spare(4, 0, byzantineFaults), spare(4, 1, byzantineFaults)]).toEqual([1, 0])
  expect(spare(4, 0, crashFaults, ['d', 'x'])).toBe(-1)
})
