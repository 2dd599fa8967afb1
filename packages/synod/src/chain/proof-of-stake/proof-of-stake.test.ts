import { describe, expect, test } from 'vitest'
import { finalityOf, isSupermajority, type SupportedLink } from './finality.ts'
import { heaviestHead, laterVote, type Checkpoint, type ForkChoice, type VotedBlock } from './fork-choice.ts'
import { leaderOf } from './leader.ts'
import { leakAfter, leakedStake } from './leak.ts'
import { judgeVote } from './signing-guard.ts'
import { evidenceAgainst, offenceOf, type Span } from './slashing.ts'

// Goal: each proof-of-stake rule works in isolation. Method: small block trees and sets of votes. The published test
// cases are in *.reference.test.ts.
//
// Validators vote with the weight of their stake. A "checkpoint" is an epoch and its boundary block. As in Ethereum, a
// field named `root` holds the ID of a block. A vote is for a "link" from a source checkpoint to a later target. Links
// with two thirds of the stake first "justify" a checkpoint and then "finalize" it, after which it is never reverted.

const genesis: Checkpoint = { epoch: 0, root: 'g' }

describe('the fork choice', () => {
  // Two branches: g ← a ← b, and g ← c ← d. The validators are x and y, and `votes` has the head that each voted for. A
  // block's `finalized` is the latest checkpoint that the votes in its own branch have finalized.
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

    const votes = { x: { root: 'b', targetEpoch: 1 }, y: { root: 'c', targetEpoch: 1 } }
    expect(heaviestHead({ ...choice, votes })).toBe('d')
  })

  test('pitfall N7: a vote is replaced only by one for a later epoch', () => {
    const first = { root: 'b', targetEpoch: 2 }
    expect(laterVote(first, { root: 'd', targetEpoch: 2 })).toBe(first)
    expect(laterVote(first, { root: 'd', targetEpoch: 3 }).root).toBe('d')
  })

  test('pitfall N9: the proposer boost adds weight to the boosted block', () => {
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

describe('finality', () => {
  // A block's name begins with the name of its parent. So one branch is g ← g1 ← g12, and another g ← g3.
  const one = { epoch: 1, root: 'g1' }
  const two = { epoch: 2, root: 'g12' }
  const other = { epoch: 1, root: 'g3' }
  const isAncestor = (ancestor: string, block: string): boolean => block.startsWith(ancestor)

  // By default, a link has exactly two thirds of the stake, which is a supermajority.
  const totalStake = 3
  const link = (source: Checkpoint, target: Checkpoint, stake = 2): SupportedLink => ({ source, target, stake })
  const finalityAfter = (...links: readonly SupportedLink[]): { justified: string[]; finalized: string[] } => {
    const { justified, finalized } = finalityOf(genesis, links, totalStake, isAncestor)
    return { justified: justified.map(({ root }) => root), finalized: finalized.map(({ root }) => root) }
  }

  test('a supermajority link justifies its target, and finalizes its source if their epochs are consecutive', () => {
    expect(finalityAfter(link(genesis, one))).toEqual({ justified: ['g', 'g1'], finalized: ['g'] })
    expect(finalityAfter(link(one, two), link(genesis, one))).toEqual({
      justified: ['g', 'g1', 'g12'],
      finalized: ['g', 'g1'],
    })
    expect(finalityAfter(link(genesis, one, 1.9))).toEqual({ justified: ['g'], finalized: ['g'] })
  })

  test('pitfall N5: a link counts only from a justified ancestor', () => {
    expect(finalityAfter(link(one, two)).justified).toEqual(['g'])
    expect(finalityAfter(link(genesis, other), link(other, two)).justified).toEqual(['g', 'g3'])
  })

  test('pitfall N6: a checkpoint is not finalized if its child was justified from another source', () => {
    expect(finalityAfter(link(genesis, one), link(genesis, two))).toEqual({
      justified: ['g', 'g1', 'g12'],
      finalized: ['g'],
    })
    const later = { epoch: 3, root: 'g123' }
    expect(finalityAfter(link(genesis, one), link(one, later))).toEqual({
      justified: ['g', 'g1', 'g123'],
      finalized: ['g'],
    })
  })

  test('votes that come an epoch late finalize a checkpoint if the next one is justified too', () => {
    const three = { epoch: 3, root: 'g123' }
    const late = [link(genesis, one), link(genesis, two), link(one, three)]
    expect(finalityAfter(...late).finalized).toEqual(['g', 'g1'])
  })

  test('pitfall N18: finalizing a conflicting branch by skipping epochs requires a surround vote', () => {
    // g1 is finalized by the link from epoch 1 to 2. The fork's link from epoch 0 to 3 surrounds that one.
    const forkAtThree = { epoch: 3, root: 'gb' }
    const forkAtFour = { epoch: 4, root: 'gb4' }
    const inner = link(one, two)
    const outer = link(genesis, forkAtThree)
    const spanOf = ({ source, target }: SupportedLink): Span => ({
      source: source.epoch,
      target: target.epoch,
      root: target.root,
    })

    const { finalized } = finalityAfter(link(genesis, one), inner, outer, link(forkAtThree, forkAtFour))

    expect(finalized).toEqual(['g', 'g1', 'gb'])
    expect(offenceOf(spanOf(inner), spanOf(outer))).toBe('surround')
  })
})

describe('slashing', () => {
  /** A vote, given by the epochs of its source and target, and by the target's block. */
  const span = (source: number, target: number, root = ''): Span => ({ source, target, root })

  test('pitfall N1: two different votes for one epoch are slashable, but a repeated vote is not', () => {
    expect(offenceOf(span(0, 1, 'a'), span(0, 1, 'b'))).toBe('double-vote')
    expect(offenceOf(span(0, 1, 'a'), span(0, 1, 'a'))).toBe(undefined)

    const vote = { ...span(0, 1, 'a'), validators: ['x', 'y'] }
    expect(evidenceAgainst({ ...vote, root: 'b', validators: ['y', 'z'] }, [vote])).toMatchObject([
      { validators: ['y'] },
    ])
    expect(evidenceAgainst({ ...vote, root: 'b', validators: ['z'] }, [vote])).toEqual([])
  })

  test('pitfall N2: a surround vote must strictly enclose the other vote', () => {
    expect(offenceOf(span(0, 3), span(1, 2))).toBe('surround')
    expect(offenceOf(span(0, 3), span(0, 2))).toBe(undefined)

    // A validator uses `judgeVote` to compare a new vote with its own earlier ones, before it signs.
    expect(judgeVote(span(0, 3), [span(1, 2)])).toBe('surrounds-previous')
    expect(judgeVote(span(1, 2), [span(0, 3)])).toBe('surrounded-by-previous')
    expect(judgeVote(span(0, 3), [span(0, 2)])).toBe('ok')
  })
})

describe('the leader of a slot', () => {
  test('pitfall N16: is the same on every machine, and drawn by stake', () => {
    const stakes = { a: 1, b: 2, c: 5, d: 0 }

    const slotsLed: Record<string, number> = {}
    for (let slot = 0; slot < 2000; slot++) {
      const leader = leaderOf('seed', slot, stakes) ?? ''
      slotsLed[leader] = (slotsLed[leader] ?? 0) + 1
    }

    const inAnotherOrder = { d: 0, c: 5, b: 2, a: 1 }
    for (let slot = 0; slot < 20; slot++)
      expect(leaderOf('seed', slot, inAnotherOrder)).toBe(leaderOf('seed', slot, stakes))

    // The expected counts are 250, 500 and 1250. The tolerance is four standard deviations.
    expect(Object.keys(slotsLed).toSorted()).toEqual(['a', 'b', 'c'])
    expect(Math.abs((slotsLed['a'] ?? 0) - 250)).toBeLessThan(60)
    expect(Math.abs((slotsLed['c'] ?? 0) - 1250)).toBeLessThan(87)
  })
})

// After `leakAfter` epochs without finality, absent validators begin to lose stake. A larger `quotient` slows the leak.
describe('the inactivity leak', () => {
  /** The number of leak epochs until the active validators hold two thirds of the stake. */
  const epochsUntilFinality = (absentPart: number, quotient: number): number => {
    let absent = absentPart
    for (let epoch = 1; ; epoch++) {
      absent = leakedStake(absent, leakAfter + epoch, quotient)
      if (isSupermajority(1 - absentPart, 1 - absentPart + absent)) return epoch
    }
  }

  // The inactive stake shrinks to a fraction r of its size in √(2 · quotient · ln(1/r)) epochs.
  test.each([
    [0.5, 100, 12],
    [0.5, 1000, 37],
    [0.5, 10_000, 118],
    [0.4, 10_000, 76],
  ])('with %d absent and a quotient of %d, finality returns after %d epochs', (absent, quotient, expected) => {
    expect(Math.abs(epochsUntilFinality(absent, quotient) - expected)).toBeLessThanOrEqual(1)
  })

  test('pitfall N15: starts after four epochs, and lets both sides of a partition finalize separately', () => {
    const stake = 32
    const quotient = 100
    for (const epochsWithoutFinality of [1, 2, 3, 4])
      expect(leakedStake(stake, epochsWithoutFinality, quotient)).toBe(stake)

    // In an even partition, each side considers the other half inactive, so this one calculation holds for both. Each
    // finalizes its own branch after about 37 epochs, as in the table above. No validator votes twice, so none can be
    // slashed.
    const absentPart = 0.5
    expect(epochsUntilFinality(absentPart, 1000)).toBeLessThan(40)
  })
})
