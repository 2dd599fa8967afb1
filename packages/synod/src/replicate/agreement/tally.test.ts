import { expect, test } from 'vitest'
import { findDifference, findingOf, tallyOf, type Finding, type Report } from './tally.ts'

// Checks how a member judges the digests that the members have reported for one index. Members a, b and c vote, and d is
// a learner.

const voters = ['a', 'b', 'c']

/** The reports of a, b, c and d, in this order. A number is the checksum of a state that its member has computed. */
function reportsOf(...states: (number | Partial<Report>)[]): Report[] {
  return states.map((state, at) => reportOf('abcd'.charAt(at), typeof state === 'number' ? { sum: state } : state))
}

function reportOf(member: string, fields: Partial<Report>): Report {
  return { member, index: 9, sum: 0, content: null, isCopy: false, isDisputed: false, ...fields }
}

/** Returns why the member `self` must halt, if it must. `ownSum` is its newly computed checksum, if it has one. */
function differenceAt(self: string, reports: Report[], ownSum?: number): string | undefined {
  const own = ownSum === undefined ? undefined : { index: 9, sum: ownSum, length: 1 }
  return findDifference(reports, self, own, voters)?.type
}

test('pitfall G9: the first difference from the majority is found, and none between equal states', () => {
  expect(differenceAt('a', reportsOf(1, 1, 2))).toBeUndefined()
  expect(differenceAt('c', reportsOf(1, 1, 2))).toBe('outvoted')

  // After a restart, a member has another state than it had reported.
  expect(differenceAt('a', reportsOf(1, 1, 1), 2)).toBe('outvoted')

  // One report is not enough to tell which one is wrong.
  expect(differenceAt('b', reportsOf(1, 2))).toBeUndefined()
  expect(differenceAt('b', reportsOf(1, 2, 3), 2)).toBe('split')

  // A learner has no vote, but must match the majority.
  expect(differenceAt('d', reportsOf(1, 1, 1, 2))).toBe('outvoted')
})

// Member c's snapshot has another checksum than those of a and b. The rows give the checksums of their contents: null
// if the state has none, and undefined if it is not known.
test.each([
  { others: 5, own: 5, differs: false },
  { others: undefined, own: 5, differs: false },
  { others: 5, own: 6, differs: true },
  { others: null, own: 5, differs: true },
  { others: null, own: null, differs: true },
])('states differ only if both their snapshots and their contents do: $others and $own', ({ others, own, differs }) => {
  const reports = reportsOf({ sum: 1, content: others }, { sum: 1, content: others }, { sum: 2, content: own })

  expect(differenceAt('c', reports) !== undefined).toBe(differs)
})

/** A report of a state that came from a peer's snapshot. */
const copy = { sum: 1, isCopy: true }

test('a copy does not help to outvote a member', () => {
  expect(differenceAt('b', reportsOf(1, 2, copy), 2)).toBeUndefined()
})

// The findings are those of member a, whose report comes first.
test.each<[string, Report[], Finding]>([
  ['a peer agrees', reportsOf(1, 1), 'confirmed'],
  ['a peer agrees, and the other differs', reportsOf(1, 1, 2), 'confirmed'],
  ['no peer has reported', reportsOf(1), 'open'],
  ['a peer differs', reportsOf(1, 2), 'disputed'],
  ['only a copy agrees, and the other peer differs', reportsOf(1, copy, 2), 'disputed'],
  ['it is a copy, and the other peer differs from its source', reportsOf(copy, 1, 2), 'disputed'],
  ['only a copy agrees, and the other peer is silent', reportsOf(1, copy), 'likely'],
  [
    'it is a copy of a disputed state, and the other peer is silent',
    reportsOf(copy, { sum: 1, isDisputed: true }),
    'open',
  ],
  ['all voters agree, even if two are copies', reportsOf({ sum: 1, isDisputed: true }, copy, copy), 'confirmed'],
])('what a member finds if %s', (_, reports, finding) => {
  const own = { ...(reports[0] as Report), content: null, length: 1 }

  const faultyMax = 0

  expect(findingOf(tallyOf(reports, 'a', own, voters), faultyMax)).toBe(finding)
})
