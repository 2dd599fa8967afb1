import { describe, expect, it } from 'vitest'
import { simpleMembership, type Membership, type MembershipChange } from '../../core/index.ts'
import { validateChanges, type ValidationContext } from './change-validation.ts'

// A leader validates each membership change before its engine gets it. The result is a refusal, or the list of changes
// with their contacts completed. A contact is a member's metadata as JSON: its name, its addresses and its disk ID.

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

  /** By default, a requests the change. `originDisk` is the disk with which the requesting member has connected. */
  const validate = (change: MembershipChange, context: Partial<ValidationContext> = {}): unknown =>
    validateChanges([change], { origin: 'a', membership, originDisk: undefined, learnersMax: 2, ...context })
  const update = (id: string, contact: string): MembershipChange => ({ type: 'update', id, contact })

  it('merges an update into the existing contact', () => {
    expect(validate(update('a', '{"v":1,"clientUrls":["http://a:2"]}'))).toEqual([
      update('a', '{"v":1,"name":"a","peerUrls":["http://a:1"],"clientUrls":["http://a:2"],"disk":"disk of a"}'),
    ])
  })

  const diskRefusal = { code: 'lost-disk' }

  it('accepts a disk ID only from its member, and only for the disk with which it has connected', () => {
    const diskUpdate = update('b', '{"v":1,"disk":"disk of b"}')

    expect(validate(diskUpdate, { origin: 'b', originDisk: 'disk of b' })).toMatchObject([{ id: 'b' }])
    expect(validate(diskUpdate, { origin: 'a', originDisk: 'disk of b' })).toMatchObject(diskRefusal)
    expect(validate(diskUpdate, { origin: 'b', originDisk: 'another' })).toMatchObject(diskRefusal)
  })

  it('does not let a member replace its registered disk', () => {
    const replacement = update('a', '{"v":1,"disk":"another"}')

    expect(validate(replacement, { origin: 'a', originDisk: 'another' })).toMatchObject(diskRefusal)
  })

  it('does not let a member set the disk of one that it promotes or adds', () => {
    const contact = '{"v":1,"disk":"x"}'

    expect(validate({ type: 'promote', id: 'c', contact })).toMatchObject(diskRefusal)
    expect(validate({ type: 'addVoter', id: 'e', contact })).toMatchObject(diskRefusal)
  })

  it('does not count joining voters toward the learner limit', () => {
    const addLearner: MembershipChange = { type: 'addLearner', id: 'e', contact: '{"v":1}' }
    expect(validate(addLearner)).toMatchObject([{ id: 'e' }])

    const withTwoPlainLearners = { ...membership, joining: [] }
    expect(validate(addLearner, { membership: withTwoPlainLearners })).toEqual({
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

  const validateAll = (...changes: MembershipChange[]): unknown =>
    validateChanges(changes, { origin: 'a', membership, originDisk: undefined, learnersMax: 1 })

  it('gives a new member the address of the one that it replaces, and of no other', () => {
    const addition: MembershipChange = { type: 'addVoter', id: 'e', contact: '{"v":1,"peerUrls":["http://b:1"]}' }

    expect(validateAll({ type: 'remove', id: 'b' }, addition)).toEqual([{ type: 'remove', id: 'b' }, addition])
    expect(validateAll({ type: 'remove', id: 'c' }, addition)).toMatchObject({ code: 'exists' })
  })

  it('replaces a learner although the learners are at their limit', () => {
    const addition: MembershipChange = { type: 'addLearner', id: 'e', contact: '{"v":1}' }

    expect(validateAll({ type: 'remove', id: 'd' }, addition)).toHaveLength(2)
    expect(validateAll({ type: 'remove', id: 'b' }, addition)).toMatchObject({ code: 'too-many-learners' })
  })

  it("applies the host's rules, which may refuse the changes or add to them", () => {
    const removal: MembershipChange = { type: 'remove', id: 'b' }
    const refusal = { code: 'exists', message: 'not now' } as const

    expect(validate(removal, { revise: () => refusal })).toEqual(refusal)
    expect(validate(removal, { revise: (changes) => [...changes, update('c', '{"v":1,"name":"c"}')] })).toEqual([
      removal,
      update('c', '{"v":1,"name":"c","peerUrls":["http://c:1"]}'),
    ])
  })
})
