import { describe, expect, test } from 'vitest'
import { finalityOf, type SupportedLink } from './finality.ts'
import type { Checkpoint } from './fork-choice.ts'
import { offenceOf, type Span } from './slashing.ts'

// Goal: checkpoints become final by the rules of Casper FFG. A checkpoint is an epoch and its boundary block (`root`).
// Validators vote for a "link" from a source checkpoint to a later target. Links with two thirds of the stake first
// "justify" a checkpoint and then "finalize" it, after which it is never reverted.

const genesis: Checkpoint = { epoch: 0, root: 'g' }

describe('finality', () => {
  // A block's name begins with the name of its parent. So one branch is g ← g1 ← g12 ← g123, and another g ← g3.
  const one = { epoch: 1, root: 'g1' }
  const two = { epoch: 2, root: 'g12' }
  const three = { epoch: 3, root: 'g123' }
  const other = { epoch: 1, root: 'g3' }
  const isAncestor = (ancestor: string, block: string): boolean => block.startsWith(ancestor)

  // A link has exactly two thirds of the stake, which is a supermajority.
  const totalStake = 3
  const link = (source: Checkpoint, target: Checkpoint): SupportedLink => ({ source, target, stake: 2 })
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
  })

  test('a link with just under two thirds of the stake has no effect', () => {
    const weakLink = { ...link(genesis, one), stake: 1.9 }
    expect(finalityAfter(weakLink)).toEqual({ justified: ['g'], finalized: ['g'] })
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
  })

  test('pitfall N6: a link that skips an unjustified checkpoint does not finalize its source', () => {
    expect(finalityAfter(link(genesis, one), link(one, three))).toEqual({
      justified: ['g', 'g1', 'g123'],
      finalized: ['g'],
    })
  })

  test('votes that come an epoch late finalize a checkpoint if the next one is justified too', () => {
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
