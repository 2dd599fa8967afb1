import { expect, test } from 'vitest'
import { findDifference, findingOf, tallyOf, type Finding, type Report } from './tally.ts'

// Members compare their states by reporting checksums of them for the same log index. A member must halt if it is
// `outvoted`, because a majority has another state, or if the cluster is `split`, because no majority has the same one.
//
// In these tests, members a, b and c vote, and d is a learner. All reports are for index 9.

const voters = ['a', 'b', 'c']

/** The reports of a, b, c and d, in this order. A number is the checksum of a state that its member has computed. */
function reportsOf(...states: (number | Partial<Report>)[]): Report[] {
  return states.map((state, at) => reportOf('abcd'.charAt(at), typeof state === 'number' ? { sum: state } : state))
}

/**
 * `sum` is the checksum of the state's snapshot. Some machines can write different snapshots of equal states, so they
 * also report a checksum of the `content`. `isDisputed` says that the member has earlier found a peer to differ.
 */
function reportOf(member: string, fields: Partial<Report>): Report {
  return { member, index: 9, sum: 0, content: null, isCopy: false, isDisputed: false, ...fields }
}

/**
 * Returns why the member `self` must halt, if it must. `ownSum` is the checksum that its running process has computed,
 * if any. That can differ from the member's report, which may date from before a restart.
 */
function differenceAt(self: string, reports: Report[], ownSum?: number): string | undefined {
  const own = ownSum === undefined ? undefined : { index: 9, sum: ownSum, length: 1 }
  return findDifference(reports, self, own, voters)?.type
}

test('pitfall G9: the first difference from the majority is found, and none between equal states', () => {
  expect(differenceAt('a', reportsOf(1, 1, 2))).toBeUndefined()
  expect(differenceAt('c', reportsOf(1, 1, 2))).toBe('outvoted')

  // After a restart, a member has another state than it had reported.
  expect(differenceAt('a', reportsOf(1, 1, 1), 2)).toBe('outvoted')

  // With one report against one, nobody can tell which is wrong. If the third differs from both, there is no majority.
  expect(differenceAt('b', reportsOf(1, 2))).toBeUndefined()
  expect(differenceAt('b', reportsOf(1, 2, 3), 2)).toBe('split')

  // A learner has no vote, but must match the majority.
  expect(differenceAt('d', reportsOf(1, 1, 1, 2))).toBe('outvoted')
})

// Member c's snapshot has another checksum than those of a and b. Each row gives the `content` of a and b (`others`),
// and that of c (`own`). It is null if the state has no such checksum, and undefined if the checksum is not known.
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

/** A report of a state that came from a peer's snapshot. Such a copy agrees with its source even if that is wrong. */
const copy = { sum: 1, isCopy: true }

test('a copy does not help to outvote a member', () => {
  expect(differenceAt('b', reportsOf(1, 2, copy), 2)).toBeUndefined()
})

// A finding says how far a member can trust its own state. These are the findings of a, whose report comes first.
//
// - `confirmed`: a majority has the same state.
// - `likely`: a majority has it only if copies are counted, and a silent voter could still object.
// - `disputed`: a peer has another state, and no majority has decided between the two.
// - `open`: more reports are needed.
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
  // No member may lie, so one that differs is enough for a dispute.
  const faultyMax = 0

  expect(findingOf(tallyOf(reports, 'a', own, voters), faultyMax)).toBe(finding)
})
