import { describe, expect, it } from 'vitest'
import { messageIn } from '../../fixtures/member/frames.ts'
import { addLearner, addVoter, startWithFiveWrites } from '../../fixtures/member/membership-changes.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A request for a membership change gets one response, which says why if the change is refused or times out.
//
// The simulated cluster replicates a list of numbers. A membership change that succeeds returns its log `index`.
// `run(ms, until)` returns whether `until` became true in that time. `onFrame` sees each message between members, and
// drops it by returning false.

describe('a membership change', () => {
  it('that is resent after a lost response is appended once and gets one response', () => {
    const cluster = startWithFiveWrites()
    const [follower = 'b'] = cluster.followers()

    // The leader responds with a `changing` message. The first three of those are lost.
    let sentResponses = 0
    cluster.onFrame = (_from, to, frame) => {
      if (to !== follower || messageIn(frame).type !== 'changing') return true

      sentResponses++
      return sentResponses > 3
    }

    const outcomes: unknown[] = []
    cluster.runningMember(follower).change([addLearner('d')], (outcome) => outcomes.push(outcome))
    cluster.run(5_000)

    expect(sentResponses).toBeGreaterThan(3)
    expect(outcomes).toMatchObject([{ membership: { learners: ['d'] } }])
  })

  it('waits for the previous change', () => {
    const cluster = startWithFiveWrites()
    const outcomes: unknown[] = []

    const record = (outcome: unknown): void => void outcomes.push(outcome)
    cluster.runningMember('a').change([addVoter('d')], record)
    cluster.runningMember('b').change([addVoter('e')], record)
    cluster.runningMember('c').change([addVoter('f')], record)

    expect(cluster.run(5_000, () => outcomes.length === 3)).toBe(true)
    for (const outcome of outcomes) expect(outcome).toHaveProperty('index')
    expect(cluster.runningMember('a').status.membership.joining).toEqual(['d', 'e', 'f'])
  })

  it('times out on a member that has not been admitted yet', () => {
    // A new member is admitted once the other initial members have accepted it. They never start here.
    const alone = new TallyCluster()
    alone.start('a')

    const outcome = alone.change('a', addLearner('d'))
    expect(alone.runningMember('a').phase).toBe('joining')
    expect(outcome).toMatchObject({ name: 'Rejected', detail: { code: 'no-leader' } })
  })

  it('that would lose the quorum is refused, with the counts in the message', () => {
    const cluster = startWithFiveWrites()
    const [down = 'b', other = 'c'] = cluster.followers()
    cluster.kill(down)
    cluster.run(1_000)

    const leader = cluster.leader() ?? 'a'
    const refused = cluster.change(leader, { type: 'remove', id: other })

    expect(refused).toMatchObject({ name: 'Rejected', detail: { code: 'loses-quorum' } })
    expect(refused).toHaveProperty(
      'message',
      expect.stringMatching(/2 of 2 voters would be needed for a quorum, but . is unreachable/),
    )
  })
})

describe('while the leader cannot commit', () => {
  it('a change times out behind an earlier one', () => {
    const cluster = startWithFiveWrites()
    // No frame reaches another member, so the first change cannot commit.
    cluster.onFrame = (from, to) => from === to
    const leader = cluster.leader() ?? 'a'
    const answers: unknown[] = []

    for (const id of ['d', 'e'])
      cluster.runningMember(leader).change([addLearner(id)], (outcome) => answers.push(outcome))
    cluster.run(20_000, () => answers.length === 2)

    expect(answers[1]).toMatchObject({
      name: 'Rejected',
      message: expect.stringContaining('waiting for an earlier membership change'),
    })
  })
})
