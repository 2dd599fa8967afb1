import { expect, test } from 'vitest'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// With the option `acknowledgesFirst`, a follower syncs and acknowledges a new entry before it applies earlier ones.
//
// Goal: applying does not delay the acknowledgement, and a disk that hangs does not stop the applying. Method: one
// follower has a slow disk, and receives an entry that carries the previous one's commit index.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `run(ms, until?)`
// advances the simulated time, and returns whether `until` became true.

/**
 * Writes the numbers 1 and 2, and runs until a follower whose syncs take `syncTime` ms knows that the first is
 * committed. `applied` returns the numbers that the follower has applied.
 */
function afterTwoPuts(syncTime: number): { cluster: TallyCluster; id: string; applied: () => number[] } {
  // `newsDelay` is how long the leader holds back a message that only announces a new commit index. With a long delay,
  // the follower learns that the first entry is committed only from the message that brings the second.
  const cluster = new TallyCluster({ options: { acknowledgesFirst: true, newsDelay: 1000 } })
  cluster.startAll()
  cluster.run(500)

  const [id = ''] = cluster.followers()
  const member = cluster.runningMember(id)
  const { lastIndex } = member.status
  cluster.node(id).disk.faults.syncTime = syncTime

  cluster.puts(1, 2)
  // `decided` is the commit index. It passes the old end of the log when the first number is committed.
  cluster.run(1000, () => member.status.decided > lastIndex)

  return { cluster, id, applied: () => [...(cluster.machines.get(id)?.operations ?? [])] }
}

test('a follower applies an entry once it has synced the next one', () => {
  const { cluster, id, applied } = afterTwoPuts(10)
  // The follower knows that 1 is committed, but does not apply it while it syncs 2.
  expect(applied()).toEqual([])
  expect(cluster.runningMember(id).disk.isSyncing).toBe(true)

  // Run until just after the end of the sync.
  cluster.run(1000, () => !cluster.runningMember(id).disk.isSyncing)
  cluster.run(1)

  expect(applied()).toContain(1)
})

test('a follower whose disk hangs still applies decided entries, and answers its callers', () => {
  const { cluster, id, applied } = afterTwoPuts(60_000)

  // The follower waits at most 50 ms for its disk. The other two members are a quorum, and commit entries without it.
  cluster.run(100)

  expect(applied()).toEqual([1, 2])
  expect(cluster.runningMember(id).disk.isSyncing).toBe(true)

  expect(cluster.put(id, 3, 100)).toBe(3)
})
