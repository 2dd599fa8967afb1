import { expect, test } from 'vitest'
import { search, type SearchReport } from '../../explorer/index.ts'
import { explorableGenerals } from './generals-model.ts'

// Goal: pitfalls J8 and J9: three generals cannot agree if one may be a traitor, by any rule; four can, by the paper's
// rule. Method: model-check the production class with every traitor behavior.
//
// The conditions are IC1 (all loyal lieutenants obey the same order) and IC2 (they obey a loyal commander). OM(m) is
// the algorithm with oral messages for m traitors, and SM(m) the one with signed messages.
//
// Among the bounds, `faults` is m (by default 1), `liars` is the actual number of traitors (by default 1), and
// `signed: 1` selects SM(m).

function explore(bounds: Readonly<Record<string, number>>, order: 'breadth' | 'depth' = 'breadth'): SearchReport {
  return search(explorableGenerals.space(bounds), { stop: 'violation', order })
}

/** Returns `IC1` or `IC2`, with which the name of a violated property begins, or undefined if none is violated. */
function violatedCondition({ findings }: SearchReport): string | undefined {
  return findings.find(({ kind }) => kind === 'always')?.property.slice(0, 3)
}

test('three generals: each of the 256 pairs of rules fails, and so does the majority', () => {
  // A lieutenant's rule maps the two orders that it has heard to its decision, so there are 16 rules. The values 1 to
  // 256 of `rules` select a pair for the two lieutenants, and 0 selects the paper's majority rule.
  const found = Array.from({ length: 257 }, (_, rules) =>
    violatedCondition(explore({ participants: 3, rules }, 'depth')),
  )

  expect(found.filter((property) => property === undefined)).toEqual([])
  // Lieutenants with the same constant rule agree (IC1), but disobey a loyal commander (IC2).
  expect(new Set(found)).toEqual(new Set(['IC1', 'IC2']))
})

test.each([4, 5])('OM(1): %i generals agree, whatever one traitor says', (generals) => {
  const report = explore({ participants: generals })

  expect(violatedCondition(report)).toBe(undefined)
  expect(report.complete).toBe(true)
})

test('two traitors of four are too many for OM(1)', () => {
  expect(violatedCondition(explore({ participants: 4, liars: 2 }))).toBe('IC1')
})

test.each([
  { generals: 3, faults: 1 },
  { generals: 4, faults: 1 },
  { generals: 4, faults: 2 },
])('SM(m): $generals generals agree, whatever $faults traitors say', ({ generals, faults }) => {
  const report = explore({ participants: generals, faults, liars: faults, signed: 1 })

  expect(violatedCondition(report)).toBe(undefined)
  expect(report.complete).toBe(true)
})

test('one traitor more than m is too many for SM(m)', () => {
  expect(violatedCondition(explore({ participants: 4, faults: 1, liars: 2, signed: 1 }))).toBe('IC1')
})
