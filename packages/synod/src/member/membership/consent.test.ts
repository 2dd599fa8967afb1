import { expect, test } from 'vitest'
import { consentIn, mayReplaceContact, signerIn, writeConsent, writeContactWithKey } from './consent.ts'
import { mergeContact } from './contact.ts'

// In a Byzantine cluster, a member publishes its consent to a membership change in its contact, which is its metadata
// as JSON. The contact also has its public key, as `signer`.

test('consent is merged into a contact, and replaces the previous consent', () => {
  const change = { type: 'addVoter', id: 'e', contact: writeContactWithKey(['http://e:2380'], 'key') } as const

  const contact = mergeContact('{"v":1,"name":"a"}', writeConsent(change))
  expect(consentIn(contact)).toEqual(change)
  expect(signerIn(change.contact)).toBe('key')

  const other = mergeContact(contact, writeConsent({ type: 'remove', id: 'b' }))
  expect(consentIn(other)).toEqual({ type: 'remove', id: 'b' })
})

test.each([
  ['nothing', '{"v":1}'],
  ['a string', '{"v":1,"consent":"remove b"}'],
  ['no id', '{"v":1,"consent":{"type":"remove"}}'],
  ['another kind of change', '{"v":1,"consent":{"type":"update","id":"b","contact":"{}"}}'],
  ['an unreadable contact', '{"v":1,"consent":{"type":"addVoter","id":"e","contact":"e"}}'],
  ['no contact at all', 'x'],
])('invalid consent is ignored: %s', (_, contact) => {
  expect(consentIn(contact)).toBe(undefined)
})

test('a member cannot replace the key that the others consented to', () => {
  const known = writeContactWithKey(['http://e:2380'], 'key')

  const withSameKey = mergeContact(known, '{"v":1,"name":"e"}')
  const withOtherKey = mergeContact(known, '{"v":1,"signer":"other"}')
  const withoutKey = '{"v":1,"name":"e"}'

  expect(mayReplaceContact(withSameKey, known)).toBe(true)
  expect(mayReplaceContact(withOtherKey, known)).toBe(false)
  expect(mayReplaceContact(withoutKey, known)).toBe(false)
})

test('a member without a key cannot add one', () => {
  const known = '{"v":1}'

  expect(mayReplaceContact('{"v":1,"signer":"other"}', known)).toBe(false)
})
