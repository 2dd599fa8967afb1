import { describe, expect, test } from 'vitest'
import { present } from '../../src/core/index.ts'
import { replay, search, type Space } from '../../src/explorer/index.ts'
import { multiPaxosRepair, type Bounds as PaxosBounds } from './multi-paxos-specification.ts'
import { raftRepair, type Bounds as RaftBounds } from './raft-specification.ts'

// @module-tag slow
// Its quicker twin is member/repair/healthy-quorum.sim.test.ts.

// Goal: the way in which each engine repairs a member that has lost records is safe with up to five voters, and each of
// its rules is needed. Method: model-check the specifications in this folder, and again with one rule left out (a
// `mistake`), which must violate an invariant. A mistake that needs five voters comes with its counterexample, which
// is replayed instead of searched for.
//
// In both models, one member may lose records at any time. It asks a leader for a _report_ of its log, fetches what
// it may have acknowledged, and is then repaired. `elections` and `ballots` limit how many follow the first one, and
// `entries` limits the entries that leaders append.

type Order = 'breadth' | 'depth'

/**
 * Searches the model. Returns whether the search was `complete`, the invariants that were `violated`, and the coverage
 * goals that were `reached`.
 */
function outcomeOf(space: Space, order: Order = 'breadth'): object {
  const { complete, findings } = search(space, { order })
  const violated = findings.filter(({ kind }) => kind === 'always').map(({ property }) => property)
  const reached = findings.filter(({ kind }) => kind === 'sometimes').map(({ property }) => property)
  return { complete, violated, reached }
}

/** Takes these actions from the initial state, and returns the invariants that the last state violates. */
function violatedAfter(space: Space, actions: readonly string[]): string[] {
  const path = actions.map((event) => ({ event, alternative: 0 }))
  const { state, at: impossibleAction } = replay(space, 0, path)
  expect(impossibleAction, 'the index of an action that is not possible').toBeUndefined()

  // `judge` takes and returns a mask with one bit for each property.
  const allProperties = -1
  const decided = space.judge(present(state, 'the model has an initial state'), allProperties)
  const violated = space.properties.filter(({ kind }, i) => kind === 'always' && (decided & (1 << i)) !== 0)
  return violated.map(({ name }) => name)
}

/** The model of Multi-Paxos drops the acceptances of the new value one by one, once the member has stopped waiting. */
const dropped = (count: number): string[] => Array.from({ length: count }, () => 'the new value is dropped')

/** The whole model was searched, no invariant was violated, and a repair can finish. */
const safe = { complete: true, violated: [], reached: ['repaired'] }

describe('Raft', () => {
  // With `damagesLeader`, the first leader is the one that loses records.
  const searches: RaftBounds[] = [
    { voters: 3, elections: 2, entries: 2 },
    { voters: 3, elections: 2, entries: 2, damagesLeader: true },
    { voters: 4, elections: 1, entries: 2 },
    { voters: 5, elections: 1, entries: 2 },
  ]

  // These are the rules that the mistakes break:
  //
  // - The member acknowledges nothing until the leader has committed an entry that is newer than that leader's report.
  // - The repair ends only when the member has fetched the entries that it has lost.
  const small = { voters: 3, elections: 1, entries: 2 }
  const mistakes: RaftBounds[] = [
    { ...small, mistake: 'acknowledges without knowing its term' },
    { ...small, mistake: 'the committed entry need not be new' },
    { ...small, mistake: 'ends without the lost entries' },
  ]

  for (const bounds of searches) {
    test(`is safe with ${JSON.stringify(bounds)}`, () => {
      expect(outcomeOf(raftRepair(bounds))).toEqual(safe)
    })
  }

  for (const bounds of mistakes) {
    test(`loses a committed entry with this mistake: ${bounds.mistake}`, () => {
      expect(outcomeOf(raftRepair(bounds))).toMatchObject({ violated: ['leader completeness'] })
    })
  }
})

describe('Multi-Paxos', () => {
  const searches: PaxosBounds[] = [
    { voters: 3, ballots: 2 },
    { voters: 4, ballots: 2 },
    { voters: 5, ballots: 1 },
  ]

  for (const bounds of searches) {
    test(`is safe with ${JSON.stringify(bounds)}`, () => {
      expect(outcomeOf(multiPaxosRepair(bounds))).toEqual(safe)
    })
  }

  test('chooses two values if the member accepts values during its repair', () => {
    const space = multiPaxosRepair({ voters: 3, ballots: 1, mistake: 'accepts values during its repair' })

    expect(outcomeOf(space)).toMatchObject({ violated: ['one value a slot'] })
  })

  // The report of the deposed ballot 0 makes 0 trust ballot 2, although it has helped ballot 3 to choose a value.
  test('chooses two values if the member does not wait for a new value', () => {
    const space = multiPaxosRepair({ voters: 3, ballots: 3, mistake: 'the chosen value need not be new' })
    const elections = [
      ['1 campaigns in round 2', '0 promises ballot 1'],
      ['1 campaigns in round 3', '2 promises ballot 2', 'ballot 2 proposes 2'],
      ['1 campaigns in round 4', '0 promises ballot 3', 'ballot 3 proposes 3'],
    ].flat()
    const loss = ['0 accepts ballot 3', '1 accepts ballot 3', '0 loses its promises and its value']
    const repair = ['ballot 0 reports', '0 demands round 3', '0 is repaired by ballot 2']

    const violated = violatedAfter(space, [
      ...elections,
      ...loss,
      ...repair,
      '0 accepts ballot 2',
      '2 accepts ballot 2',
    ])

    expect(violated).toEqual(['one value a slot'])
  })

  // In both runs, 0 forgets its promise for 1's ballot, and the others choose a new value without 1.
  const forgetting = (round: number): string[] => [
    `1 campaigns in round ${round}`,
    '0 promises ballot 1',
    '0 loses its promises and its value',
    'ballot 0 reports',
    ...[2, 3, 4].map((id) => `${id} accepts the new value`),
  ]
  /** 0 helps to choose the value of the ballot that has repaired it. Then 1 wins, and does not find that value. */
  const choosingTwice = (ballot: number): string[] => [
    `0 is repaired by ballot ${ballot}`,
    ...[0, 3, 4].map((id) => `${id} accepts ballot ${ballot}`),
    '2 promises ballot 1',
    'ballot 1 proposes 1',
    ...[0, 1, 2].map((id) => `${id} accepts ballot 1`),
  ]

  test("chooses two values with Raft's rule alone, under which the new value is enough", () => {
    const space = multiPaxosRepair({ voters: 5, ballots: 1, mistake: 'a new value in the same round is enough' })

    const violated = violatedAfter(space, [...forgetting(2), '0 demands round 1', ...dropped(3), ...choosingTwice(0)])

    expect(violated).toEqual(['one value a slot'])
  })

  test('chooses two values if the member demands only the next round', () => {
    const space = multiPaxosRepair({ voters: 5, ballots: 2, lead: 2, mistake: 'the next round is enough' })
    const demand = ['0 demands round 2', ...dropped(3)]
    const election = ['3 campaigns in round 2', '2 promises ballot 2', '4 promises ballot 2', 'ballot 2 proposes 2']

    const violated = violatedAfter(space, [...forgetting(3), ...demand, ...election, ...choosingTwice(2)])

    expect(violated).toEqual(['one value a slot'])
  })
})
