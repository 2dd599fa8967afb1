import { describe, expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { World } from '../../../test/fixtures/raft/world.ts'
import { raftInvariants } from './invariants.ts'
import { progressOf } from './replication.ts'
import { initialState, type RaftState } from './state.ts'
import type { RaftNode } from './watched-state.ts'

// Goal: each invariant detects its violation, and accepts a similar correct history. Method: each invariant is shown
// hand-made states of nodes, one step after another. The test titles begin with the invariants' names.

const memberships = [{ index: 0, membership: simpleMembership(['a', 'b', 'c']) }]

/** A node in its first run, with these differences from the initial state: in memory, and on its disk (`durable`). */
function node(id: string, state: Partial<RaftState>, durable: Partial<RaftState> = {}): RaftNode {
  return {
    id,
    incarnation: 1,
    state: { ...initialState(), memberships, ...state },
    durable: { ...initialState(), memberships, ...durable },
  }
}

/** Shows the steps, each a list of nodes, to the named invariant. Returns its first complaint, if it has one. */
function violation(name: string, ...steps: RaftNode[][]): string | undefined {
  const watch = raftInvariants.find((invariant) => invariant.name === name)?.watch()
  let broken: string | undefined
  for (const nodes of steps) {
    for (const changed of nodes) broken ??= watch?.(changed, nodes)
  }
  return broken
}

/** A log of no-ops with these terms. */
const log = (...terms: number[]): { term: number }[] => terms.map((term) => ({ term }))
const leader = { role: 'leader', currentTerm: 2 } as const

describe('a violation is detected for', () => {
  test('election safety', () => {
    expect(violation('election safety', [node('a', leader)], [node('b', leader)])).toBe('a and b both lead term 2')
    expect(
      violation('election safety', [node('a', leader)], [node('b', { ...leader, currentTerm: 3 })]),
    ).toBeUndefined()
  })

  test('leader append-only', () => {
    const before = [node('a', { ...leader, log: log(1, 2) })]

    expect(violation('leader append-only', before, [node('a', { ...leader, log: log(1) })])).toContain(
      'changed its log',
    )
    expect(violation('leader append-only', before, [node('a', { ...leader, log: log(1, 1, 2) })])).toContain(
      'changed its log',
    )
    expect(violation('leader append-only', before, [node('a', { ...leader, log: log(1, 2, 2) })])).toBeUndefined()
  })

  test('log matching', () => {
    const first = [node('a', { log: log(1, 2) })]

    expect(violation('log matching', first, [node('b', { log: log(2, 2) })])).toContain('entry 2 of b')

    const other = { term: 2, membership: simpleMembership(['x']) }
    expect(violation('log matching', first, [node('b', { log: [{ term: 1 }, other] })])).toContain('entry 2 of b')
    expect(violation('log matching', first, [node('b', { log: log(1, 2) })])).toBeUndefined()
  })

  test('leader completeness', () => {
    const decided = [node('a', { ...leader, currentTerm: 1, log: log(1), commitIndex: 1 })]

    expect(violation('leader completeness', decided, [node('b', leader)])).toContain(
      'without the term 1 no-op, committed at 1',
    )
    expect(violation('leader completeness', decided, [node('b', { ...leader, log: log(1) })])).toBeUndefined()
  })

  test('state machine safety', () => {
    const decided = [node('a', { log: log(1), commitIndex: 1 })]

    expect(violation('state machine safety', decided, [node('b', { log: log(2), commitIndex: 1 })])).toContain(
      'b decides the term 2 no-op at 1',
    )
    expect(violation('state machine safety', decided, [node('b', { log: log(1), commitIndex: 1 })])).toBeUndefined()
  })

  test('monotonicity', () => {
    const before = [node('a', { currentTerm: 3, log: log(1), commitIndex: 1 })]

    expect(violation('monotonicity', before, [node('a', { currentTerm: 2, log: log(1), commitIndex: 1 })])).toContain(
      'went back',
    )
    expect(violation('monotonicity', before, [node('a', { currentTerm: 3, log: log(1), commitIndex: 0 })])).toContain(
      'went back',
    )

    // A restart, which changes the `incarnation`, may reset the commit index.
    const restarted = { ...node('a', { currentTerm: 3, log: log(1), commitIndex: 0 }), incarnation: 2 }
    expect(violation('monotonicity', before, [restarted])).toBeUndefined()

    // The term in memory must not be behind the term on disk.
    expect(violation('monotonicity', [node('a', { currentTerm: 1 }, { currentTerm: 2 })])).toContain('on its disk in 2')

    // The term on disk must not go back, not even in another incarnation.
    const diskInTerm3 = { ...node('a', { currentTerm: 9 }, { currentTerm: 3 }), incarnation: 3 }
    const diskInTerm2 = { ...node('a', { currentTerm: 9 }, { currentTerm: 2 }), incarnation: 2 }
    expect(violation('monotonicity', [diskInTerm3], [diskInTerm2])).toContain('went back')
  })

  test('one vote a term', () => {
    const voted = (votedFor: string): RaftNode[] => [node('a', {}, { currentTerm: 1, votedFor })]

    expect(violation('one vote a term', voted('b'), voted('c'))).toBe('a votes for b and c in 1')
    expect(violation('one vote a term', voted('b'), voted('b'))).toBeUndefined()
  })

  test('one vote a term, unless a repair replaces a lost vote with one for the winner', () => {
    const voted = (votedFor: string): RaftNode[] => [node('a', {}, { currentTerm: 2, votedFor })]
    // The disk of a is damaged: it has lost its vote, and is under repair.
    const lost = [node('a', {}, { currentTerm: 2, repair: { hardState: true } as RaftState['repair'] })]
    const cWon = [node('c', leader)]

    expect(violation('one vote a term', voted('b'), cWon, lost, voted('c'), voted('c'))).toBeUndefined()
    // The second vote is a violation if c has not won yet, if the first vote was not lost, or if it is for a loser.
    expect(violation('one vote a term', voted('b'), lost, voted('c'), cWon)).toBe('a votes for b and c in 2')
    expect(violation('one vote a term', voted('b'), cWon, voted('c'))).toBe('a votes for b and c in 2')
    expect(violation('one vote a term', voted('c'), cWon, lost, voted('b'))).toBe('a votes for c and b in 2')
  })

  test('one vote a term, unless the vote was lost, and its repair ended in an earlier term', () => {
    const voted = (votedFor: string, currentTerm = 2): RaftNode[] => [node('a', {}, { currentTerm, votedFor })]
    // The disk of a is damaged: it has lost term 2 with its vote, and is under repair.
    const lost = [node('a', {}, { currentTerm: 1, repair: { hardState: false } as RaftState['repair'] })]
    const intactInTerm1 = voted('d', 1)
    const bWon = [node('b', leader)]

    expect(violation('one vote a term', voted('b'), lost, intactInTerm1, voted('c'))).toBeUndefined()
    // The second vote is a violation if the repair ends in term 2, if there was no repair, or if b has won term 2.
    expect(violation('one vote a term', voted('b'), lost, voted('c'))).toBe('a votes for b and c in 2')
    expect(violation('one vote a term', voted('b'), intactInTerm1, voted('c'))).toBe('a votes for b and c in 2')
    expect(violation('one vote a term', voted('b'), bWon, lost, intactInTerm1, voted('c'))).toBe(
      'a votes for b and c in 2',
    )
  })

  test('durable quorum', () => {
    // The leader a has committed entry 1, of term 2. The arguments are the logs on the disks of a, b and c.
    const withDisks = (...disks: { term: number }[][]): RaftNode[] =>
      ['a', 'b', 'c'].map((id, i) =>
        node(id, id === 'a' ? { ...leader, log: log(2), commitIndex: 1 } : {}, { log: disks[i] ?? [] }),
      )

    expect(violation('durable quorum', withDisks(log(2)))).toContain(
      'a commits 1, which is not on the disks of a quorum',
    )
    expect(violation('durable quorum', withDisks(log(2), log(1)))).toContain('a commits 1')
    expect(violation('durable quorum', withDisks(log(2), log(2)))).toBeUndefined()
  })

  test('durable quorum, of both halves of a joint membership', () => {
    // While the voters change, a quorum needs a majority of the new ones, and a majority of the `outgoing` ones.
    const joint = [{ index: 0, membership: { ...simpleMembership(['a', 'b', 'c']), outgoing: ['a', 'd', 'e'] } }]
    // The leader a has committed entry 1, which is on the disks of the `holders`.
    const heldBy = (...holders: string[]): RaftNode[] =>
      ['a', 'b', 'c', 'd', 'e'].map((id) =>
        node(id, id === 'a' ? { ...leader, memberships: joint, log: log(2), commitIndex: 1 } : {}, {
          log: holders.includes(id) ? log(2) : [],
        }),
      )

    expect(violation('durable quorum', heldBy('a', 'b'))).toContain('voters a b c, outgoing a d e')
    expect(violation('durable quorum', heldBy('d', 'e', 'b'))).toContain('a commits 1')
    expect(violation('durable quorum', heldBy('a', 'b', 'd'))).toBeUndefined()

    // In one event, a leader may commit an entry and append the next membership. The old membership decides that
    // commit.
    const grown = [...joint, { index: 2, membership: simpleMembership(['a', 'b', 'c', 'x', 'y', 'z']) }]
    const before = heldBy('a', 'b', 'd')
    const after = heldBy('a', 'b', 'd')
    Object.assign(before[0]?.state ?? {}, { commitIndex: 0 })
    Object.assign(after[0]?.state ?? {}, { memberships: grown })
    expect(violation('durable quorum', before, after)).toBeUndefined()
  })

  test('durable quorum, if a membership that is appended in the same event commits further entries', () => {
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

  test('elected by a quorum', () => {
    const voted = (...ids: string[]): RaftNode[] => ids.map((id) => node(id, {}, { currentTerm: 2, votedFor: 'a' }))
    const electedBy = (membership: Membership, ...ids: string[]): string | undefined =>
      violation('elected by a quorum', voted(...ids), [
        node('a', { ...leader, memberships: [{ index: 0, membership }] }),
      ])
    const abc = simpleMembership(['a', 'b', 'c'])

    expect(electedBy(abc, 'a')).toContain('a leads term 2 with votes from a, which is not a quorum of voters a b c')
    expect(electedBy({ ...abc, learners: ['d'] }, 'a', 'd')).toContain('learners d')
    expect(electedBy({ ...abc, outgoing: ['d', 'e'] }, 'a', 'b', 'd')).toContain('outgoing d e')
    expect(electedBy({ ...abc, outgoing: ['d', 'e'] }, 'a', 'b', 'd', 'e')).toBeUndefined()
  })

  test('elected by a quorum: a vote counts that became durable in one sync with the vote of the next term', () => {
    const candidate = node('a', leader, { currentTerm: 2, votedFor: 'a' })
    // The disk of b shows only its latest vote, in term 3.
    const voter = node('b', {}, { currentTerm: 3, votedFor: 'c' })

    expect(violation('elected by a quorum', [voter], [candidate])).toContain('a leads term 2 with votes from a,')

    // `durableVotes` also lists the votes that a later one has replaced.
    const durableVotes = [{ term: 2, vote: 'a' }]
    expect(violation('elected by a quorum', [{ ...voter, durableVotes }], [candidate])).toBeUndefined()
  })

  test('only voters campaign', () => {
    const follower = [node('d', {})]
    const candidate = [node('d', { role: 'candidate' })]

    expect(violation('only voters campaign', follower, candidate)).toContain('d becomes candidate, but is not a voter')
    expect(violation('only voters campaign', [node('c', {})], [node('c', { role: 'candidate' })])).toBeUndefined()

    // A leader may continue to lead after it has appended its own removal.
    const led = [node('a', leader)]
    const gone = [node('a', { ...leader, memberships: [{ index: 2, membership: simpleMembership(['b', 'c']) }] })]
    expect(violation('only voters campaign', led, gone)).toBeUndefined()
  })

  const ab = simpleMembership(['a', 'b'])
  const abcd = simpleMembership(['a', 'b', 'c', 'd'])

  /**
   * The leader a of term 2. Its log has a no-op at index 1, and then one entry for each given membership and term. In
   * `state`, `termStart` is the index of the first entry of the leader's own term.
   */
  const leaderWith = (state: Partial<RaftState>, ...entries: [Membership, number][]): RaftNode => {
    const placed = entries.map(([membership], i) => ({ index: 2 + i, membership }))
    const changes = entries.map(([membership, term]) => ({ term, membership }))
    return node('a', { ...leader, memberships: [...memberships, ...placed], log: [{ term: 1 }, ...changes], ...state })
  }

  test('one membership change at a time', () => {
    const name = 'one membership change at a time'
    const uncommitted = leaderWith({ commitIndex: 1, termStart: 1 }, [ab, 2])

    expect(violation(name, [uncommitted])).toBeUndefined()
    expect(
      violation(name, [uncommitted], [leaderWith({ commitIndex: 1, termStart: 1 }, [ab, 2], [abcd, 2])]),
    ).toContain('a changes the membership at 3, but the change at 2 is not committed')
    expect(
      violation(name, [uncommitted], [leaderWith({ commitIndex: 2, termStart: 1 }, [ab, 2], [abcd, 2])]),
    ).toBeUndefined()
    expect(violation(name, [leaderWith({ commitIndex: 0, termStart: 1 }, [ab, 2])])).toContain(
      'before an entry of term 2 is committed',
    )

    // An uncommitted change by an earlier leader is allowed.
    expect(violation(name, [leaderWith({ commitIndex: 0, termStart: 3 }, [ab, 1])])).toBeUndefined()
  })

  test('a removed leader goes', () => {
    const name = 'a removed leader goes'
    const bc = simpleMembership(['b', 'c'])

    // It may lead until both its removal and the first entry of its term are committed.
    expect(violation(name, [leaderWith({ commitIndex: 1, termStart: 1 }, [bc, 2])])).toBeUndefined()
    expect(violation(name, [leaderWith({ commitIndex: 2, termStart: 3 }, [bc, 1])])).toBeUndefined()
    // It may also lead while it is an outgoing voter.
    expect(
      violation(name, [leaderWith({ commitIndex: 2, termStart: 1 }, [{ ...bc, outgoing: ['a', 'b'] }, 2])]),
    ).toBeUndefined()

    expect(violation(name, [leaderWith({ commitIndex: 2, termStart: 1 }, [bc, 2])])).toBe(
      'a leads, but is not a voter in voters b c, committed at 2',
    )
  })

  test('memberships change step by step', () => {
    const abc = simpleMembership(['a', 'b', 'c'])
    const violationOf = (firstIndex: number, ...sequence: Membership[]): string | undefined => {
      const placed = sequence.map((membership, i) => ({ index: firstIndex + i, membership }))
      return violation('memberships change step by step', [node('a', {})], [node('a', { memberships: placed })])
    }
    // The log has the voters a, b and c at index 1, and then these memberships.
    const afterAbc = (...later: Membership[]): string | undefined => violationOf(1, abc, ...later)
    const joint = { ...simpleMembership(['a', 'd']), outgoing: ['a', 'b', 'c'], autoLeave: true }

    // Voters may change one at a time, or several at once through a joint membership.
    expect(afterAbc(ab, { ...ab, learners: ['d'] }, simpleMembership(['a']))).toBeUndefined()
    expect(afterAbc(joint, simpleMembership(['a', 'd']))).toBeUndefined()
    expect(afterAbc(simpleMembership(['a', 'd']))).toBe('a goes from voters a b c to voters a d at 2')

    // A joint phase must begin with the old voters as outgoing, end with its new voters, and keep both groups
    // meanwhile.
    expect(afterAbc({ ...joint, outgoing: ['a', 'b'] })).toContain('outgoing a b, leaves by itself at 2')
    expect(afterAbc(joint, simpleMembership(['a']))).toContain('to voters a at 3')
    expect(afterAbc(joint, { ...joint, outgoing: ['a'] })).toContain('at 3')

    // A membership at index 0 is only what a member knew before it lost its whole log, so any other may follow it.
    expect(violationOf(0, simpleMembership(['a', 'x', 'y']), abc, ab)).toBeUndefined()
  })

  test('memberships of the log', () => {
    const name = 'memberships of the log'

    // A node's list of memberships must agree with its log. After the first line, each overrides one of the two.
    expect(violation(name, [leaderWith({}, [ab, 2])])).toBeUndefined()
    expect(violation(name, [leaderWith({ log: log(1) }, [ab, 2])])).toContain(
      'a uses the membership "voters a b" from entry 2',
    )
    expect(violation(name, [leaderWith({ log: log(1, 2) }, [ab, 2])])).toContain('has no such entry')
    expect(violation(name, [leaderWith({ memberships }, [ab, 2])])).toContain('a does not use the membership at 2')
    expect(violation(name, [leaderWith({ log: [{ term: 1 }, { term: 2, membership: abcd }] }, [ab, 2])])).toContain(
      'has no such entry',
    )
  })

  test('membership of a snapshot', () => {
    const snapshotOf = (index: number, membership: Membership): Partial<RaftState> => ({
      snapshot: { index, term: 2, membership },
    })
    const name = 'membership of a snapshot'
    const decided = [leaderWith({ commitIndex: 2 }, [ab, 2])]

    expect(violation(name, decided, [node('b', snapshotOf(2, ab))])).toBeUndefined()
    expect(violation(name, decided, [node('b', snapshotOf(1, simpleMembership(['a', 'b', 'c'])))])).toBeUndefined()
    expect(violation(name, decided, [node('b', snapshotOf(1, ab))])).toContain('decided was "voters a b c"')
    expect(violation(name, decided, [node('b', snapshotOf(2, simpleMembership(['a', 'b', 'c'])))])).toContain(
      'decided was "voters a b"',
    )
  })

  test('a leader follows its members', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    // A leader keeps a `progress` record for each member, and for each removed peer that may not know of its removal.
    const { progress } = world.state('a')
    const name = 'a leader follows its members'
    const withoutB = { a: progressOf(world.raft('a'), 'a'), c: progressOf(world.raft('a'), 'c') }
    const removedPeer = { removedAt: 1, timeoutsLeft: 1, round: undefined }
    const removed = { ...progressOf(world.raft('a'), 'b'), removedPeer }

    expect(violation(name, [node('a', { ...leader, progress })])).toBeUndefined()
    expect(violation(name, [node('a', { ...leader, progress: withoutB })])).toBe('a does not track b')
    expect(
      violation(name, [node('a', { ...leader, progress: { ...progress, x: progressOf(world.raft('a'), 'b') } })]),
    ).toBe('a tracks x, which is not a member')
    expect(violation(name, [node('a', { ...leader, progress: { ...withoutB, b: removed } })])).toContain(
      'as removed, but it is a member',
    )
    expect(violation(name, [node('a', { ...leader, progress: { ...progress, x: removed } })])).toBeUndefined()
  })
})
