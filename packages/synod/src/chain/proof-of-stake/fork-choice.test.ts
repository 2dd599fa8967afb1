import { describe, expect, test } from 'vitest'
import { heaviestHead, laterVote, type Checkpoint, type ForkChoice, type VotedBlock } from './fork-choice.ts'

// Goal: the head is on the branch that has the most stake behind it, unless that branch conflicts with finality. A
// checkpoint is an epoch and its boundary block. As in Ethereum, a field named `root` holds the ID of a block.

const genesis: Checkpoint = { epoch: 0, root: 'g' }

describe('the fork choice', () => {
  // Two branches: g ← a ← b, and g ← c ← d. The validators are x and y, and `votes` has the head that
  // each voted for. A vote also counts for that block's ancestors. The search for the head starts at `justified`.
  //
  // A block's `finalized` is the latest checkpoint that the votes in its own branch have finalized.
  const blocks: VotedBlock[] = [
    { id: 'a', parent: 'g', finalized: genesis },
    { id: 'b', parent: 'a', finalized: genesis },
    { id: 'c', parent: 'g', finalized: genesis },
    { id: 'd', parent: 'c', finalized: genesis },
  ]
  const choice: ForkChoice = {
    blocks,
    justified: genesis,
    finalized: genesis,
    stakes: { x: 2, y: 3 },
    votes: { x: { root: 'b', targetEpoch: 1 }, y: { root: 'a', targetEpoch: 1 } },
  }

  test('weighs branches by stake, not by the number of validators or blocks', () => {
    expect(heaviestHead(choice)).toBe('b')

    // Each branch now has one validator and two blocks, but y has more stake. The head is the last block of y's branch.
    const votes = { x: { root: 'b', targetEpoch: 1 }, y: { root: 'c', targetEpoch: 1 } }
    expect(heaviestHead({ ...choice, votes })).toBe('d')
  })

  test('pitfall N7: a vote is replaced only by one for a later epoch', () => {
    const first = { root: 'b', targetEpoch: 2 }
    expect(laterVote(first, { root: 'd', targetEpoch: 2 })).toBe(first)
    expect(laterVote(first, { root: 'd', targetEpoch: 3 }).root).toBe('d')
  })

  test('pitfall N9: the proposer boost adds weight to the boosted block', () => {
    // The boost is extra weight for the current slot's first block that arrives in time.
    const stakes = { x: 2, y: 2 }
    const votes = { x: { root: 'b', targetEpoch: 1 }, y: { root: 'd', targetEpoch: 1 } }

    // Without the boost, the branches tie, and the larger ID wins.
    expect(heaviestHead({ ...choice, stakes, votes })).toBe('d')
    expect(heaviestHead({ ...choice, stakes, votes, boost: { root: 'b', weight: 1 } })).toBe('b')
  })

  test('pitfall N10: the larger ID breaks a tie between branches', () => {
    // Without stakes, both branches weigh 0. The result must be the same if the branch of c is listed first.
    const reordered = [...blocks.slice(2), ...blocks.slice(0, 2)]

    expect(heaviestHead({ ...choice, stakes: {} })).toBe('d')
    expect(heaviestHead({ ...choice, stakes: {}, blocks: reordered })).toBe('d')
  })

  test('pitfall N11: a branch that conflicts with the finalized checkpoint never wins', () => {
    // Both validators have voted for the branch of a, but c is finalized.
    const finalized = { epoch: 1, root: 'c' }
    const blocksThatKnowIt = blocks.map(({ id, parent }) => ({ id, parent, finalized }))

    expect(heaviestHead({ ...choice, blocks: blocksThatKnowIt, finalized })).toBe('d')
  })

  // Excluding such a branch would also exclude its descendants, and the chain would stop growing.
  test('pitfall N11: a branch may win even if the finalizing votes are in another branch', () => {
    const finalized = { epoch: 1, root: 'a' }
    // Two more children of a. Only e contains the votes that finalize a, but f has the vote with more stake.
    const more: VotedBlock[] = [
      { id: 'e', parent: 'a', finalized },
      { id: 'f', parent: 'a', finalized: genesis },
    ]
    const votes = { x: { root: 'e', targetEpoch: 1 }, y: { root: 'f', targetEpoch: 1 } }

    expect(heaviestHead({ ...choice, blocks: [...blocks, ...more], finalized, votes })).toBe('f')
  })
})
