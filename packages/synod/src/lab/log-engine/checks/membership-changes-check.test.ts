import { describe, expect, test } from 'vitest'
import { simpleMembership, type MembershipChange } from '../../../core/index.ts'
import { MembershipChangesCheck } from './membership-changes-check.ts'

// Goal: the simulator's check of membership changes reports exactly the responses that contradict the final membership.
// A response is `ok`, `rejected` or `unknown`. `verdict` describes a contradiction, or returns undefined if there is
// none. The cluster begins with a, b and c.

const add: MembershipChange = { type: 'addVoter', id: 'd', contact: '' }
const remove: MembershipChange = { type: 'remove', id: 'a' }

describe('responses to membership changes are checked against the final membership', () => {
  // The change, its response, the final voters (one letter each), and the violation that is expected, if any.
  const cases = [
    [add, 'ok', 'abc', 'd was added, but the members are a, b, c'],
    [add, 'ok', 'abcd', undefined],
    [add, 'rejected', 'abcd', 'd was certainly not added, but the members are a, b, c, d'],
    [add, 'rejected', 'abc', undefined],
    [add, 'unknown', 'abcd', undefined],
    [add, 'unknown', 'abc', undefined],
    [remove, 'ok', 'abc', 'a was removed, but the members are a, b, c'],
    [remove, 'ok', 'bc', undefined],
    [remove, 'unknown', 'abc', undefined],
    [remove, 'rejected', 'abc', undefined],
    [remove, 'rejected', 'bc', 'a was certainly not removed, but the members are b, c'],
  ] as const

  test.each(cases)('%o, %s, %s', (change, outcome, members, verdict) => {
    const check = new MembershipChangesCheck()

    check.asked([change])
    check.answered([change], outcome)

    expect(check.verdict(simpleMembership(members.split('')))).toBe(verdict)
  })

  test.each([
    ['ok', 'd was added, but the members are a, b, c'],
    // The node may never have been added.
    ['unknown', undefined],
  ] as const)('the removal is rejected after an addition whose outcome is %s', (outcome, verdict) => {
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
