import { describe, expect, it } from 'vitest'
import { Malformed, simpleMembership, type Membership, type MembershipChange } from '../../core/index.ts'
import { validateChanges } from './change-validation.ts'
import { contactLengthMax, mergeContact, readContact, writeContact } from './contact.ts'

// A contact is a member's metadata in the membership, as JSON: its name, its addresses and its disk ID.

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
    const later = '{"zone":"north","v":1,"name":"a","color":3}'

    const merged = mergeContact(later, writeContact({ clientUrls: ['http://a:2'] }))

    expect(merged).toBe('{"v":1,"name":"a","clientUrls":["http://a:2"],"color":3,"zone":"north"}')
  })

  const malformed = ['nonsense', '[]', '{}', '{"v":2}', '{"v":1,"name":3}', '{"v":1,"peerUrls":"http://a:1"}']
  for (const text of [...malformed, `{"v":1,"name":"${'x'.repeat(contactLengthMax)}"}`]) {
    it(`is rejected if it is ${text.slice(0, 40)}`, () => expect(() => readContact(text)).toThrow(Malformed))
  }
})

describe('the leader', () => {
  // Of the two learners, c was added as a voter and is still catching up (`joining`).
  const membership: Membership = {
    ...simpleMembership(['a', 'b']),
    learners: ['c', 'd'],
    joining: ['c'],
    contacts: {
      a: '{"v":1,"name":"a","peerUrls":["http://a:1"],"disk":"disk of a"}',
      b: '{"v":1,"peerUrls":["http://b:1"]}',
      c: '{"v":1,"peerUrls":["http://c:1"]}',
    },
  }

  /** Validates a change that `origin` has requested. `originDisk` is the disk with which `origin` has connected. */
  const validate = (change: MembershipChange, origin = 'a', originDisk?: string): unknown =>
    validateChanges([change], { origin, membership, originDisk, learnersMax: 2 })
  const update = (id: string, contact: string): MembershipChange => ({ type: 'update', id, contact })

  it('merges an update into the existing contact', () => {
    expect(validate(update('a', '{"v":1,"clientUrls":["http://a:2"]}'))).toEqual([
      update('a', '{"v":1,"name":"a","peerUrls":["http://a:1"],"clientUrls":["http://a:2"],"disk":"disk of a"}'),
    ])
  })

  it('accepts a disk ID only from its member, and only if it matches the known one', () => {
    const diskUpdate = update('b', '{"v":1,"disk":"disk of b"}')

    expect(validate(diskUpdate, 'b', 'disk of b')).toMatchObject([{ id: 'b' }])
    expect(validate(diskUpdate, 'a', 'disk of b')).toMatchObject({ code: 'lost-disk' })
    expect(validate(diskUpdate, 'b', 'another')).toMatchObject({ code: 'lost-disk' })

    // Member a cannot replace its registered disk, nor set the disk of another member.
    expect(validate(update('a', '{"v":1,"disk":"another"}'), 'a', 'another')).toMatchObject({ code: 'lost-disk' })
    expect(validate({ type: 'promote', id: 'c', contact: '{"v":1,"disk":"x"}' }, 'a')).toMatchObject({
      code: 'lost-disk',
    })
    expect(validate({ type: 'addVoter', id: 'e', contact: '{"v":1,"disk":"x"}' })).toMatchObject({ code: 'lost-disk' })
  })

  it('does not count joining voters toward the learner limit', () => {
    expect(validate({ type: 'addLearner', id: 'e', contact: '{"v":1}' })).toMatchObject([{ id: 'e' }])

    const full = { ...membership, joining: [] }
    const added = { type: 'addLearner', id: 'e', contact: '{"v":1}' } as const
    expect(validateChanges([added], { origin: 'a', membership: full, originDisk: undefined, learnersMax: 2 })).toEqual({
      code: 'too-many-learners',
      message: 'too many learners (2, limit 2): promote or remove one first',
    })
  })

  it('passes other changes to its engine unchanged', () => {
    for (const change of [
      { type: 'remove', id: 'x' },
      { type: 'demote', id: 'a' },
      { type: 'promote', id: 'b' },
    ] as const) {
      expect(validate(change)).toEqual([change])
    }
  })
})
