import { describe, expect, it } from 'vitest'
import { membersOf, type Failure } from '../../../src/core/index.ts'
import type { MembershipChanged } from '../../../src/member/index.ts'
import { messageIn } from '../../fixtures/member/frames.ts'
import { addLearner, haveAllCaughtUp } from '../../fixtures/member/membership-changes.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// If a Raft leader fails during a membership change, the caller may be told that the outcome is unknown, but is never
// told a wrong outcome. Pitfalls are listed by number in verify/pitfalls.md.

interface LeaderFailure {
  readonly seed: number
  /** The time from the request to the leader's failure. */
  readonly failsAfterMs: number
  readonly leaderFault: 'isolated' | 'killed'
  /** Whether the leader's responses, which are `changing` messages, are dropped. */
  readonly isResponseLost: boolean
}

/** Asks a follower of a new cluster to add a learner. Returns what it has reported, and what has really happened. */
function addLearnerWhileLeaderFails({ seed, failsAfterMs, leaderFault, isResponseLost }: LeaderFailure): {
  reported: 'Changed' | 'Rejected' | 'Unknown'
  isAdded: boolean
} {
  const cluster = new TallyCluster({ seed })
  cluster.startAll()
  const leader = cluster.leader() ?? 'a'
  const [follower = 'b'] = cluster.followers()
  let outcome: MembershipChanged | Failure | undefined

  cluster.onFrame = (_from, _to, frame) => !isResponseLost || messageIn(frame).type !== 'changing'
  cluster.runningMember(follower).change([addLearner('d')], (result) => (outcome = result))
  cluster.run(failsAfterMs)
  if (leaderFault === 'isolated') cluster.isolate(leader)
  else cluster.kill(leader)
  cluster.run(15_000, () => outcome !== undefined)

  // End the faults, to see what has really happened.
  cluster.heal()
  cluster.onFrame = undefined
  if (leaderFault === 'killed') cluster.start(leader)
  cluster.run(10_000, () => haveAllCaughtUp(cluster))
  const isAdded = membersOf(cluster.runningMember(follower).status.committedMembership).includes('d')

  if (outcome === undefined) throw new Error('it was never answered')
  return { reported: 'membership' in outcome ? 'Changed' : outcome.name, isAdded }
}

describe('a membership change', () => {
  it('pitfall G2: with an unknown outcome is never reported as applied or rejected', () => {
    const outcomes = { Changed: 0, Rejected: 0, Unknown: 0 }

    // In each run, the leader fails 0.1 ms later than in the previous one.
    for (let step = 0; step < 60; step++) {
      const { reported, isAdded } = addLearnerWhileLeaderFails({
        seed: 100 + step,
        failsAfterMs: step * 0.1,
        leaderFault: step % 3 === 0 ? 'isolated' : 'killed',
        isResponseLost: step % 2 !== 0,
      })

      outcomes[reported]++
      if (reported !== 'Unknown') expect(isAdded, `after ${step}`).toBe(reported === 'Changed')
    }

    expect(outcomes.Changed).toBeGreaterThan(0)
    expect(outcomes.Unknown).toBeGreaterThan(0)
  })
})
