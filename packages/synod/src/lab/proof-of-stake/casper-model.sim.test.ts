import { describe, expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { casperLinks, explorableCasper, finalBranches, isSlashable } from './casper-model.ts'

// Goal: under Casper FFG's finality rule, conflicting branches become final only if a third of the validators break a
// slashing condition. Method: two branches of two epochs. A vote is a link from one checkpoint to a later one.
//
// The model has two safety properties. 'one branch is final' is violated if both branches become final. 'accountable
// safety' is violated if that happens while less than a third of the validators can be slashed.

describe('Casper FFG in every order of votes', () => {
  /** Leaves out 'a checkpoint is final', which is no violation but a state that the search looks for. */
  const violatedProperties = (bounds: Readonly<Record<'participants' | 'liars', number>>): string[] =>
    search(explorableCasper.space(bounds))
      .findings.map(({ property }) => property)
      .filter((property) => property !== 'a checkpoint is final')

  test('honest validators cannot finalize conflicting branches', () => {
    expect(violatedProperties({ participants: 3, liars: 0 })).toEqual([])
  })

  test('a Byzantine third can finalize conflicting branches, but is then slashable', () => {
    // 'accountable safety' still holds.
    expect(violatedProperties({ participants: 3, liars: 1 })).toEqual(['one branch is final'])
  })
})

// Goal: if two checkpoints of different branches are final, at least a third of the validators can be slashed (Buterin
// and Griffith 2017, theorem 1). Method: every set of votes that each of four validators could cast. The validators are
// interchangeable, so their four sets are tried only in ascending order.
test('pitfall N18: two final branches prove that a third of the stake can be slashed', () => {
  const validators = 4
  // A set of links is a bit mask over `casperLinks`. Precompute two things for each set: whether it finalizes both
  // branches if a supermajority votes for its links, and whether one validator that casts them all is slashable.
  const setCount = 1 << casperLinks.length
  const linkSets = Array.from({ length: setCount }, (_, set) => set)
  const finalizesBoth = linkSets.map((set) => {
    // Each link in the set has three votes, which is a supermajority.
    const support = casperLinks.map((_, i) => 3 * ((set >>> i) & 1))
    return finalBranches(support, validators).length > 1
  })
  const slashable = linkSets.map((set) => isSlashable(set))

  let tried = 0
  let contradictory = 0
  let fewestSlashable = validators
  const examine = (w: number, x: number, y: number, z: number): void => {
    tried++
    // A link has three of four votes if at most one validator has not cast it.
    const supported = (w & x & y) | (w & x & z) | (w & y & z) | (x & y & z)
    if (finalizesBoth[supported] !== true) return

    contradictory++
    const offenders = [w, x, y, z].filter((set) => slashable[set] === true)
    fewestSlashable = Math.min(fewestSlashable, offenders.length)
  }

  // w, x, y and z are the four validators' votes.
  for (let w = 0; w < setCount; w++)
    for (let x = w; x < setCount; x++)
      for (let y = x; y < setCount; y++) for (let z = y; z < setCount; z++) examine(w, x, y, z)

  // Two of four is more than a third. The other two numbers are pinned to show that the search has not shrunk.
  expect({ tried, contradictory, fewestSlashable }).toEqual({ tried: 766_480, contradictory: 8051, fewestSlashable: 2 })
})
