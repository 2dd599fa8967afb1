import { describe, expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { benOrWorld } from '../../../lab/ben-or/ben-or-world.ts'
import type { BenOrOptions } from '../options.ts'
import type { Choice, Exchange } from '../messages.ts'

// Goal: pitfalls K1, K2 and K3: thresholds depend on the number of nodes, not on the number of votes received. One
// proposal is enough to adopt a value and f + 1 to decide it, and Byzantine faults raise both thresholds. Method: one
// node receives votes just below and at each threshold.
//
// `benOrWorld(n, options)` creates the nodes p1 to pn. In each round, a node sends a report and then a proposal, and
// waits for n − f of each. The proposal `?` stands for no value. The `term` of a decision is its round.

/**
 * Delivers round 1's votes to p1 in a group of `n` nodes. `exchanges` is a list of reports, optionally followed by a
 * list of proposals. Returns p1's own votes in that round, its report in the `next` one, and whether it has decided.
 */
function afterVotes(
  n: number,
  options: Partial<BenOrOptions> & Pick<BenOrOptions, 'f'> & { readonly seed?: number },
  ...exchanges: (readonly Choice[])[]
): { ownVotes: object | undefined; next: Choice | undefined; decided: boolean } {
  const world = benOrWorld(n, options, options.seed)
  world.ask('p1', (benOr) => benOr.propose(0))

  for (const [i, votes] of exchanges.entries()) {
    const type: Exchange = i === 0 ? 'report' : 'proposal'
    for (const [j, value] of votes.entries()) {
      const from = present(world.ids[j], 'each vote has a sender')
      world.ask('p1', (benOr) => benOr.receive({ type, round: 1, value }, from))
    }
  }

  const { said } = world.node('p1').state
  return { ownVotes: said[0], next: said[1]?.report, decided: world.decided.length > 0 }
}

describe('crash faults, n = 5, f = 2', () => {
  const crashFaults = { f: 2 }
  const proposed = (reports: readonly Choice[]): object | undefined => afterVotes(5, crashFaults, reports).ownVotes

  test('two of three received reports are not a majority of five', () => {
    expect(proposed([1, 1, 0])).toMatchObject({ proposal: '?' })
    expect(proposed([1, 1, 1])).toMatchObject({ proposal: 1 })
  })

  test('a node decides with three proposals, adopts with one or two, and tosses a coin with none', () => {
    const ended = (proposals: readonly Choice[]): unknown => afterVotes(5, crashFaults, [1, 1, 0], proposals)

    expect(ended([1, 1, 1])).toMatchObject({ decided: true })
    expect(ended([1, 1, '?'])).toMatchObject({ decided: false, next: 1 })

    // With ten seeds, a coin toss yields both values.
    const next = (proposals: readonly Choice[]): Set<unknown> =>
      new Set(
        Array.from({ length: 10 }, (_, seed) => afterVotes(5, { ...crashFaults, seed }, [1, 1, 0], proposals).next),
      )

    expect(next([1, '?', '?'])).toEqual(new Set([1]))
    expect(next(['?', '?', '?'])).toEqual(new Set([0, 1]))
  })
})

describe('Byzantine faults, n = 6, f = 1', () => {
  const byzantine = { f: 1, faults: 'byzantine' } as const

  test('four of five votes are enough, three are not', () => {
    expect(afterVotes(6, byzantine, [1, 1, 1, 0, 0]).ownVotes).toMatchObject({ proposal: '?' })
    expect(afterVotes(6, byzantine, [1, 1, 1, 1, 0]).ownVotes).toMatchObject({ proposal: 1 })
    expect(afterVotes(6, byzantine, [1, 1, 1, 0, 0], [1, 1, 1, '?', '?'])).toMatchObject({ decided: false, next: 1 })
    expect(afterVotes(6, byzantine, [1, 1, 1, 0, 0], [1, 1, 1, 1, '?'])).toMatchObject({ decided: true })
  })

  test('adopting a value takes two proposals, because one may be Byzantine', () => {
    // With ten seeds, a coin toss yields both values.
    const next = (proposals: readonly Choice[]): Set<unknown> =>
      new Set(
        Array.from({ length: 10 }, (_, seed) => afterVotes(6, { ...byzantine, seed }, [1, 1, 1, 0, 0], proposals).next),
      )

    expect(next([1, '?', '?', '?', '?'])).toEqual(new Set([0, 1]))
    expect(next([1, 1, '?', '?', '?'])).toEqual(new Set([1]))
  })

  test('one decision message is not enough to decide, because it may be Byzantine', () => {
    const world = benOrWorld(6, byzantine)
    world.ask('p1', (benOr) => benOr.propose(0))
    const decision = { type: 'decided', round: 1, value: 1 } as const

    world.ask('p1', (benOr) => benOr.receive(decision, 'p2'))
    expect(world.decided).toEqual([])

    world.ask('p1', (benOr) => benOr.receive(decision, 'p3'))
    expect(world.decided).toHaveLength(1)
  })
})

test('more than f Byzantine nodes can violate agreement', () => {
  const world = benOrWorld(6, { f: 1, faults: 'byzantine' })
  const sides = [
    { nodes: ['p1', 'p3'], value: 0, opponent: 'p2', opposite: 1 },
    { nodes: ['p2', 'p4'], value: 1, opponent: 'p1', opposite: 0 },
  ] as const
  for (const { nodes, value } of sides) for (const id of nodes) world.ask(id, (benOr) => benOr.propose(value))

  // The Byzantine p5 and p6 vote with each side. So each honest node gets four votes for its own value, and its fifth
  // vote comes from an opponent.
  for (const type of ['report', 'proposal'] as const) {
    for (const { nodes, value, opponent, opposite } of sides) {
      for (const to of nodes) {
        for (const from of [...nodes, 'p5', 'p6'])
          world.ask(to, (benOr) => benOr.receive({ type, round: 1, value }, from))
        world.ask(to, (benOr) => benOr.receive({ type, round: 1, value: opposite }, opponent))
      }
    }
  }

  // A decision's checksum identifies its value. The four honest nodes have decided two different ones.
  const decisions = world.decided.map(({ command }) => command?.checksum)
  expect(decisions).toHaveLength(4)
  expect(new Set(decisions).size).toBe(2)
})

test('a configuration with too few nodes for f is rejected', () => {
  expect(() => benOrWorld(4, { f: 2 })).toThrow('n > 2f')
  expect(() => benOrWorld(5, { f: 1, faults: 'byzantine' })).toThrow('n > 5f')
})
