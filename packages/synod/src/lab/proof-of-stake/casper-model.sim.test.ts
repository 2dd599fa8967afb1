import { describe, expect, test } from 'vitest'
import { search } from '../../explorer/index.ts'
import { casperLinks, explorableCasper, finalBranches, isSlashable } from './casper-model.ts'

describe('Casper FFG in every order of votes', () => {
  const violated = (participants: number, liars: number): string[] =>
    search(explorableCasper.space({ participants, liars }))
      .findings.map(({ property }) => property)
      .filter((property) => property !== 'a checkpoint is final')

  test('honest validators cannot finalize conflicting branches', () => {
    expect(violated(3, 0)).toEqual([])
  })

  test('a Byzantine third can finalize conflicting branches, but is then slashable', () => {
    expect(violated(3, 1)).toEqual(['one branch is final'])
  })
})

// Goal: if two checkpoints of different branches are final, at least a third of the validators can be slashed (Buterin and
// Griffith 2017, theorem 1). Method: every set of votes that four validators could cast. They are interchangeable, so only
// one order of each four sets is tried.
test('pitfall N18: two final branches prove that a third of the stake can be slashed', () => {
  const sets = 1 << casperLinks.length
  const validators = 4
  /**
   * Every set of links, as a bit mask. For each, precompute whether it finalizes two branches and whether it is
   * slashable.
   */
  const all = Array.from({ length: sets }, (_, set) => set)
  const conflicts = all.map((set) => {
    const support = casperLinks.map((_, i) => 3 * ((set >>> i) & 1))
    return finalBranches(support, validators).length > 1
  })
  const guilty = all.map((set) => (isSlashable(set) ? 1 : 0))
  const sum = (...cast: readonly number[]): number => cast.reduce((total, set) => total + (guilty[set] ?? 0), 0)
  let [tried, contradictory, fewest] = [0, 0, validators]
  for (let w = 0; w < sets; w++)
    for (let x = w; x < sets; x++)
      for (let y = x; y < sets; y++)
        for (let z = y; z < sets; z++) {
          tried++
          // A link has three of four votes if at most one validator has not cast it.
          const supported = (w & x & y) | (w & x & z) | (w & y & z) | (x & y & z)
          if (conflicts[supported] !== true) continue
          contradictory++
          fewest = Math.min(fewest, sum(w, x, y, z))
        }
  expect({ tried, contradictory, fewest }).toEqual({ tried: 766_480, contradictory: 8051, fewest: 2 })
})
