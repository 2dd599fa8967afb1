import { describe, expect, test } from 'vitest'
import { search, type SearchReport } from '../../explorer/index.ts'
import { explorableDolevStrong } from './dolev-strong-model.ts'

// Goal: pitfall J3: f + 1 rounds are enough against everything that f traitors can send, and f rounds are not. Method:
// model-check the production class with every traitor behavior, for n = 3 to 5 and each f that leaves two honest nodes.

function explored(bounds: Readonly<Record<string, number>>): SearchReport {
  return search(explorableDolevStrong.space(bounds), { stop: 'violation' })
}

function broken({ findings }: SearchReport): string[] {
  return findings.filter(({ kind }) => kind === 'always').map(({ property }) => property)
}

const disagreement = 'IC1: all honest nodes decide the same'
const cases = [3, 4, 5].flatMap((n) => Array.from({ length: n - 2 }, (_, i) => [n, i + 1] as const))

describe.each(cases)('n = %i, f = %i', (participants, faults) => {
  const bounds = { participants, faults, liars: faults }

  test('f rounds can violate agreement', () => {
    expect(broken(explored({ ...bounds, rounds: faults }))).toContain(disagreement)
  })

  test('f + 1 rounds violate no property', () => {
    const report = explored(bounds)
    expect(broken(report)).toEqual([])
    expect(report.complete).toBe(true)
  })
})

test('trying every signature subset finds the same violations', () => {
  for (const [participants, faults, rounds] of [
    [3, 1, 1],
    [3, 1, 2],
    [4, 1, 2],
    [4, 2, 2],
  ] as const) {
    const bounds = { participants, faults, liars: faults, rounds }
    expect(broken(explored({ ...bounds, subsets: 1 }))).toEqual(broken(explored(bounds)))
  }
})

test('three values violate no property either', () => {
  expect(broken(explored({ participants: 3, faults: 1, liars: 1, values: 3 }))).toEqual([])
})

test('one traitor more than f is too many', () => {
  expect(broken(explored({ participants: 4, faults: 1, liars: 2 }))).toContain(disagreement)
})

test('without a traitor, late messages are enough for a disagreement', () => {
  expect(broken(explored({ participants: 3, faults: 1, liars: 0 }))).toEqual([])
  expect(broken(explored({ participants: 3, faults: 1, liars: 0, late: 2 }))).toContain(disagreement)
})
