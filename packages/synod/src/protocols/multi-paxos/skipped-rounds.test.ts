import { describe, expect, test } from 'vitest'
import { ballotOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { skippedRounds } from './ballot.ts'

// A member that has lost its promise may demand that the cluster skip `skippedRounds` (1,000) rounds, to get past any
// round that it may have promised. That is safe only if no candidate can be far ahead of what a quorum has on disk.
//
// So a candidate may step from round 1 to round 1,001 only after a _canvass_ for that round. It asks a quorum for their
// `support`, and each supporter first stores round 1,000. Only then does the candidate send `prepare`.
//
// The tests play the peers of member a. `take(type)` removes and returns the messages that a has sent.

describe('a step beyond skipped rounds', () => {
  /** What a peer under repair sends to demand an election beyond the skipped rounds. */
  const demand = { type: 'refused', promised: ballotOf(skippedRounds, '') } as const

  test('is on the disk of a member before it supports the candidate', () => {
    const member = new OneMember(['a', 'b', 'c'])

    member.receive('b', { type: 'canvass', round: skippedRounds + 1, decided: 0 })
    member.restart()

    expect(member.take('support')).toMatchObject([{ granted: true }])
    expect(member.state.promised.round).toBe(skippedRounds)
  })

  test('is not taken with the support for an earlier round', () => {
    const member = new OneMember(['a', 'b', 'c'])
    member.timeout('election')

    // a has canvassed for round 1. c's response tells it of the skipped rounds, so b's support no longer suffices.
    member.receive('c', { type: 'support', round: 1, granted: false, promised: demand.promised, decided: 0 })
    member.receive('b', { type: 'support', round: 1, granted: true, promised: ballotOf(0, ''), decided: 0 })

    expect(member.take('prepare')).toEqual([])
  })

  test('is not taken in a leadership transfer, which has no canvass', () => {
    const member = new OneMember(['a', 'b', 'c'])
    // b leads in round 1, and hands over after a has heard the demand.
    member.accept('b', 1, {})
    member.receive('c', demand)

    member.receive('b', { type: 'handOver', ballot: ballotOf(1, 'b') })

    expect(member.take('prepare')).toEqual([])
  })
})
