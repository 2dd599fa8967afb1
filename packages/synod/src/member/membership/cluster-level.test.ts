import { expect, test } from 'vitest'
import { simpleMembership } from '../../core/index.ts'
import { LevelSupport } from './cluster-level.ts'
import { writeContact } from './contact.ts'

// The cluster level says which formats are in force, and may be raised once the members support the next one. Here,
// this release supports level 2.
const support = new LevelSupport(2)

/** Returns a membership whose members have published these features. One with undefined has never started. */
function membershipWith(features: Record<string, string[] | undefined>, learners: string[] = []) {
  const contacts = Object.entries(features).map(([name, published]) => {
    const contact = published === undefined ? { name } : { name, disk: 'disk', features: published }
    return [name, writeContact(contact)]
  })
  const voters = Object.keys(features).filter((name) => !learners.includes(name))
  return { ...simpleMembership(voters), learners, contacts: Object.fromEntries(contacts) }
}

test('a member supports the level that it publishes, or else none', () => {
  const membership = membershipWith({
    thisRelease: [support.feature],
    laterRelease: ['level:7'],
    withoutLevel: ['users'],
    neverStarted: undefined,
  })

  expect(support.of(membership, 'thisRelease')).toBe(2)
  expect(support.of(membership, 'laterRelease')).toBe(7)
  expect(support.of(membership, 'withoutLevel')).toBe(0)
  expect(support.of(membership, 'neverStarted')).toBeUndefined()
})

test('one member that lacks a level prevents the raise, even if it does not vote', () => {
  const learners = ['c']
  const membership = membershipWith({ a: ['level:2'], b: ['level:2'], c: ['level:1'] }, learners)

  expect(support.membersBelow(membership, 2)).toEqual(['c'])
  expect(support.mayRaise(membership, 2)).toBe(false)
  expect(support.mayRaise(membership, 1)).toBe(true)
})

test('members that have never started prevent the raise only if they are half of the voters', () => {
  const mostStarted = membershipWith({ a: ['level:2'], b: ['level:2'], c: undefined })
  const halfStarted = membershipWith({ a: ['level:2'], b: undefined })

  expect(support.mayRaise(mostStarted, 2)).toBe(true)
  expect(support.mayRaise(halfStarted, 2)).toBe(false)
})
