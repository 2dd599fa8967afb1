import { describe, expect, it } from 'vitest'
import { readContact } from '../../../src/member/index.ts'
import { messageIn } from '../../fixtures/member/frames.ts'
import {
  addLearner,
  addVoter,
  addVoterAndWait,
  startWithFiveWrites,
  votersAt,
} from '../../fixtures/member/membership-changes.ts'

// A member can be added to a running Raft cluster, and votes only once it has caught up. A new member publishes the ID
// of its disk by sending the leader a `change` message. The ID becomes part of its `contacts` entry in the membership.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `puts(from, to)` appends a range of them at the leader. A membership change that succeeds
// returns its log `index`. `run(ms, until)` returns whether `until` became true in that time. `onFrame` sees each
// message between members, and drops it by returning false.

describe('a member that is added', () => {
  it('as a voter is a learner until it has caught up, and then a voter everywhere', () => {
    const cluster = startWithFiveWrites()
    const [follower = 'b'] = cluster.followers()

    const answer = cluster.change(follower, addVoter('d'))
    expect(answer).toMatchObject({ membership: { voters: ['a', 'b', 'c'], learners: ['d'], joining: ['d'] } })

    cluster.add('d')
    cluster.start('d')
    expect(cluster.run(10_000, () => votersAt(cluster, follower).includes('d'))).toBe(true)
    expect(cluster.run(1_000, () => votersAt(cluster, 'd').includes('d'))).toBe(true)

    expect(cluster.put('d', 6)).toBe(6)
    expect(cluster.read('d')).toEqual([1, 2, 3, 4, 5, 6])
  })

  it('catches up from a snapshot if the log was compacted', () => {
    const cluster = startWithFiveWrites()
    cluster.puts(6, 400)

    addVoterAndWait(cluster, 'd')

    expect(cluster.logs).toContain('d info installed a snapshot')
    expect(cluster.read('d')).toHaveLength(400)
  })

  it('as a learner stays one until it is promoted, which requires that it has caught up', () => {
    const cluster = startWithFiveWrites()
    const [follower = 'b'] = cluster.followers()

    expect(cluster.change(follower, addLearner('d'))).toHaveProperty('index')
    const refused = { name: 'Rejected', detail: { code: 'not-caught-up' } }
    expect(cluster.change(follower, { type: 'promote', id: 'd' })).toMatchObject(refused)

    cluster.add('d')
    cluster.start('d')
    cluster.run(5_000)
    expect(votersAt(cluster, follower)).toEqual(['a', 'b', 'c'])

    expect(cluster.change(follower, { type: 'promote', id: 'd' })).toMatchObject({
      membership: { voters: ['a', 'b', 'c', 'd'] },
    })
  })

  it('publishes its disk ID again if the entry is lost with the leader', () => {
    const cluster = startWithFiveWrites()
    const leader = cluster.leader() ?? 'a'
    const others = cluster.followers()
    const [other = 'b'] = others
    expect(cluster.change(other, addVoter('d'))).toHaveProperty('index')
    cluster.add('d')

    // When d publishes its disk ID, cut the leader off from the other voters. The entry then reaches only d.
    cluster.onFrame = (from, to, frame) => {
      if (to === leader && from === 'd' && messageIn(frame).type === 'change')
        for (const id of others) cluster.dropMessages({ from: leader, to: id })
      return true
    }
    cluster.start('d')
    const hasDiskInLog = (): boolean => {
      const { membership, committedMembership } = cluster.runningMember('d').status
      return [membership, committedMembership].some(({ contacts }) => readContact(contacts['d']).disk !== undefined)
    }
    expect(cluster.run(5_000, hasDiskInLog)).toBe(true)

    cluster.kill(leader)
    expect(readContact(cluster.runningMember('d').status.committedMembership.contacts['d']).disk).toBeUndefined()

    // The others elect a leader that lacks the entry. d misses that leader's first entry, which would overwrite it.
    for (const id of others) cluster.dropMessages({ from: id, to: 'd' })
    expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)
    cluster.run(500)

    cluster.heal()
    expect(cluster.run(10_000, () => votersAt(cluster, 'd').includes('d'))).toBe(true)
    expect(cluster.runningMember('d').status.leader).not.toBe(leader)
  })
})
