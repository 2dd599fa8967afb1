import { describe, expect, test } from 'vitest'
import { leader, node, violation } from '../../../../test/fixtures/raft/hand-made-nodes.ts'
import { simpleMembership, type Membership } from '../../../core/index.ts'
import type { RaftState } from '../state.ts'
import type { RaftNode } from '../watched-state.ts'

// Each invariant about elections detects its violation, and accepts a similar correct history.
//
// `violation(name, ...steps)` shows hand-made nodes to an invariant, step by step, and returns its first complaint.
// `node(id, memory, disk)` builds a node whose voters are a, b and c. `leader` is the state of the leader of term 2.

describe('a violation of the voting rules is detected for', () => {
  test('election safety', () => {
    const aLeads = [node('a', leader)]

    expect(violation('election safety', aLeads, [node('b', leader)])).toBe('a and b both lead term 2')
    expect(violation('election safety', aLeads, [node('b', { ...leader, currentTerm: 3 })])).toBeUndefined()
  })

  test('one vote a term', () => {
    const voted = (votedFor: string): RaftNode[] => [node('a', {}, { currentTerm: 1, votedFor })]

    expect(violation('one vote a term', voted('b'), voted('c'))).toBe('a votes for b and c in 1')
    expect(violation('one vote a term', voted('b'), voted('b'))).toBeUndefined()
  })
})

// Damage can erase a vote from a disk. The node is then _under repair_ until its peers have restored what it has lost.
// Its disk then has a `repair` field, in which `hardState` says whether the node can rely on its term and vote.
//
// The invariant allows a second vote in a term only in the two cases below. Each history is a sequence of steps, most
// of which show the disk of a.
describe('one vote a term', () => {
  const onDiskOfA = (disk: Partial<RaftState>): RaftNode[] => [node('a', {}, disk)]
  const votesForB = onDiskOfA({ currentTerm: 2, votedFor: 'b' })
  const votesForC = onDiskOfA({ currentTerm: 2, votedFor: 'c' })
  const bWins = [node('b', leader)]
  const cWins = [node('c', leader)]
  const check = (...history: RaftNode[][]): string | undefined => violation('one vote a term', ...history)
  const doubleVote = 'a votes for b and c in 2'

  describe('unless a repair replaces a lost vote with one for the winner', () => {
    const losesVote = onDiskOfA({ currentTerm: 2, repair: { hardState: true } as RaftState['repair'] })

    test('allows that second vote', () => {
      expect(check(votesForB, cWins, losesVote, votesForC, votesForC)).toBeUndefined()
    })

    test('is violated if the candidate has not won yet', () => {
      expect(check(votesForB, losesVote, votesForC, cWins)).toBe(doubleVote)
    })

    test('is violated if the first vote was not lost', () => {
      expect(check(votesForB, cWins, votesForC)).toBe(doubleVote)
    })

    test('is violated if the second vote is for a loser', () => {
      expect(check(votesForC, cWins, losesVote, votesForB)).toBe('a votes for c and b in 2')
    })
  })

  // Such a repair has made sure that the candidate of the lost term can no longer win.
  describe('unless the vote was lost, and its repair ended in an earlier term', () => {
    const losesTerm2 = onDiskOfA({ currentTerm: 1, repair: { hardState: false } as RaftState['repair'] })
    const intactInTerm1 = onDiskOfA({ currentTerm: 1, votedFor: 'd' })

    test('allows that second vote', () => {
      expect(check(votesForB, losesTerm2, intactInTerm1, votesForC)).toBeUndefined()
    })

    test('is violated if the repair ends in the term of the lost vote', () => {
      expect(check(votesForB, losesTerm2, votesForC)).toBe(doubleVote)
    })

    test('is violated if there was no repair', () => {
      expect(check(votesForB, intactInTerm1, votesForC)).toBe(doubleVote)
    })

    test('is violated if the first candidate has won', () => {
      expect(check(votesForB, bWins, losesTerm2, intactInTerm1, votesForC)).toBe(doubleVote)
    })
  })
})

describe('an unjustified candidate or leader is detected by', () => {
  test('elected by a quorum', () => {
    const voted = (...ids: string[]): RaftNode[] => ids.map((id) => node(id, {}, { currentTerm: 2, votedFor: 'a' }))
    const electedBy = (membership: Membership, ...ids: string[]): string | undefined =>
      violation('elected by a quorum', voted(...ids), [
        node('a', { ...leader, memberships: [{ index: 0, membership }] }),
      ])
    const abc = simpleMembership(['a', 'b', 'c'])

    // A learner's vote does not count. During a change of voters, the old ones (`outgoing`) need a majority too.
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
})
