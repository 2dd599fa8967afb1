import { describe, expect, it } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { contactLengthMax, mergeContact, readContact, writeContact } from './contact.ts'

// A contact is a member's metadata in the membership, as JSON: its name, its addresses and its disk ID. `v` is the
// version of the format.

describe('a contact', () => {
  it('is empty if nothing was published', () => {
    for (const text of [undefined, '', '{"v":1}']) {
      expect(readContact(text)).toEqual({ name: '', peerUrls: [], clientUrls: [], disk: undefined, features: [] })
    }
  })

  it('has one canonical encoding', () => {
    const known = writeContact({ disk: 'd', name: 'a', peerUrls: ['http://a:1'] })
    const reordered = writeContact({ peerUrls: ['http://a:1'], name: 'a' })

    expect(mergeContact(reordered, '{"v":1,"disk":"d"}')).toBe(known)
    expect(mergeContact(known, '{"v":1}')).toBe(known)
  })

  it('keeps unknown fields, and fields that a patch omits', () => {
    const fromLaterRelease = '{"zone":"north","v":1,"name":"a","color":3}'

    const merged = mergeContact(fromLaterRelease, writeContact({ clientUrls: ['http://a:2'] }))

    expect(merged).toBe('{"v":1,"name":"a","clientUrls":["http://a:2"],"color":3,"zone":"north"}')
  })

  it.each([
    { why: 'is not JSON', text: 'nonsense' },
    { why: 'is not an object', text: '[]' },
    { why: 'has no version', text: '{}' },
    { why: 'has an unknown version', text: '{"v":2}' },
    { why: 'has a name that is not a string', text: '{"v":1,"name":3}' },
    { why: 'has URLs that are not a list', text: '{"v":1,"peerUrls":"http://a:1"}' },
    { why: 'is too long', text: `{"v":1,"name":"${'x'.repeat(contactLengthMax)}"}` },
  ])('is rejected if it $why', ({ text }) => {
    expect(() => readContact(text)).toThrow(Malformed)
  })
})
