import { expect, test } from 'vitest'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `puts(from, to)` appends a range of them, by default at
// the leader. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

// Goal: a forwarded command is not proposed again by the members that apply it (redisraft#13, where one RPUSH
// circulated forever). Method: submit operations on followers, and then move leadership around. The log must grow by
// exactly one no-op per term.
test('an operation submitted on a follower is applied once, whichever member leads afterwards', () => {
  const cluster = new TallyCluster()
  cluster.startAll()
  const atFollower = (): string => cluster.followers()[0] ?? 'b'
  cluster.puts(1, 12, atFollower)
  // Wait until the members have published their metadata, so that it adds no entries later.
  cluster.run(2_000)
  const { lastIndex, term } = cluster.runningMember('a').status

  for (let i = 0; i < 4; i++) {
    const leader = cluster.leader() ?? 'a'
    expect(cluster.runningMember(leader).transfer()).toBe(true)
    const hasNewLeader = (): boolean => cluster.leader() !== undefined && cluster.leader() !== leader
    expect(cluster.run(5_000, hasNewLeader)).toBe(true)
    cluster.run(500)
  }

  const { status } = cluster.runningMember('a')
  expect(status.term).toBeGreaterThanOrEqual(term + 4)
  // The log has grown by one entry for each term, which is the new leader's no-op.
  expect(status.lastIndex - lastIndex).toBe(status.term - term)
  expect(cluster.runUntilAgreed()).toBe(true)
  expect(cluster.machines.get('a')?.operations).toEqual(Array.from({ length: 12 }, (_, i) => i + 1))
})
