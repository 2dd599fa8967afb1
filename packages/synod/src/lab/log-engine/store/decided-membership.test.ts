import { describe, expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../../core/index.ts'
import { initialState, type PlacedMembership, type RaftState } from '../../../protocols/raft/index.ts'
import { DecidedMembership, quorumOfAll } from './decided-membership.ts'

// At the end of a simulated run, a few members (the _core_) are healed, and must make progress. They can do so only if
// they include a majority of every set of voters that may still matter. `DecidedMembership.pendingVoterSets` lists
// those sets, and `quorumOfAll` chooses the core.
//
// In these tests, `state({ committed: 4 }, at(1, 'abc'), at(5, 'abcd'))` is a member that has committed the voters a, b
// and c, and has an uncommitted entry at index 5 that adds d.

/** A member that has these memberships in its log, and has committed up to the index `committed`. */
function state({ committed }: { committed: number }, ...memberships: PlacedMembership[]): RaftState {
  return { ...initialState(), commitIndex: committed, memberships }
}

/** A membership at this log index. Each letter of `voters` is one node. */
function at(index: number, voters: string, more: Partial<Membership> = {}): PlacedMembership {
  return { index, membership: { ...simpleMembership(voters.split('')), ...more } }
}

/** Returns a tracker that has seen these members. */
function decidedBy(...states: RaftState[]): DecidedMembership {
  const decided = new DecidedMembership()
  for (const member of states) decided.learnFrom(member)
  return decided
}

describe('the decided membership', () => {
  test('is the newest one that any member knew to be committed', () => {
    const decided = decidedBy(
      state({ committed: 7 }, at(1, 'abc'), at(5, 'abcd'), at(8, 'bcd')),
      state({ committed: 4 }, at(1, 'abc'), at(5, 'abcd')),
    )

    expect(decided.newest?.voters).toEqual(['a', 'b', 'c', 'd'])
  })

  test('is not affected by restarts', () => {
    const upToDate = state({ committed: 5 }, at(5, 'ab'))
    const restarted = state({ committed: 0 }, at(0, 'abc'))

    const decided = decidedBy(upToDate, restarted)

    expect(decided.newest?.voters).toEqual(['a', 'b'])
  })

  test('is not affected by a joining member with an empty membership', () => {
    // Both memberships have the index 0, so the one that is seen first would stay.
    const joining = state({ committed: 0 }, at(0, ''))
    const founding = state({ committed: 0 }, at(0, 'abc'))

    const decided = decidedBy(joining, founding)

    expect(decided.newest?.voters).toEqual(['a', 'b', 'c'])
  })
})

describe('the pending voter sets include', () => {
  test('both halves of a joint membership', () => {
    const joint = state({ committed: 6 }, at(6, 'ade', { outgoing: ['a', 'b', 'c'], autoLeave: true }))

    expect(decidedBy(joint).pendingVoterSets([joint])).toEqual([
      ['a', 'd', 'e'],
      ['a', 'b', 'c'],
    ])
  })

  test('uncommitted memberships in any log, but not superseded ones', () => {
    const ahead = state({ committed: 5 }, at(5, 'abc'), at(9, 'abcd'))
    const behind = state({ committed: 2 }, at(1, 'a'), at(3, 'ab'))

    expect(decidedBy(ahead, behind).pendingVoterSets([ahead, behind])).toEqual([
      ['a', 'b', 'c'],
      ['a', 'b', 'c', 'd'],
    ])
  })

  test('joining members, but not other learners', () => {
    // The joining learners may become voters in any order.
    const growing = state({ committed: 5 }, at(5, 'ab', { learners: ['c', 'd', 'e'], joining: ['c', 'd'] }))

    expect(decidedBy(growing).pendingVoterSets([growing])).toEqual([
      ['a', 'b'],
      ['a', 'b', 'd'],
      ['a', 'b', 'c'],
      ['a', 'b', 'c', 'd'],
    ])
  })
})

describe('the core, which must make progress after the faults,', () => {
  const voterSets = [
    ['a', 'b', 'c'],
    ['c', 'd', 'e'],
  ]

  test('is a minimal set with a majority of every voter set', () => {
    // The first argument lists the candidates, in order of preference. x is in no voter set. e and b are not needed.
    expect(quorumOfAll(['x', 'a', 'd', 'c', 'e', 'b'], voterSets)).toEqual(['a', 'c', 'd'])

    // a is chosen first, but dropped again: the second set needs c, and b and c are a majority of the first.
    expect(quorumOfAll(['a', 'b', 'c', 'd'], voterSets)).toEqual(['b', 'c', 'd'])
  })

  test('exists only if the candidates include a majority of every voter set', () => {
    expect(quorumOfAll(['a', 'b', 'd'], voterSets)).toBeUndefined()
    expect(quorumOfAll(['a'], [])).toBeUndefined()
  })
})
