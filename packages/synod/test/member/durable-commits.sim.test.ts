import { describe, expect, test } from 'vitest'
import { engines } from '../../src/assembly/index.ts'
import { Unknown, type NodeId } from '../../src/core/index.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// A member usually writes its commit index to disk some time after it has applied an operation. `recordCommitIndex`
// writes the index now, and calls back when it is durable.
//
// Goal: a member that restarts without its peers replays the operations up to the commit index that it has recorded. It
// reports any later command in its log as _undecided_, which means that the command may or may not be committed.
// Method: with each engine, all members lose power at the instant of a response.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `run(ms, until?)`
// advances the simulated time, and returns whether `until` became true.

const nothing = (): void => undefined

/**
 * Submits the number 7, and asks for a durable commit index when it is applied. The returned list later receives the
 * outcome of that request, which is undefined for success.
 */
function putDurably(cluster: TallyCluster, id: NodeId, whenApplied: () => void = nothing): (Unknown | undefined)[] {
  const outcomes: (Unknown | undefined)[] = []
  const member = cluster.runningMember(id)
  const applied = (): void => {
    whenApplied()
    member.recordCommitIndex((failure) => outcomes.push(failure))
  }

  cluster.act(id, () => member.submit(tallyOperation(7), { applied, failed: nothing, readable: nothing }))
  return outcomes
}

/** Cuts the power of all members, and starts only this one, so that it has nothing but its own disk. */
function restartAlone(cluster: TallyCluster, id: NodeId): void {
  for (const each of cluster.members) cluster.powerCut(each)
  cluster.start(id)
  cluster.run(100)
}

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('with %s', (engine) => {
  /** Returns a cluster whose list is `[1]`, and a member with this role. */
  const started = (role: 'leader' | 'follower'): { cluster: TallyCluster; id: NodeId } => {
    const cluster = new TallyCluster({ engine })
    cluster.startAll()
    cluster.puts(1, 1)
    cluster.run(200)
    return { cluster, id: (role === 'leader' ? cluster.leader() : cluster.followers()[0]) ?? '' }
  }

  test.each(['leader', 'follower'] as const)('a %s that has recorded the commit index replays up to it', (role) => {
    const { cluster, id } = started(role)
    const outcomes = putDurably(cluster, id)
    cluster.run(1000, () => outcomes.length > 0)

    restartAlone(cluster, id)

    expect(outcomes).toEqual([undefined])
    expect(cluster.machines.get(id)?.operations).toEqual([1, 7])
    expect(engines[engine].undecided(cluster.runningMember(id).engine.state)).toEqual([])
  })

  test('a commit that was not recorded is among the undecided commands after a restart', () => {
    const { cluster, id } = started('leader')
    cluster.put(id, 7)

    restartAlone(cluster, id)

    expect(cluster.machines.get(id)?.operations).toEqual([1])
    expect(engines[engine].undecided(cluster.runningMember(id).engine.state)).toMatchObject([{ origin: id }])
  })
})

test('the outcome is unknown if the disk does not take the commit index in time', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const [id = ''] = cluster.followers()
  const { space } = cluster.runningMember(id).disk

  // The disk fills up just as the operation is applied.
  const outcomes = putDurably(cluster, id, () => Object.defineProperty(space, 'hasSpaceHere', { value: false }))
  cluster.run(20_000, () => outcomes.length > 0)

  expect(outcomes).toEqual([expect.any(Unknown)])
})

test('the outcome is unknown if the member halts before the commit index is durable', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const member = cluster.runningMember('a')
  const outcomes: (Unknown | undefined)[] = []

  cluster.act('a', () => {
    member.recordCommitIndex((failure) => outcomes.push(failure))
    member.halt({ code: 'corrupt', message: 'halted by the test' })
  })

  expect(outcomes).toEqual([expect.any(Unknown)])
})
