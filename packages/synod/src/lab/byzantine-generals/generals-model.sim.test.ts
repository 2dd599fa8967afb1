import { expect, test } from 'vitest'
import { search, type SearchReport } from '../../explorer/index.ts'
import { explorableGenerals } from './generals-model.ts'

// Goal: pitfalls J8 and J9: three generals cannot agree if one may be a traitor, by any rule; four can, by the paper's
// rule. Method: model-check the production class with every traitor behavior.

function explored(bounds: Readonly<Record<string, number>>, order: 'breadth' | 'depth' = 'breadth'): SearchReport {
  return search(explorableGenerals.space(bounds), { stop: 'violation', order })
}

function broken({ findings }: SearchReport): string | undefined {
  return findings.find(({ kind }) => kind === 'always')?.property.slice(0, 3)
}

test('three generals: each of the 256 pairs of rules fails, and so does the majority', () => {
  const found = Array.from({ length: 257 }, (_, rules) => broken(explored({ participants: 3, rules }, 'depth')))
  expect(found.filter((property) => property === undefined)).toEqual([])
  // Lieutenants with the same constant rule agree (IC1), but disobey a loyal commander (IC2).
  expect(new Set(found)).toEqual(new Set(['IC1', 'IC2']))
})

test.each([4, 5])('OM(1): %i generals agree, whatever one traitor says', (generals) => {
  const report = explored({ participants: generals })
  expect([broken(report), report.complete]).toEqual([undefined, true])
})

test('two traitors of four are too many for OM(1)', () => {
  expect(broken(explored({ participants: 4, liars: 2 }))).toBe('IC1')
})

test.each([
  [3, 1],
  [4, 1],
  [4, 2],
])('SM(m): %i generals agree, whatever %i traitors say', (generals, faults) => {
  const report = explored({ participants: generals, faults, liars: faults, signed: 1 })
  expect([broken(report), report.complete]).toEqual([undefined, true])
})

test('one traitor more than m is too many for SM(m)', () => {
  expect(broken(explored({ participants: 4, faults: 1, liars: 2, signed: 1 }))).toBe('IC1')
})
