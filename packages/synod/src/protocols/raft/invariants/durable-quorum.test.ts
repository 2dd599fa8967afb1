import { describe, expect, test } from 'vitest'
import { leader, log, node, violation } from '../../../../test/fixtures/raft/hand-made-nodes.ts'
import { simpleMembership } from '../../../core/index.ts'
import type { RaftState } from '../state.ts'
import type { RaftNode } from '../watched-state.ts'

// The invariant "durable quorum" detects a commit of an entry that too few disks have, also while the voters change.
//
// `violation(name, ...steps)` shows hand-made nodes to an invariant, step by step, and returns its first complaint.
// `node(id, memory, disk)` builds a node, `log(2)` has one entry of term 2, and `leader` leads term 2.

describe('the invariant "durable quorum"', () => {
  test('requires a committed entry to be on the disks of a majority', () => {
    // The leader a has committed entry 1, of term 2. It is on a's disk, and c's disk is empty.
    const withDiskOfB = (diskOfB: { term: number }[]): RaftNode[] => [
      node('a', { ...leader, log: log(2), commitIndex: 1 }, { log: log(2) }),
      node('b', {}, { log: diskOfB }),
      node('c', {}, { log: [] }),
    ]

    expect(violation('durable quorum', withDiskOfB([]))).toContain('a commits 1, which is not on the disks of a quorum')
    expect(violation('durable quorum', withDiskOfB(log(1)))).toContain('a commits 1')
    expect(violation('durable quorum', withDiskOfB(log(2)))).toBeUndefined()
  })

  test('counts a member that has acknowledged the entry during one repair, and has lost it in the next', () => {
    const lost = { through: 0, bounded: false, term: 2, noted: true, awaiting: [], told: [], known: [], committed: 0 }
    const clusterWith = (commitIndex: number, diskOfB: Partial<RaftState>): RaftNode[] => [
      node('a', { ...leader, log: log(2), commitIndex }, { log: log(2) }),
      node('b', diskOfB, diskOfB),
      node('c', {}),
    ]
    const afterLoss = clusterWith(1, { repair: { ...lost, hardState: false } })

    // A member acknowledges entries only if it knows its term and vote.
    const beforeLoss = (hardState: boolean): RaftNode[] =>
      clusterWith(0, { log: log(2), repair: { ...lost, hardState } })

    expect(violation('durable quorum', beforeLoss(true), afterLoss)).toBeUndefined()
    expect(violation('durable quorum', beforeLoss(false), afterLoss)).toContain('a commits 1')
  })

  // While the voters change, a quorum needs a majority of the new ones, and a majority of the `outgoing` ones.
  const jointPhase = [{ index: 0, membership: { ...simpleMembership(['a', 'b', 'c']), outgoing: ['a', 'd', 'e'] } }]

  /** In that joint phase, the leader a has committed entry 1, which is on the disks of the `holders`. */
  function heldBy(holders: readonly string[], leaderOverrides: Partial<RaftState> = {}): RaftNode[] {
    const leaderState = { ...leader, memberships: jointPhase, log: log(2), commitIndex: 1, ...leaderOverrides }
    return ['a', 'b', 'c', 'd', 'e'].map((id) => {
      const disk = { log: holders.includes(id) ? log(2) : [] }
      return node(id, id === 'a' ? leaderState : {}, disk)
    })
  }

  test('requires both majorities of a joint membership', () => {
    expect(violation('durable quorum', heldBy(['a', 'b']))).toContain('voters a b c, outgoing a d e')
    expect(violation('durable quorum', heldBy(['d', 'e', 'b']))).toContain('a commits 1')
    expect(violation('durable quorum', heldBy(['a', 'b', 'd']))).toBeUndefined()
  })

  test('applies the old membership if the leader commits an entry and appends a new membership in one event', () => {
    const grown = [...jointPhase, { index: 2, membership: simpleMembership(['a', 'b', 'c', 'x', 'y', 'z']) }]
    const before = heldBy(['a', 'b', 'd'], { commitIndex: 0 })
    const after = heldBy(['a', 'b', 'd'], { memberships: grown })

    expect(violation('durable quorum', before, after)).toBeUndefined()
  })

  test('applies the new membership to the further entries that it commits in the same event', () => {
    // Entry 1 begins a change from four voters to two, entry 2 is a no-op, and entry 3 ends the change.
    const joint = { index: 1, membership: { ...simpleMembership(['a', 'b']), outgoing: ['a', 'b', 'c', 'd'] } }
    const final = { index: 3, membership: simpleMembership(['a', 'b']) }
    // a and b have two entries on disk, and d has none. So a majority of the outgoing voters depends on c.
    const cluster = (leaderState: Partial<RaftState>, diskOfC: { term: number }[]): RaftNode[] => [
      node('a', { ...leader, log: log(2, 2, 2), ...leaderState }, { log: log(2, 2) }),
      node('b', {}, { log: log(2, 2) }),
      node('c', {}, { log: diskOfC }),
      node('d', {}, { log: [] }),
    ]

    // In one event, the leader commits entry 1, appends the final membership, and commits entry 2.
    const violationIfCHas = (diskOfC: { term: number }[]): string | undefined =>
      violation(
        'durable quorum',
        cluster({ commitIndex: 0, memberships: [joint] }, diskOfC),
        cluster({ commitIndex: 2, memberships: [joint, final] }, diskOfC),
      )

    // Entry 1 needs c. Entry 2 does not, because the final membership is in effect by then (found with seed 52746).
    expect(violationIfCHas(log(2))).toBeUndefined()
    expect(violationIfCHas([])).toContain('a commits 2')
  })
})
