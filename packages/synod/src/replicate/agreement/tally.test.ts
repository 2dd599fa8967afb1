import { expect, test } from 'vitest'
import { findDifference, findingOf, tallyOf, type Finding, type Report } from './tally.ts'

// Members compare their states by reporting checksums of them for the same log index. A member must halt if it is
// `outvoted`, because a majority has another state, or if the cluster is `split`, because no majority has the same one.
//
// In these tests, members a, b and c vote, and d is a learner.

const voters = ['a', 'b', 'c']
/** All reports are for this log index. */
const index = 9

/** What each member has reported. A number is short for `{ sum }`, the checksum of the state's snapshot. */
type Reported = Readonly<Record<string, number | Partial<Report>>>

function reportOf(member: string, reported: number | Partial<Report>): Report {
  const fields = typeof reported === 'number' ? { sum: reported } : reported
  return { member, index, sum: 0, content: null, isCopy: false, isDisputed: false, ...fields }
}

function reportsOf(reported: Reported): Report[] {
  return Object.entries(reported).map(([member, fields]) => reportOf(member, fields))
}

/**
 * Returns why the member `self` must halt, if it must. `computedSum` is the checksum that its running process has
 * computed, if any. That can differ from the member's report, which may date from before a restart.
 */
function haltReasonOf(
  self: string,
  reported: Reported,
  { computedSum }: { computedSum?: number } = {},
): string | undefined {
  // `length` is the size of the state, which plays no part in these tests.
  const own = computedSum === undefined ? undefined : { index, sum: computedSum, length: 1 }
  return findDifference(reportsOf(reported), self, own, voters)?.type
}

test('pitfall G9: the first difference from the majority is found, in the member that differs and in no other', () => {
  expect(haltReasonOf('a', { a: 1, b: 1, c: 2 })).toBeUndefined()
  expect(haltReasonOf('c', { a: 1, b: 1, c: 2 })).toBe('outvoted')
})

test('a member is outvoted if a restart gives it another state than it had reported', () => {
  expect(haltReasonOf('a', { a: 1, b: 1, c: 1 }, { computedSum: 2 })).toBe('outvoted')
})

test('one report against one halts nobody, but three different reports are a split', () => {
  expect(haltReasonOf('b', { a: 1, b: 2 })).toBeUndefined()
  // A member looks for a split only at an index for which its running process has computed a checksum.
  expect(haltReasonOf('b', { a: 1, b: 2, c: 3 }, { computedSum: 2 })).toBe('split')
})

test('a learner has no vote, but must match the majority', () => {
  expect(haltReasonOf('d', { a: 1, b: 1, c: 1, d: 2 })).toBe('outvoted')
})

// Some machines can write different snapshots of equal states, so they also report a checksum of the `content`. It is
// null if the state has no such checksum. In each case below, c's snapshot
// differs from those of a and b. It is spared only if the contents are equal.
test.each([
  { why: 'the contents are equal', peersContent: 5, ownContent: 5, halts: false },
  { why: 'the contents differ', peersContent: 5, ownContent: 6, halts: true },
  { why: 'the peers have no content checksum', peersContent: null, ownContent: 5, halts: true },
  { why: 'no member has a content checksum', peersContent: null, ownContent: null, halts: true },
])('a member whose snapshot differs halts unless its content is equal: $why', ({ peersContent, ownContent, halts }) => {
  const peer = { sum: 1, content: peersContent }

  const reason = haltReasonOf('c', { a: peer, b: peer, c: { sum: 2, content: ownContent } })

  expect(reason !== undefined).toBe(halts)
})

/** A state that came from a peer's snapshot. Such a copy agrees with its source even if that is wrong. */
const copy = { sum: 1, isCopy: true }
/** A state whose member has earlier found a peer to differ. */
const disputed = { sum: 1, isDisputed: true }

test('a copy does not help to outvote a member', () => {
  expect(haltReasonOf('b', { a: 1, b: 2, c: copy }, { computedSum: 2 })).toBeUndefined()
})

// A finding says how far a member can trust its own state:
//
// - `confirmed`: a majority has the same state.
// - `likely`: a majority has it only if copies are counted, and a silent voter could still object.
// - `disputed`: a peer has another state, and no majority has decided between the two.
// - `open`: more reports are needed. That includes the case in which a would be `likely`, but its state was disputed
//   earlier: the silent voter may be the one that differed.
test.each<{ when: string; a: number | Partial<Report>; peers: Reported; finding: Finding }>([
  { when: 'a peer agrees', a: 1, peers: { b: 1 }, finding: 'confirmed' },
  { when: 'a peer agrees, and the other differs', a: 1, peers: { b: 1, c: 2 }, finding: 'confirmed' },
  { when: 'no peer has reported', a: 1, peers: {}, finding: 'open' },
  { when: 'a peer differs', a: 1, peers: { b: 2 }, finding: 'disputed' },
  { when: 'only a copy agrees, and the other peer differs', a: 1, peers: { b: copy, c: 2 }, finding: 'disputed' },
  { when: 'it is a copy of b, and c differs', a: copy, peers: { b: 1, c: 2 }, finding: 'disputed' },
  { when: 'only a copy agrees, and the other peer is silent', a: 1, peers: { b: copy }, finding: 'likely' },
  { when: 'it is a copy of a disputed state, and c is silent', a: copy, peers: { b: disputed }, finding: 'open' },
  { when: 'all voters agree, even if two are copies', a: disputed, peers: { b: copy, c: copy }, finding: 'confirmed' },
])('member a finds its state $finding if $when', ({ a, peers, finding }) => {
  // Member a has computed the same checksum that it has reported.
  const own = { ...reportOf('a', a), content: null, length: 1 }
  // No member may lie, so one that differs is enough for a dispute.
  const faultyMax = 0

  const tally = tallyOf(reportsOf({ a, ...peers }), 'a', own, voters)

  expect(findingOf(tally, faultyMax)).toBe(finding)
})
