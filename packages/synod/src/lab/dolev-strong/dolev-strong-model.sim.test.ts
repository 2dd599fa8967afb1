import { describe, expect, test } from 'vitest'
import { search, type SearchReport } from '../../explorer/index.ts'
import { explorableDolevStrong } from './dolev-strong-model.ts'

// Goal: pitfall J3: f + 1 rounds are enough against everything that f traitors can send, and f rounds are not. Method:
// model-check the production class with every traitor behavior, for n = 3 to 5 and each f that leaves two honest nodes.

/**
 * `faults` is f, the number of traitors that the protocol is set up to tolerate, and `liars` is how many there really
 * are. `rounds` is f + 1 by default. `late` is the number of honest messages that may miss their round.
 */
function explore(bounds: Readonly<Record<string, number>>): SearchReport {
  return search(explorableDolevStrong.space(bounds), { stop: 'violation' })
}

function violations({ findings }: SearchReport): string[] {
  return findings.filter(({ kind }) => kind === 'always').map(({ property }) => property)
}

const disagreement = 'IC1: all honest nodes decide the same'

describe.each([
  { participants: 3, faults: 1 },
  { participants: 4, faults: 1 },
  { participants: 4, faults: 2 },
  { participants: 5, faults: 1 },
  { participants: 5, faults: 2 },
  { participants: 5, faults: 3 },
])('n = $participants, f = $faults', ({ participants, faults }) => {
  const bounds = { participants, faults, liars: faults }

  test('f rounds can violate agreement', () => {
    expect(violations(explore({ ...bounds, rounds: faults }))).toContain(disagreement)
  })

  test('f + 1 rounds violate no property', () => {
    const report = explore(bounds)

    expect(violations(report)).toEqual([])
    expect(report.complete).toBe(true)
  })
})

test('trying every signature subset finds the same violations', () => {
  const smallCases = [
    { participants: 3, faults: 1, rounds: 1 },
    { participants: 3, faults: 1, rounds: 2 },
    { participants: 4, faults: 1, rounds: 2 },
    { participants: 4, faults: 2, rounds: 2 },
  ]

  for (const { participants, faults, rounds } of smallCases) {
    const bounds = { participants, faults, liars: faults, rounds }
    // By default, traitors try only the sets of signatures that make a difference. `subsets: 1` lets them try all.
    expect(violations(explore({ ...bounds, subsets: 1 }))).toEqual(violations(explore(bounds)))
  }
})

test('three values violate no property either', () => {
  expect(violations(explore({ participants: 3, faults: 1, liars: 1, values: 3 }))).toEqual([])
})

test('one traitor more than f is too many', () => {
  expect(violations(explore({ participants: 4, faults: 1, liars: 2 }))).toContain(disagreement)
})

test('without a traitor, late messages are enough for a disagreement', () => {
  expect(violations(explore({ participants: 3, faults: 1, liars: 0 }))).toEqual([])
  expect(violations(explore({ participants: 3, faults: 1, liars: 0, late: 2 }))).toContain(disagreement)
})
