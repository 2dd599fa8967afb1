import { describe, expect, test } from 'vitest'
import { ab, abcd, leaderWith, node, violation } from '../../../../test/fixtures/raft/hand-made-nodes.ts'
import { simpleMembership, type Membership } from '../../../core/index.ts'

// Each invariant about membership changes detects its violation, and accepts a similar correct history.
//
// `violation(name, ...steps)` shows hand-made nodes to an invariant, step by step, and returns its first complaint.
// `leaderWith(state, ...changes)` is a, the leader of a, b and c in term 2, with the changes in its log from index 2
// on. `termStart` is the index of the first entry of its own term. `ab` and `abcd` are memberships with those voters.

describe('the invariant "one membership change at a time"', () => {
  const name = 'one membership change at a time'
  const first = { term: 2, membership: ab }
  const second = { term: 2, membership: abcd }
  const firstUncommitted = leaderWith({ commitIndex: 1, termStart: 1 }, first)

  test('allows one uncommitted change', () => {
    expect(violation(name, [firstUncommitted])).toBeUndefined()
  })

  test('allows a second change only once the first is committed', () => {
    const tooEarly = leaderWith({ commitIndex: 1, termStart: 1 }, first, second)
    const afterCommit = leaderWith({ commitIndex: 2, termStart: 1 }, first, second)

    expect(violation(name, [firstUncommitted], [tooEarly])).toContain(
      'a changes the membership at 3, but the change at 2 is not committed',
    )
    expect(violation(name, [firstUncommitted], [afterCommit])).toBeUndefined()
  })

  test("allows no change before the first entry of the leader's term is committed", () => {
    const nothingCommitted = leaderWith({ commitIndex: 0, termStart: 1 }, first)

    expect(violation(name, [nothingCommitted])).toContain('before an entry of term 2 is committed')
  })

  test('allows an uncommitted change by an earlier leader', () => {
    const successor = leaderWith({ commitIndex: 0, termStart: 3 }, { term: 1, membership: ab })

    expect(violation(name, [successor])).toBeUndefined()
  })
})

describe('the invariant "a removed leader goes"', () => {
  const name = 'a removed leader goes'
  const bc = simpleMembership(['b', 'c'])

  test('lets it lead until both its removal and the first entry of its term are committed', () => {
    const removalUncommitted = leaderWith({ commitIndex: 1, termStart: 1 }, { term: 2, membership: bc })
    const firstEntryUncommitted = leaderWith({ commitIndex: 2, termStart: 3 }, { term: 1, membership: bc })

    expect(violation(name, [removalUncommitted])).toBeUndefined()
    expect(violation(name, [firstEntryUncommitted])).toBeUndefined()
  })

  test('lets it lead while it is an outgoing voter', () => {
    const joint = { ...bc, outgoing: ['a', 'b'] }
    const outgoing = leaderWith({ commitIndex: 2, termStart: 1 }, { term: 2, membership: joint })

    expect(violation(name, [outgoing])).toBeUndefined()
  })

  test('is violated if it leads after that', () => {
    const removed = leaderWith({ commitIndex: 2, termStart: 1 }, { term: 2, membership: bc })

    expect(violation(name, [removed])).toBe('a leads, but is not a voter in voters b c, committed at 2')
  })
})

describe('the invariant "memberships change step by step"', () => {
  const abc = simpleMembership(['a', 'b', 'c'])
  /** Checks a node that has this sequence of memberships, at consecutive indexes from `firstIndex` on. */
  const violationOf = (firstIndex: number, ...sequence: Membership[]): string | undefined => {
    const placed = sequence.map((membership, i) => ({ index: firstIndex + i, membership }))
    return violation('memberships change step by step', [node('a', {})], [node('a', { memberships: placed })])
  }
  // The log has the voters a, b and c at index 1, and then these memberships.
  const afterAbc = (...later: Membership[]): string | undefined => violationOf(1, abc, ...later)
  const joint = { ...simpleMembership(['a', 'd']), outgoing: ['a', 'b', 'c'], autoLeave: true }

  test('lets voters change one at a time, or several at once only through a joint membership', () => {
    expect(afterAbc(ab, { ...ab, learners: ['d'] }, simpleMembership(['a']))).toBeUndefined()
    expect(afterAbc(joint, simpleMembership(['a', 'd']))).toBeUndefined()
    expect(afterAbc(simpleMembership(['a', 'd']))).toBe('a goes from voters a b c to voters a d at 2')
  })

  test('requires a joint phase to begin with the old voters, end with the new ones, and keep both meanwhile', () => {
    expect(afterAbc({ ...joint, outgoing: ['a', 'b'] })).toContain('outgoing a b, leaves by itself at 2')
    expect(afterAbc(joint, simpleMembership(['a']))).toContain('to voters a at 3')
    expect(afterAbc(joint, { ...joint, outgoing: ['a'] })).toContain('at 3')
  })

  test('lets any membership follow the one at index 0, which is only what a member knew before it lost its log', () => {
    expect(violationOf(0, simpleMembership(['a', 'x', 'y']), abc, ab)).toBeUndefined()
  })
})
