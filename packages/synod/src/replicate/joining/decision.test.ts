import { describe, expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { writeContact } from '../../member/index.ts'
import { decide, type Newcomer } from './decision.ts'
import { noMarkYet } from './founding-mark.ts'
import { foundingList, type Answer, type EmptyPeer, type MemberPeer } from './messages.ts'
import { withToken } from './removed-names.ts'

// In each test, c has an empty directory, and has asked a and b.

const urls = { a: 'http://a:1', b: 'http://b:1', c: 'http://c:1' }
const newcomer: Newcomer = {
  node: 'c',
  engine: 'raft',
  urls,
  unused: undefined,
  canRestore: false,
  hasArchive: false,
  hasConsent: true,
}
const cluster = '00000000000000c1'
const token = 'token of c'
const mark = '0000000a'
/** The directory of an earlier start, which has never taken part. */
const unused = { cluster, self: 'c', diskId: 'disk of c', protocol: 'raft' }
const addedId = 'c-000000000001'

const contactOf = (name: keyof typeof urls, disk?: string): string =>
  writeContact({ name, peerUrls: [urls[name]], ...(disk !== undefined && { disk }) })
const founders = simpleMembership(['a', 'b', 'c'], { a: contactOf('a'), b: contactOf('b'), c: contactOf('c') })

/** The membership after c's former self has been replaced by a learner with this contact. */
function withLearner(contact: string): Membership {
  const contacts = { a: contactOf('a'), b: contactOf('b'), [addedId]: contact }
  return { ...simpleMembership(['a', 'b']), learners: [addedId], joining: [addedId], contacts }
}

function empty(name: string, facts: Partial<EmptyPeer> = {}): EmptyPeer {
  return {
    type: 'empty',
    name,
    disks: new Map(),
    list: foundingList('raft', urls),
    isRestored: false,
    mark,
    hasConsent: false,
    ...facts,
  }
}

function member(name: string, membership: Membership, facts: Partial<MemberPeer> = {}): MemberPeer {
  const introduction = { cluster, protocol: 'raft', decided: 10, membership }
  return { type: 'member', name, self: name, disks: new Map(), introduction, obstacle: undefined, ...facts }
}

function decisionOn(a: Answer | string, b: Answer | string, own: Partial<Newcomer> = {}): unknown {
  return decide({ ...newcomer, ...own }, token, new Map(Object.entries({ a, b })))
}

const waits = (reason: string): unknown =>
  expect.objectContaining({ type: 'wait', reason: expect.stringContaining(reason) })

describe('founding', () => {
  test('a cluster is founded if all peers are empty', () => {
    expect(decisionOn(empty('a'), empty('b'))).toEqual({ type: 'found', mark })
  })

  test('a silent peer does not count as empty', () => {
    expect(decisionOn(empty('a'), 'timed out')).toEqual(waits('b has not answered (timed out)'))
  })

  test('a peer with another list prevents it', () => {
    const list = foundingList('raft', { ...urls, d: 'http://d:1' })

    expect(decisionOn(empty('a'), empty('b', { list }))).toEqual(waits('need the same `members`'))
  })

  test('a peer that has accepted another directory of this name prevents it', () => {
    const peer = empty('a', { disks: new Map([['c', unused.diskId]]) })

    expect(decisionOn(peer, empty('b'))).toEqual(waits('an earlier directory of c'))
    expect(decisionOn(peer, empty('b'), { unused })).toEqual({ type: 'found', mark })
  })

  test('a restored peer prevents it, unless this member restores too', () => {
    const peer = empty('a', { isRestored: true })

    expect(decisionOn(peer, empty('b'))).toEqual(waits('a was restored from a backup'))
    expect(decisionOn(peer, empty('b'), { canRestore: true })).toEqual({ type: 'found', mark })
  })

  test('one peer with data prevents it, and the reason names the recovery procedure', () => {
    expect(decisionOn(member('a', founders), empty('b'))).toEqual(waits('#disaster-recovery'))
  })
})

describe("the mark in a new cluster's ID", () => {
  const undecided = (name: string): EmptyPeer => empty(name, { mark: noMarkYet })
  /** The decision of a, which is first in the list. */
  const decisionOfA = (ownToken: string, b: EmptyPeer): unknown =>
    decide({ ...newcomer, node: 'a' }, ownToken, new Map(Object.entries({ b, c: undecided('c') })))

  test('is chosen by the first name, and differs for each founding', () => {
    const first = decisionOfA('one token', undecided('b'))
    const second = decisionOfA('another token', undecided('b'))

    expect(first).toEqual({ type: 'found', mark: expect.stringMatching(/^[0-9a-f]{8}$/) })
    expect(second).not.toEqual(first)
  })

  test('is awaited by the others', () => {
    expect(decisionOn(undecided('a'), undecided('b'))).toEqual(waits("a has not chosen the new cluster's ID"))
  })

  test('is adopted by a first name that has restarted', () => {
    expect(decisionOfA('new token', empty('b'))).toEqual({ type: 'found', mark })
  })

  test('is that of the earlier name, if two differ', () => {
    expect(decisionOn(empty('a'), empty('b', { mark: '00000001' }))).toEqual({ type: 'found', mark })
  })
})

describe('joining', () => {
  const admitted = withLearner(withToken(contactOf('c'), token))

  test('a wiped member asks to be added, and does not take its former ID', () => {
    expect(decisionOn(member('a', founders), member('b', founders))).toMatchObject({ type: 'wait', cluster })
  })

  test('if no leader answers, the reason says that it may be another process with this name', () => {
    const withoutC = simpleMembership(['a', 'b'], { a: contactOf('a'), b: contactOf('b') })

    expect(decisionOn(member('a', founders), member('b', founders))).toEqual(waits('If another process runs as c'))
    expect(decisionOn(member('a', withoutC), member('b', withoutC))).toMatchObject({
      reason: "the cluster's leader has not answered yet",
    })
  })

  test.each([
    ['its own request', admitted],
    ['an operator', withLearner(contactOf('c'))],
  ])('it takes an ID that was added for it by %s', (_, membership) => {
    const decision = decisionOn(member('a', membership), 'timed out')

    expect(decision).toMatchObject({ type: 'join', identity: { cluster, self: addedId } })
  })

  test('it leaves an ID that was added for another process', () => {
    const membership = withLearner(withToken(contactOf('c'), 'another token'))

    expect(decisionOn(member('a', membership), 'timed out')).toMatchObject({ type: 'wait' })
  })

  test('it leaves an ID whose disk is in the membership, or is known to a peer', () => {
    const published = withLearner(contactOf('c', 'another disk'))
    const witness = member('b', admitted, { disks: new Map([[addedId, 'another disk']]) })

    expect(decisionOn(member('a', published), 'timed out')).toMatchObject({ type: 'wait' })
    expect(decisionOn(member('a', admitted), witness)).toMatchObject({ type: 'wait' })
  })

  test('it joins neither of two clusters, nor two copies of one directory', () => {
    const alone = (name: 'a' | 'b'): Membership => simpleMembership([name], { [name]: contactOf(name) })
    const { introduction } = member('b', alone('b'))
    const stranger = member('b', alone('b'), { introduction: { ...introduction, cluster: '00000000000000c2' } })

    expect(decisionOn(member('a', alone('a')), stranger)).toEqual(waits('belong to different clusters'))
    expect(decisionOn(member('a', admitted), member('b', admitted, { self: 'a' }))).toEqual(waits('copies of one'))
  })

  test('a leftover of an earlier cluster with the same ID is ignored, although its log is longer', () => {
    const added = withLearner(withToken(contactOf('c'), token))
    const current = { ...added, voters: ['a'], contacts: { ...added.contacts, a: contactOf('a', 'new disk') } }
    const earlier = simpleMembership(['a', 'b'], { a: contactOf('a', 'old disk'), b: contactOf('b') })
    const introduction = { cluster, protocol: 'raft', decided: 1000, membership: earlier }

    const decision = decisionOn(member('a', current), member('b', earlier, { introduction }))

    expect(decision).toMatchObject({ type: 'join', identity: { self: addedId } })
  })
})

describe('resuming', () => {
  test('an unused directory resumes in the cluster that has formed with it', () => {
    expect(decisionOn(member('a', founders), 'timed out', { unused })).toEqual({ type: 'resume' })
  })

  test('it does not resume if a peer knows another disk', () => {
    const witness = member('a', founders, { disks: new Map([['c', 'another disk']]) })

    expect(decisionOn(witness, 'timed out', { unused })).toMatchObject({ type: 'wait' })
  })

  test('it does not resume if an initial member is gone, which would have to accept it', () => {
    const withoutB = simpleMembership(['a', 'c'], founders.contacts)

    expect(decisionOn(member('a', withoutB), 'timed out', { unused })).toMatchObject({ type: 'wait' })
  })
})
