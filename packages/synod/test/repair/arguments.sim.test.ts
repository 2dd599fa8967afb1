import { describe, expect, test } from 'vitest'
import { ModelSpace, search, type Model } from '../../src/explorer/index.ts'
import { multiPaxosRepair, type Bounds as PaxosBounds } from './multi-paxos-specification.ts'
import { raftRepair, type Bounds as RaftBounds } from './raft-specification.ts'

// Goal: the way in which each engine repairs a member that has lost records is safe with up to five voters, and each of
// its rules is needed. Method: model-check the specifications in this folder, and again with one rule left out (a
// `mistake`), which must violate an invariant.
//
// In both models, one member may lose records at any time. It asks its peers for _reports_ of their state, fetches what
// it may have acknowledged, and is then repaired. `elections` and `ballots` limit how many follow the first one, and
// `entries` limits the entries that leaders append.

type Order = 'breadth' | 'depth'

/**
 * Searches the model. Returns whether the search was `complete`, the invariants that were `violated`, and the coverage
 * goals that were `reached`.
 */
function outcomeOf<Process, Shared>(model: Model<Process, Shared, never>, order: Order = 'breadth'): object {
  const { complete, findings } = search(new ModelSpace(model), { order })
  const violated = findings.filter(({ kind }) => kind === 'always').map(({ property }) => property)
  const reached = findings.filter(({ kind }) => kind === 'sometimes').map(({ property }) => property)
  return { complete, violated, reached }
}

/** The whole model was searched, no invariant was violated, and a repair can finish. */
const safe = { complete: true, violated: [], reached: ['repaired'] }

describe('Raft', () => {
  // With `damagesLeader`, the first leader is the one that loses records. `hasRemoved` adds a member that was removed,
  // but never learns that.
  const small = { elections: 1, entries: 1 }
  const searches: RaftBounds[] = [
    { voters: 2, elections: 2, entries: 2 },
    { voters: 3, elections: 1, entries: 2 },
    { voters: 3, elections: 2, entries: 1, damagesLeader: true },
    { voters: 3, ...small, hasRemoved: true },
    { voters: 4, ...small },
    { voters: 5, ...small },
  ]

  // These are the rules that the mistakes break:
  //
  // - The member acknowledges nothing until all peers have reported, or else until the leader has committed an entry
  //   that is newer than that leader's report.
  // - The repair ends only when the member has fetched the entries that were reported.
  // - A removed member need not report, but only if all peers know of its removal. They then refuse to vote for it.
  const mistakes: RaftBounds[] = [
    { voters: 5, ...small, mistake: 'a quorum of reports is enough' },
    { voters: 5, ...small, mistake: 'the committed entry need not be new' },
    { voters: 3, ...small, mistake: 'acknowledges without knowing its term' },
    { voters: 3, ...small, mistake: 'ends without the reported entries' },
    { voters: 3, ...small, hasRemoved: true, mistake: 'one report excuses a removed member' },
    { voters: 3, ...small, hasRemoved: true, mistake: 'votes for removed members' },
  ]

  for (const bounds of searches) {
    test(`is safe with ${JSON.stringify(bounds)}`, () => {
      expect(outcomeOf(raftRepair(bounds))).toEqual(safe)
    })
  }

  for (const bounds of mistakes) {
    test(`loses a committed entry with this mistake: ${bounds.mistake}`, () => {
      // These violations take many steps, so a depth-first search finds them sooner.
      const order = bounds.hasRemoved === true ? 'depth' : 'breadth'

      expect(outcomeOf(raftRepair(bounds), order)).toMatchObject({ violated: ['leader completeness'] })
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

  // The member must wait for the reports of all peers, and adopt the highest promise in them. Raft's shortcut, which is
  // to see something new committed, is not safe here.
  const mistakes: PaxosBounds[] = [
    { voters: 5, ballots: 1, mistake: 'a quorum of reports is enough' },
    { voters: 5, ballots: 1, mistake: 'a new value in the same round is enough' },
    { voters: 3, ballots: 1, mistake: 'forgets the reported promises' },
  ]

  for (const bounds of searches) {
    test(`is safe with ${JSON.stringify(bounds)}`, () => {
      expect(outcomeOf(multiPaxosRepair(bounds))).toEqual(safe)
    })
  }

  for (const bounds of mistakes) {
    test(`chooses two values with this mistake: ${bounds.mistake}`, () => {
      expect(outcomeOf(multiPaxosRepair(bounds))).toMatchObject({ violated: ['one value a slot'] })
    })
  }

  // The member has taken that promise from a report. Before its loss, it may have promised a rival in the same round.
  test('elects two leaders in one round if a member repeats a promise that it has only adopted', () => {
    const model = multiPaxosRepair({ voters: 3, ballots: 2, mistake: 'repeats a promise that it has only adopted' })

    expect(outcomeOf(model)).toMatchObject({ violated: ['one leader a round'] })
  })
})
