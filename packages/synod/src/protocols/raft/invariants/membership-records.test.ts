import { describe, expect, test } from 'vitest'
import {
  ab,
  abcd,
  initialMemberships,
  leader,
  leaderWith,
  log,
  node,
  violation,
} from '../../../../test/fixtures/raft/hand-made-nodes.ts'
import { simpleMembership, type Membership } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { progressOf } from '../replication.ts'
import type { RaftState } from '../state.ts'
import type { RaftNode } from '../watched-state.ts'

// Three invariants compare a node's records of the members with its log. Each detects a mismatch, and accepts a match.
//
// `violation(name, ...steps)` shows hand-made nodes to an invariant, step by step, and returns its first complaint.
// `leaderWith(state, change)` is a, the leader of a, b and c in term 2, with the change in its log at index 2.
// `log(1, 2)` has no-ops of the terms 1 and 2. `ab` and `abcd` are memberships with those voters.

describe('a wrong record of the members is detected by', () => {
  /** The change at index 2, which removes c. */
  const change = { term: 2, membership: ab }

  test('memberships of the log', () => {
    const name = 'memberships of the log'
    // A node's list of `memberships` must agree with its `log`. All but the first of these override one of the two.
    const consistent = leaderWith({}, change)
    const entryMissing = leaderWith({ log: log(1) }, change)
    const entryIsNoOp = leaderWith({ log: log(1, 2) }, change)
    const entryDiffers = leaderWith({ log: [{ term: 1 }, { term: 2, membership: abcd }] }, change)
    const entryNotListed = leaderWith({ memberships: initialMemberships }, change)

    expect(violation(name, [consistent])).toBeUndefined()
    expect(violation(name, [entryMissing])).toContain('a uses the membership "voters a b" from entry 2')
    expect(violation(name, [entryIsNoOp])).toContain('has no such entry')
    expect(violation(name, [entryDiffers])).toContain('has no such entry')
    expect(violation(name, [entryNotListed])).toContain('a does not use the membership at 2')
  })

  test('membership of a snapshot', () => {
    const name = 'membership of a snapshot'
    const abc = simpleMembership(['a', 'b', 'c'])
    const decided = [leaderWith({ commitIndex: 2 }, change)]
    const snapshotAt = (index: number, membership: Membership): RaftNode[] => [
      node('b', { snapshot: { index, term: 2, membership } }),
    ]

    expect(violation(name, decided, snapshotAt(2, ab))).toBeUndefined()
    expect(violation(name, decided, snapshotAt(1, abc))).toBeUndefined()
    expect(violation(name, decided, snapshotAt(1, ab))).toContain('decided was "voters a b c"')
    expect(violation(name, decided, snapshotAt(2, abc))).toContain('decided was "voters a b"')
  })

  test('a leader follows its members', () => {
    // A leader keeps a `progress` record for each member, and for each removed peer that may not know of its removal.
    // Take those records from the leader of a simulated cluster.
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    const { progress } = world.state('a')
    const name = 'a leader follows its members'
    const withoutB = { a: progressOf(world.raft('a'), 'a'), c: progressOf(world.raft('a'), 'c') }
    const removedPeer = { removedAt: 1, timeoutsLeft: 1, round: undefined }
    const asMember = progressOf(world.raft('a'), 'b')
    const asRemoved = { ...asMember, removedPeer }
    const tracking = (tracked: RaftState['progress']): RaftNode[] => [node('a', { ...leader, progress: tracked })]

    expect(violation(name, tracking(progress))).toBeUndefined()
    expect(violation(name, tracking(withoutB))).toBe('a does not track b')
    expect(violation(name, tracking({ ...progress, x: asMember }))).toBe('a tracks x, which is not a member')
    expect(violation(name, tracking({ ...withoutB, b: asRemoved }))).toContain('as removed, but it is a member')
    expect(violation(name, tracking({ ...progress, x: asRemoved }))).toBeUndefined()
  })
})
