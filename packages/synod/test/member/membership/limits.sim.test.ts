import { describe, expect, it } from 'vitest'
import type { MembershipChange, NodeId } from '../../../src/core/index.ts'
import { startWithFiveWrites } from '../../fixtures/member/membership-changes.ts'

// Raft members enforce the limits on the number of learners, and on each member's metadata, which is called its
// _contact_.
//
// The simulated cluster replicates a list of numbers. `putsAt(member, from, to)` appends a range of them. A membership
// change that succeeds returns its log `index`.

describe('a member that is added', () => {
  it('is subject to the learner limit, and needs a unique address', () => {
    const cluster = startWithFiveWrites()
    const learnerAt = (id: NodeId, url: string): MembershipChange => ({
      type: 'addLearner',
      id,
      contact: JSON.stringify({ v: 1, peerUrls: [url] }),
    })

    // By default a cluster may have one learner, so d uses up the limit.
    expect(cluster.change('a', learnerAt('d', 'http://d:1'))).toHaveProperty('index')

    const expectRejected = (change: MembershipChange, code: string): void =>
      expect(cluster.change('b', change)).toMatchObject({ name: 'Rejected', detail: { code } })
    const moveAToAddressOfD = { type: 'update', id: 'a', contact: '{"v":1,"peerUrls":["http://d:1"]}' } as const

    expectRejected(learnerAt('e', 'http://d:1'), 'exists')
    expectRejected(learnerAt('e', 'http://e:1'), 'too-many-learners')
    expectRejected(learnerAt('e', 'nowhere'), 'malformed')
    expectRejected(moveAToAddressOfD, 'exists')
  })
})

describe('a member that publishes its metadata', () => {
  it('oversized metadata is logged once, and the member continues', () => {
    const cluster = startWithFiveWrites()
    const [follower = 'b'] = cluster.followers()
    const clientUrls = Array.from({ length: 200 }, (_, i) => `http://client-${i}.example:2379`)

    for (const id of [follower, cluster.leader() ?? 'a'])
      cluster.runningMember(id).publish({ name: 'long', clientUrls })
    cluster.run(5_000)

    // Each of the two members logs one error, and writes still succeed afterward.
    const errors = cluster.logs.filter((line) => line.includes('cannot publish'))
    expect(errors).toHaveLength(2)
    expect(errors[0]).toMatch(/has \d+ characters, but the limit is 4096/)
    cluster.putsAt(follower, 6, 9)
  })
})
