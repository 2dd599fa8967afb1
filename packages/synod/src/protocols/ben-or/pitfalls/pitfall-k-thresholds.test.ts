import { describe, expect, test } from 'vitest'
import { benOrWorld } from '../../../lab/ben-or/ben-or-world.ts'
import type { BenOrOptions } from '../options.ts'
import type { Choice, Exchange } from '../messages.ts'

// Goal: pitfalls K1, K2 and K3: thresholds depend on the number of nodes, not on the number of votes received. One
// proposal is enough to adopt a value and f + 1 to decide it, and Byzantine faults raise both thresholds. Method: one
// node receives votes just below and at each threshold.
//
// `benOrWorld(n, options)` creates the nodes p1 to pn. In each round, a node sends a report and then a proposal, and
// waits for n − f of each. The proposal `?` stands for no value. A node that neither decides nor adopts a value tosses
// a coin for its next report.

interface Group {
  readonly n: number
  readonly options: Partial<BenOrOptions> & Pick<BenOrOptions, 'f'>
}

/** The votes that p1 receives in round 1. Each list has the vote of p1 first, then that of p2, and so on. */
interface Votes {
  readonly reports: readonly Choice[]
  readonly proposals?: readonly Choice[]
}

/** Returns what p1 does with the votes: its proposal, its report in round 2, and whether it has decided. */
function afterVotes({ n, options }: Group, { reports, proposals = [] }: Votes, coinSeed?: number) {
  const world = benOrWorld(n, options, coinSeed)
  const deliver = (type: Exchange, values: readonly Choice[]): void => {
    for (const [i, value] of values.entries())
      world.ask('p1', (benOr) => benOr.receive({ type, round: 1, value }, `p${i + 1}`))
  }

  world.ask('p1', (benOr) => benOr.propose(0))
  deliver('report', reports)
  deliver('proposal', proposals)

  const [round1, round2] = world.node('p1').state.said
  return { proposal: round1?.proposal, nextReport: round2?.report, decided: world.decided.length > 0 }
}

/** The reports that p1 makes in round 2 with ten different coins. If it tosses its coin, both values appear. */
function possibleNextReports(group: Group, votes: Votes): Set<Choice | undefined> {
  const nextReports = Array.from({ length: 10 }, (_, seed) => afterVotes(group, votes, seed).nextReport)
  return new Set(nextReports)
}

describe('crash faults, n = 5, f = 2', () => {
  const group: Group = { n: 5, options: { f: 2 } }
  const reports = [1, 1, 0] as const

  test('two of three received reports are not a majority of five', () => {
    expect(afterVotes(group, { reports: [1, 1, 0] }).proposal).toBe('?')
    expect(afterVotes(group, { reports: [1, 1, 1] }).proposal).toBe(1)
  })

  test('a node decides with three proposals, and only adopts the value with two', () => {
    expect(afterVotes(group, { reports, proposals: [1, 1, 1] })).toMatchObject({ decided: true })
    expect(afterVotes(group, { reports, proposals: [1, 1, '?'] })).toMatchObject({ decided: false, nextReport: 1 })
  })

  test('a node adopts a value with one proposal, and tosses a coin with none', () => {
    expect(possibleNextReports(group, { reports, proposals: [1, '?', '?'] })).toEqual(new Set([1]))
    expect(possibleNextReports(group, { reports, proposals: ['?', '?', '?'] })).toEqual(new Set([0, 1]))
  })
})

describe('Byzantine faults, n = 6, f = 1', () => {
  const group: Group = { n: 6, options: { f: 1, faults: 'byzantine' } }
  const reports = [1, 1, 1, 0, 0] as const

  test('proposing a value takes four of five reports', () => {
    expect(afterVotes(group, { reports: [1, 1, 1, 0, 0] }).proposal).toBe('?')
    expect(afterVotes(group, { reports: [1, 1, 1, 1, 0] }).proposal).toBe(1)
  })

  test('deciding takes four of five proposals', () => {
    const withThree = afterVotes(group, { reports, proposals: [1, 1, 1, '?', '?'] })
    const withFour = afterVotes(group, { reports, proposals: [1, 1, 1, 1, '?'] })

    expect(withThree).toMatchObject({ decided: false, nextReport: 1 })
    expect(withFour).toMatchObject({ decided: true })
  })

  test('adopting a value takes two proposals, because one may be Byzantine', () => {
    expect(possibleNextReports(group, { reports, proposals: [1, '?', '?', '?', '?'] })).toEqual(new Set([0, 1]))
    expect(possibleNextReports(group, { reports, proposals: [1, 1, '?', '?', '?'] })).toEqual(new Set([1]))
  })

  test('one decision message is not enough to decide, because it may be Byzantine', () => {
    const world = benOrWorld(group.n, group.options)
    world.ask('p1', (benOr) => benOr.propose(0))
    const decision = { type: 'decided', round: 1, value: 1 } as const

    world.ask('p1', (benOr) => benOr.receive(decision, 'p2'))
    expect(world.decided).toEqual([])

    world.ask('p1', (benOr) => benOr.receive(decision, 'p3'))
    expect(world.decided).toHaveLength(1)
  })
})
