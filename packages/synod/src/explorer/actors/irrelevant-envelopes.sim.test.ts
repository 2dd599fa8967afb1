import { describe, expect, test } from 'vitest'
import { election, type Voter, type VoterEnv } from '../../../test/fixtures/explorer/election.ts'
import { ActorSpace } from './actor-space.ts'
import { NotIrrelevant } from './irrelevance-check.ts'
import type { System } from './system.ts'
import { search } from '../search/search.ts'

// Goal: the option `dead` safely drops messages that can no longer affect their recipient. With `prove`, they are
// delivered anyway, and the search throws if the rule is wrong. Method: an election among three nodes. Each may `ask`
// for votes, and votes once by sending `yes`. A node's state has its own `vote`, and the votes that it was `granted`.

describe('irrelevant messages', () => {
  type DeadRule = NonNullable<System<Voter, VoterEnv>['dead']>
  /** A correct rule: a node that has voted ignores every request for its vote. */
  const isAskAfterVote: DeadRule = ({ type }, _from, { vote }) => type === 'ask' && vote !== undefined

  test('are pruned without losing any node state', () => {
    const full = new ActorSpace(election({ bounds: { crashes: 1 }, dead: isAskAfterVote, prove: true }))
    const pruned = new ActorSpace(election({ bounds: { crashes: 1 }, dead: isAskAfterVote }))

    const fullReport = search(full)
    const prunedReport = search(pruned)

    expect(prunedReport.states).toBeLessThan(fullReport.states)
    // A situation is what the properties can see: the states of all nodes together, without the messages in flight.
    for (const counter of ['node states', 'situations']) {
      expect(pruned.statistics()[counter]).toBe(full.statistics()[counter])
    }
  })

  test('that have an effect are reported', () => {
    const system = election({ dead: ({ type }) => type === 'yes', prove: true })

    expect(() => search(new ActorSpace(system))).toThrow(NotIrrelevant)
    expect(() => search(new ActorSpace(system))).toThrow('its delivery has an effect')
  })

  test('that become relevant again are reported', () => {
    // This rule stops holding for a request once its recipient has been granted a vote.
    const isDeadUntilGranted: DeadRule = ({ type }, _from, { vote, granted }) =>
      type === 'ask' && vote !== undefined && granted.length === 0
    const system = election({ dead: isDeadUntilGranted, prove: true })

    expect(() => search(new ActorSpace(system))).toThrow('it became relevant again')
  })
})
