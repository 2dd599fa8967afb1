import { expect, test } from 'vitest'
import { simpleMembership, type Membership, type MembershipChange } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { mergeContact } from '../../member/membership/contact.ts'
import { removedNamesIn, withRemovedNames, withToken } from './removed-names.ts'

const contactOf = (name: string): string => writeContact({ name, peerUrls: [`http://${name}:1`] })
const initial = simpleMembership(['a', 'b', 'c'], { a: contactOf('a'), b: contactOf('b'), c: contactOf('c') })

const removal = (id: string): MembershipChange => ({ type: 'remove', id })
const byOperator = (name: string): MembershipChange => ({
  type: 'addVoter',
  id: `${name}-000000000001`,
  contact: contactOf(name),
})
const atOwnRequest = (name: string): MembershipChange => ({
  type: 'addVoter',
  id: `${name}-000000000002`,
  contact: withToken(contactOf(name), 'token'),
})

/** Revises the changes as the leader does, and returns the membership that they lead to. */
function after(membership: Membership, ...changes: MembershipChange[]): Membership {
  const revised = withRemovedNames(changes, membership)
  if ('code' in revised) throw new Error(revised.message)

  const contacts = new Map(Object.entries(membership.contacts))
  for (const change of revised) {
    if (change.type === 'remove') contacts.delete(change.id)
    else if ('contact' in change) contacts.set(change.id, mergeContact(contacts.get(change.id), change.contact ?? ''))
  }
  return simpleMembership([...contacts.keys()], Object.fromEntries(contacts))
}

test('a removed name cannot add itself', () => {
  const withoutC = after(initial, removal('c'))

  expect(withRemovedNames([atOwnRequest('c')], withoutC)).toMatchObject({
    message: expect.stringContaining('an operator has removed c'),
  })
})

test('an operator can add a removed name, which may then be replaced', () => {
  const added = after(after(initial, removal('c')), byOperator('c'))

  const replaced = after(added, removal('c-000000000001'), atOwnRequest('c'))

  expect(replaced.voters).toEqual(['a', 'b', 'c-000000000002'])
  expect(removedNamesIn(replaced)).toEqual([])
})

test('a removed name is remembered after all members of that time have been replaced', () => {
  const withoutC = after(initial, removal('c'))

  const renewed = after(withoutC, removal('a'), atOwnRequest('a'), removal('b'), atOwnRequest('b'))

  expect(removedNamesIn(renewed)).toEqual(['c'])
})

test('a name cannot be added twice', () => {
  expect(withRemovedNames([atOwnRequest('b')], initial)).toMatchObject({ code: 'exists' })
  expect(withRemovedNames([byOperator('b')], initial)).toMatchObject({ code: 'exists' })
})

test('beyond 64 removed names, the oldest is forgotten', () => {
  const names = Array.from({ length: 65 }, (_, index) => `n${index}`)
  let membership = initial

  for (const name of names) membership = after(after(membership, byOperator(name)), removal(`${name}-000000000001`))

  expect(removedNamesIn(membership)).toEqual(names.slice(1))
})
