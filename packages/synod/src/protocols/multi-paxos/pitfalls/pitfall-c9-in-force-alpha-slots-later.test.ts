import { expect, test } from 'vitest'
import { present, simpleMembership } from '../../../core/index.ts'
import { electorateAt } from '../configuration.ts'
import { commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a membership chosen in slot i governs the slots from i + α on, and a leader never proposes so far ahead that it
// does not know a slot's voters. Method: check the voters of each slot, and a leader whose proposals stay undecided.
const alpha = 4

test('the membership of slot i is in force from slot i + α on', () => {
  const memberships = [
    { index: 0, membership: simpleMembership(['a', 'b', 'c']) },
    { index: 10, membership: simpleMembership(['d']) },
  ]
  const voters = (slot: number): string => electorateAt({ memberships, decided: 10 }, slot, alpha).voters.join('')

  expect([11, 12, 13, 14, 15].map(voters)).toEqual(['abc', 'abc', 'abc', 'd', 'd'])
})

test('a leader proposes at most α slots ahead of what is decided', () => {
  const member = new OneMember(['a', 'b', 'c'], { alpha })
  member.campaign()
  member.promise('b')
  const propose = (name: string): boolean => member.paxos.propose(present(commandOf(name).command, 'it is a command'))

  // The leader's no-op takes the first of the four slots.
  expect(['v', 'w', 'x', 'y', 'z'].map(propose)).toEqual([true, true, true, false, false])

  member.settle()
  member.accepted('b', [1])
  expect(propose('y')).toBe(true)
})

test('the leader fills slots with no-ops until a change takes effect, and the old voters decide those', () => {
  const member = new OneMember(['a', 'b'], { alpha })
  member.campaign()
  member.promise('b')
  member.accepted('b', [1])

  expect(member.paxos.change([{ type: 'remove', id: 'b' }])).toEqual({ index: 2 })

  member.settle()
  expect(member.state.decided).toBe(1)

  member.accepted('b', [2])
  // Up to slot 5 b is needed; from slot 6 on a is alone.
  expect(member.state.activeMembership.membership).toMatchObject({ voters: ['a'], outgoing: ['a', 'b'] })
  expect(member.state.decided).toBe(2)

  member.accepted('b', [3, 4, 5])
  expect(member.state.decided).toBeGreaterThan(5)
  expect(member.state.activeMembership.membership).toMatchObject({ voters: ['a'], outgoing: [] })
})
