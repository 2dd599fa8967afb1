import { expect, test } from 'vitest'
import { simpleMembership, type Hello } from '../../core/index.ts'
import { writeContact } from './contact.ts'
import { checkAddress } from './known-addresses.ts'

// Member a checks handshakes. Its membership has b at http://b:1, and its settings have b at http://configured:1.

const contactAt = (name: string, url: string): string => writeContact({ name, peerUrls: [url] })

function refusalOf(sender: Pick<Hello, 'from' | 'contact' | 'peerUrls'>): string | undefined {
  const contacts = { a: contactAt('a', 'http://a:1'), b: contactAt('b', 'http://b:1') }
  const options = { self: 'a', configuredUrls: { b: ['http://configured:1'] } }
  const core = { options, status: { membership: simpleMembership(['a', 'b'], contacts) } }

  const hello = { cluster: '', to: 'a', diskId: 'its disk', protocol: '', ...sender }
  return checkAddress(hello, core as never)?.code
}

test.each(['http://b:1', 'https://b:1', 'http://configured:1'])('a member is accepted at %s', (url) => {
  expect(refusalOf({ from: 'b', contact: '', peerUrls: [url] })).toBeUndefined()
})

test('a member is refused at an address that only its own membership records', () => {
  const contact = contactAt('b', 'http://elsewhere:1')

  expect(refusalOf({ from: 'b', contact, peerUrls: ['http://elsewhere:1'] })).toBe('unknown-address')
})

test('a lagging peer accepts an added member only at the address in the membership of that member', () => {
  const contact = contactAt('added', 'http://added:1')

  expect(refusalOf({ from: 'added', contact, peerUrls: ['http://added:1'] })).toBeUndefined()
  expect(refusalOf({ from: 'added', contact, peerUrls: ['http://elsewhere:1'] })).toBe('unknown-address')
})

test('a member whose settings name no address is accepted', () => {
  expect(refusalOf({ from: 'b', contact: '' })).toBeUndefined()
})
