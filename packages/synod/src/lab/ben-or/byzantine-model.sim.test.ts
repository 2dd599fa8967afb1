import { expect, test } from 'vitest'
import { search, type SearchReport } from '../../explorer/index.ts'
import type { ByzantineBounds } from './byzantine-group.ts'
import { explorableByzantineBenOr } from './byzantine-model.ts'

// In Ben-Or's algorithm, one Byzantine participant (a liar) of six cannot violate a property, but two can. The tests
// model-check the production class. A finding of the kind `always` is a violated invariant.

/** `ones` is how many of the honest participants start with 1. The others start with 0. */
const small: ByzantineBounds = { ones: 2, rounds: 1, liars: 1 }

function explore(bounds: Partial<ByzantineBounds>): SearchReport {
  return search(explorableByzantineBenOr.space({ ...small, ...bounds }))
}

test('one Byzantine participant violates no property', () => {
  // There are five honest participants. The cases with 3, 4 and 5 ones mirror these, as the next test shows.
  for (const ones of [0, 1, 2]) {
    const { findings, complete } = explore({ ones })
    expect(complete).toBe(true)
    expect(findings.filter(({ kind }) => kind === 'always')).toEqual([])
  }
})

test('the values 0 and 1 are symmetric', () => {
  for (const ones of [0, 1, 2]) {
    // `states` counts the distinct states of a search, and `generated` also the duplicates.
    const { states, generated } = explore({ ones })
    // Swap the initial values of the five honest participants.
    const mirrored = explore({ ones: 5 - ones })

    expect({ states, generated }).toEqual({ states: mirrored.states, generated: mirrored.generated })
  }
})

test('two Byzantine participants can violate agreement', () => {
  const broken = explore({ ones: 1, liars: 2 }).findings.filter(({ kind }) => kind === 'always')
  expect(broken.map(({ property }) => property)).toContain('agreement')
  // The shortest counterexample has two steps.
  expect(broken[0]?.path).toHaveLength(2)
})
