import { describe, expect, test, vi } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import { Member } from '../../src/member/index.ts'
import { HealthCluster as Cluster, timeout } from '../fixtures/health-cluster.ts'

// Goal: a cluster that is overloaded, restarting or partly connected can still be operated, and keeps its quorum.
// Method: whole members on virtual disks and links.
//
// `timeout` is the election timeout. The cluster has these helpers:
//
// - `check(n, load)` lets n election timeouts pass, and calls `load` before each.
// - `puts(1, 5, at)` writes the values 1 to 5 through the member that `at` returns, by default the leader.
// - `cut.add('a>b')` drops the messages from a to b.
// - `seenBy(id)` returns a member's view: how many more failures the cluster tolerates, and the condition of each
//   member that is not healthy.
// - `change(id, change)` asks a member to change the membership. The outcome has an `index` if that has succeeded.
//
// A state machine is slowed down through `stepsPerEntry`, the number of milliseconds that it needs for each entry.

/**
 * Slows down these members' state machines, and keeps writing through `writer`. A member counts as lagging only once
 * its lag has grown over several health checks, so the load lasts for many election timeouts.
 */
function overload(cluster: Cluster, slow: readonly NodeId[], writer: NodeId): void {
  for (const id of slow) cluster.machineOf(id).stepsPerEntry = timeout / 2
  cluster.check(13, () => cluster.puts(1, 5, () => writer))
}

/** Stops the leader gracefully, and returns its successor. The wait is too short for an ordinary election. */
function stopLeader(cluster: Cluster): NodeId {
  const leader = cluster.leading
  cluster.act(leader, () => cluster.present(leader).stop(() => undefined))
  cluster.run(timeout / 3)
  return cluster.leading
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('the leader is not removed if the other voters cannot reach each other', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [first = '', second = ''] = cluster.followers()

    cluster.cut.add(`${first}>${second}`)
    cluster.run(7 * timeout)

    // Without the leader, the two followers would be no quorum. Without one of the followers, the rest would be.
    expect(cluster.change(leader, { type: 'remove', id: leader })).toMatchObject({ detail: { code: 'loses-quorum' } })
    expect(cluster.change(leader, { type: 'remove', id: first })).toHaveProperty('index')
    expect(cluster.write(second)).toBeTypeOf('number')
  })

  test('a voter that reaches only the leader is reported as partitioned, and is not chosen as successor', () => {
    const cluster = new Cluster(engine, { members: ['a', 'b', 'c', 'd', 'e'] })
    const [first = '', ...others] = cluster.followers()

    for (const id of others) cluster.cut.add(`${first}>${id}`)
    cluster.run(7 * timeout)

    expect(cluster.seenBy(cluster.leading)).toEqual({ tolerance: 1, [first]: 'partitioned' })
    expect(others).toContain(stopLeader(cluster))
  })

  test.each(['current', 'earlier'])('a dead member can be removed while another restarts: %s release', (release) => {
    using lastSeen = vi.spyOn(Member.prototype, 'lastSeen')
    // Members of an earlier release send no watermark in their handshakes.
    if (release === 'earlier') lastSeen.mockReturnValue(undefined)
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [dead = '', restarting = ''] = cluster.followers()

    cluster.run(5 * timeout)
    for (const id of [dead, restarting]) cluster.kill(id)

    // The removal is requested while both followers are down.
    let outcome: unknown
    cluster.present(leader).change([{ type: 'remove', id: dead }], (result) => (outcome = result))
    cluster.run(timeout / 3)
    cluster.start(restarting)
    cluster.run(20 * timeout, () => outcome !== undefined)

    expect(outcome).toHaveProperty('index')
  })

  test('every member reports a follower of an earlier release that hangs', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [old = '', follower = ''] = cluster.followers()

    // Members of an earlier release send no watermark in their handshakes.
    cluster.kill(old)
    cluster.run(timeout)
    cluster.start(old)
    vi.spyOn(cluster.present(old), 'lastSeen').mockReturnValue(undefined)

    const expectView = (view: object): void => {
      cluster.run(6 * timeout)
      for (const id of [leader, follower]) expect(cluster.seenBy(id)).toEqual(view)
    }

    expectView({ tolerance: 1, [old]: 'unknown' })

    cluster.isolate(old)
    expectView({ tolerance: 0, [old]: 'unreachable' })

    cluster.heal()
    expectView({ tolerance: 1, [old]: 'unknown' })
  })

  test.each(['voters', 'learner'])('lag prevents a promotion only if the learner has it: %s', (lagging) => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [id = '', voter = ''] = cluster.followers()
    cluster.change(leader, { type: 'demote', id })

    // Either the learner is slow, or both voters are. The requests go through a member that is not slow.
    const learnerLags = lagging === 'learner'
    const writer = learnerLags ? leader : id
    overload(cluster, learnerLags ? [id] : [leader, voter], writer)

    const outcome = cluster.change(writer, { type: 'promote', id })

    expect(outcome).toMatchObject(learnerLags ? { detail: { code: 'not-caught-up' } } : { index: expect.any(Number) })
  })

  test('if all followers lag, the leader hands over only when it stops', () => {
    const cluster = new Cluster(engine)
    const followers = cluster.followers()

    overload(cluster, followers, cluster.leading)

    expect(cluster.present(cluster.leading).transfer()).toBe(false)
    expect(followers).toContain(stopLeader(cluster))
  })

  test('a stopping leader prefers a successor that has applied its log', () => {
    const cluster = new Cluster(engine)
    const [first = '', second = ''] = cluster.followers()

    cluster.machineOf(first).stepsPerEntry = timeout / 2
    cluster.puts(1, 20)
    cluster.run(2 * timeout)

    // `first` is behind, but is still considered healthy. So only its progress speaks against it.
    expect(cluster.seenBy(cluster.leading)).toEqual({ tolerance: 1 })
    expect(stopLeader(cluster)).toBe(second)
  })

  test('leadership settles if the load makes every leader lag', () => {
    const cluster = new Cluster(engine)
    const leaders: NodeId[] = []

    // In each election timeout, only the current leader is slow, and another member writes.
    cluster.check(50, () => {
      const leader = cluster.leader()
      if (leader === undefined) return
      if (leader !== leaders.at(-1)) leaders.push(leader)
      for (const id of cluster.members) cluster.machineOf(id).stepsPerEntry = id === leader ? timeout : 0
      cluster.puts(1, 3, () => cluster.members.findLast((id) => id !== leader) ?? '')
    })

    // Leadership does move, but stops moving after at most one handover for each member.
    expect(leaders.length).toBeGreaterThan(1)
    expect(leaders.length).toBeLessThanOrEqual(1 + cluster.members.length)
  })
})
