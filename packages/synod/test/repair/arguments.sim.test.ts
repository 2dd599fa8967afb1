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
// In both models, one member may lose records at any time. It asks its peers for _reports_ of their state, fetches what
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

/** The model of Multi-Paxos drops the reports one by one, once the member has stopped asking. */
const dropped = (reports: number): string[] => Array.from({ length: reports }, () => 'a report is dropped')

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
    { voters: 2, ballots: 2 },
    { voters: 3, ballots: 2 },
    { voters: 4, ballots: 1 },
    { voters: 5, ballots: 1 },
  ]

  for (const bounds of searches) {
    test(`is safe with ${JSON.stringify(bounds)}`, () => {
      expect(outcomeOf(multiPaxosRepair(bounds))).toEqual(safe)
    })
  }

  // The member must wait for the reports of all peers. Raft's shortcut, which is to see something new committed, is not
  // safe here. Member 0 promises 1's ballot, forgets that, and stops asking before 1 has reported. It then helps to
  // choose the values of both ballots.
  test.each([
    { mistake: 'a quorum of reports is enough', endOfAsking: '0 has all reports' },
    { mistake: 'a new value in the same round is enough', endOfAsking: '0 sees a new value chosen' },
  ] as const)('chooses two values with this mistake: $mistake', ({ mistake, endOfAsking }) => {
    const loss = ['1 campaigns in round 2', '0 promises ballot 1', '0 loses its promises and its value']
    const asking = ['2 reports', '3 reports', '4 reports', endOfAsking, ...dropped(3)]
    const election = ['2 promises ballot 1', 'ballot 1 proposes 1']
    const oldValue = ['0 accepts ballot 0', '3 accepts ballot 0', '4 accepts ballot 0']
    const newValue = ['0 accepts ballot 1', '1 accepts ballot 1', '2 accepts ballot 1']
    const space = multiPaxosRepair({ voters: 5, ballots: 1, mistake })

    const violated = violatedAfter(space, [...loss, ...asking, ...election, ...oldValue, ...newValue])

    expect(violated).toEqual(['one value a slot'])
  })

  // The member must adopt the highest promise in the reports.
  test('chooses two values with this mistake: forgets the reported promises', () => {
    const space = multiPaxosRepair({ voters: 3, ballots: 1, mistake: 'forgets the reported promises' })

    expect(outcomeOf(space)).toMatchObject({ violated: ['one value a slot'] })
  })

  // The member has taken that promise from a report. Before its loss, it may have promised a rival in the same round.
  test('elects two leaders in one round if a member repeats a promise that it has only adopted', () => {
    const space = multiPaxosRepair({ voters: 3, ballots: 2, mistake: 'repeats a promise that it has only adopted' })

    expect(outcomeOf(space)).toMatchObject({ violated: ['one leader a round'] })
  })
})
