import { describe, expect, test } from 'vitest'
import { simpleMembership, type MembershipChange } from '../../../core/index.ts'
import { MembershipChangesCheck } from './membership-changes-check.ts'

// Goal: the simulator's check of membership changes reports exactly the responses that contradict the final membership.
// A response is `ok`, `rejected` or `unknown`. `verdict` describes a contradiction, or returns undefined if there is
// none. The cluster begins with a, b and c.

const add: MembershipChange = { type: 'addVoter', id: 'd', contact: '' }
const remove: MembershipChange = { type: 'remove', id: 'a' }

interface Case {
  readonly change: MembershipChange
  readonly outcome: 'ok' | 'rejected' | 'unknown'
  readonly members: string
  readonly verdict?: string
}

describe('responses to membership changes are checked against the final membership', () => {
  // `members` are the final voters, one letter each. A row without a `verdict` has no contradiction.
  const cases: readonly Case[] = [
    { change: add, outcome: 'ok', members: 'abc', verdict: 'd was added, but the members are a, b, c' },
    { change: add, outcome: 'ok', members: 'abcd' },
    {
      change: add,
      outcome: 'rejected',
      members: 'abcd',
      verdict: 'd was certainly not added, but the members are a, b, c, d',
    },
    { change: add, outcome: 'rejected', members: 'abc' },
    { change: add, outcome: 'unknown', members: 'abcd' },
    { change: add, outcome: 'unknown', members: 'abc' },
    { change: remove, outcome: 'ok', members: 'abc', verdict: 'a was removed, but the members are a, b, c' },
    { change: remove, outcome: 'ok', members: 'bc' },
    { change: remove, outcome: 'unknown', members: 'abc' },
    { change: remove, outcome: 'rejected', members: 'abc' },
    {
      change: remove,
      outcome: 'rejected',
      members: 'bc',
      verdict: 'a was certainly not removed, but the members are b, c',
    },
  ]

  test.each(cases)(
    '$change.type is $outcome, and the members are $members',
    ({ change, outcome, members, verdict }) => {
      const check = new MembershipChangesCheck()

      check.asked([change])
      check.answered([change], outcome)

      expect(check.verdict(simpleMembership(members.split('')))).toBe(verdict)
    },
  )

  test.each([
    { outcome: 'ok', verdict: 'd was added, but the members are a, b, c' },
    // The node may never have been added.
    { outcome: 'unknown', verdict: undefined },
  ] as const)('the removal is rejected after an addition whose outcome is $outcome', ({ outcome, verdict }) => {
    const check = new MembershipChangesCheck()
    const removal: MembershipChange = { type: 'remove', id: 'd' }

    check.asked([add])
    check.answered([add], outcome)
    check.asked([removal])
    check.answered([removal], 'rejected')

    expect(check.verdict(simpleMembership(['a', 'b', 'c']))).toBe(verdict)
  })

  test('a removed voter may still be outgoing, but may not become a learner', () => {
    const check = new MembershipChangesCheck()

    check.asked([remove])
    check.answered([remove], 'ok')

    // `outgoing` are the old voters of a joint membership, and `learnersNext` those that become learners when it ends.
    const joint = { ...simpleMembership(['b', 'c']), outgoing: ['a', 'b'], autoLeave: true }
    expect(check.verdict(joint)).toBeUndefined()
    expect(check.verdict({ ...joint, learnersNext: ['a'] })).toBe('a was removed, but the members are a, b, c')
  })

  test('a successful removal counts even if a duplicate request was rejected', () => {
    const check = new MembershipChangesCheck()

    for (const outcome of ['ok', 'rejected'] as const) {
      check.asked([remove])
      check.answered([remove], outcome)
    }

    expect(check.verdict(simpleMembership(['a', 'b', 'c']))).toBe('a was removed, but the members are a, b, c')
  })
})

test('a member counts as removed once its removal is both requested and decided', () => {
  // The second argument of `isRemoved` is the decided membership.
  const check = new MembershipChangesCheck()
  expect(check.isRemoved('a', simpleMembership(['b', 'c']))).toBe(false)

  check.asked([remove])
  expect(check.isRemoved('a', simpleMembership(['a', 'b', 'c']))).toBe(false)
  expect(check.isRemoved('a', simpleMembership(['b', 'c']))).toBe(true)
})
