import { describe, expect, test } from 'vitest'
import { ballotOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { skippedRounds } from './ballot.ts'

// A member that has forgotten its promise in a disk failure must get past any round that it may have promised. So it
// learns the round of a quorum, and demands that the cluster skip `skippedRounds` (1,000) more.
//
// That is safe only if no candidate is ever far ahead of what a quorum has on disk. The skip itself must not break this
// rule, so a candidate goes from round 1 to round 1,001 in three steps:
//
// 1. It sends a `canvass`, which asks who would promise round 1,001.
// 2. Each peer stores round 1,000, and then responds with its `support`.
// 3. Only with the support of a quorum does the candidate send `prepare`.
//
// The tests play the peers of member a. `take(type)` removes and returns the messages that a has sent.

describe('a step beyond skipped rounds', () => {
  /** The demand to skip rounds. It names the lowest ballot of round 1,000, which belongs to no member. */
  const demand = { type: 'refused', promised: ballotOf(skippedRounds, '') } as const

  test('is on the disk of a member before it supports the candidate', () => {
    const member = new OneMember(['a', 'b', 'c'])

    member.receive('b', { type: 'canvass', round: skippedRounds + 1, decided: 0 })
    member.restart()

    // The restart has left only what was on the disk.
    expect(member.take('support')).toMatchObject([{ granted: true }])
    expect(member.state.promised.round).toBe(skippedRounds)
  })

  test('is not taken with the support for an earlier round', () => {
    const member = new OneMember(['a', 'b', 'c'])
    member.timeout('election')

    // a has canvassed for round 1. c's response tells it of the skipped rounds. b's support then completes a quorum,
    // but b has not stored round 1,000, so a must not prepare.
    member.receive('c', { type: 'support', round: 1, granted: false, promised: demand.promised, decided: 0 })
    member.receive('b', { type: 'support', round: 1, granted: true, promised: ballotOf(0, ''), decided: 0 })

    expect(member.take('prepare')).toEqual([])
  })

  test('is taken at once by a deposed leader, although the demand arrives twice', () => {
    const member = new OneMember(['a', 'b', 'c'])
    member.campaign()
    member.promise('b')
    member.take('prepare') // Discards the requests of round 1.

    member.receive('c', demand)
    member.receive('c', demand)
    member.receive('b', {
      type: 'support',
      round: skippedRounds + 1,
      granted: true,
      promised: demand.promised,
      decided: 0,
    })

    expect(member.take('prepare')[0]).toMatchObject({ ballot: ballotOf(skippedRounds + 1, 'a') })
  })

  test('is not taken in a leadership transfer, which has no canvass', () => {
    const member = new OneMember(['a', 'b', 'c'])
    // b leads in round 1, and hands over after a has heard the demand.
    member.accept('b', 1, {})
    member.receive('c', demand)

    member.receive('b', { type: 'handOver', ballot: ballotOf(1, 'b') })

    // a still takes over, but in the very next round.
    expect(member.take('prepare')).toMatchObject([{ ballot: ballotOf(2, 'a') }, { ballot: ballotOf(2, 'a') }])
  })
})
