import { describe, expect, it } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import type { DiskFaults } from '../../src/simulator/index.ts'
import { BackgroundClient, errorsLoggedBy, restartAndRun } from '../fixtures/member/background-client.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// What a Raft member has written to its journal is intact after a restart, even if a slow sync overlapped with an
// election. A journal consists of files called _segments_, each of which begins with a _head_ that repeats the member's
// term.
//
// The simulated cluster replicates a list of numbers. `puts(from, to)` appends a range of them at the leader.
// `run(ms, condition?)` lets time pass, and stops early once the condition holds. A `BackgroundClient` submits numbers
// without waiting for their outcomes.

/** Starts a cluster whose disks may become slow while it runs. A sync time of undefined makes a disk fast again. */
function clusterOfSlowDisks(): {
  cluster: TallyCluster
  setSyncTime: (id: NodeId, syncTime: number | undefined) => void
} {
  const disks = new Map<NodeId, DiskFaults>(['a', 'b', 'c'].map((id) => [id, {}]))
  const cluster = new TallyCluster({ seed: 5, disk: (id) => disks.get(id) ?? {} })
  cluster.startAll()
  const setSyncTime = (id: NodeId, syncTime: number | undefined): void => {
    const faults = disks.get(id)
    if (faults === undefined) return
    if (syncTime === undefined) delete faults.syncTime
    else faults.syncTime = syncTime
  }
  return { cluster, setSyncTime }
}

describe('after a restart', () => {
  it('a segment is readable if it was started while records of an older term waited for a slow disk', () => {
    const { cluster, setSyncTime } = clusterOfSlowDisks()
    const client = new BackgroundClient(cluster)
    const [slow = 'b'] = cluster.followers()

    // Each round queues records in one term, begins the next term before they are written, and restarts the member.
    for (let round = 0; round < 6; round++) {
      // 100 writes, 1 ms apart, pile up behind one sync of 200 ms. They fill more than half a segment, so a new segment
      // begins in about every second round.
      setSyncTime(slow, 200)
      client.submitSeries({ first: 1_000 * round, count: 100, interval: 1 })
      cluster.run(110)

      // A leadership transfer starts a new term while those records wait. The next segment's head has the new term.
      cluster.runningMember(cluster.leader() ?? 'a').transfer()
      cluster.run(300)

      setSyncTime(slow, undefined)
      cluster.run(500)
      restartAndRun(cluster, slow)
      expect(cluster.runningMember(slow).phase).toBe('running')
    }

    expect(cluster.runUntilAgreed()).toBe(true)
  })

  it('a command is intact if its operations were requeued while it waited for the disk', () => {
    const { cluster, setSyncTime } = clusterOfSlowDisks()
    const client = new BackgroundClient(cluster)
    const old = cluster.leader() ?? 'a'
    cluster.puts(1, 5)

    // The leader's syncs become slow, and its messages stop reaching the followers, which elect a new leader.
    setSyncTime(old, 1_500)
    for (const id of cluster.followers()) cluster.dropMessages({ from: old, to: id })
    // The first command's sync is in progress, so the second one waits behind it.
    client.submit(old, 100)
    cluster.run(5)
    client.submit(old, 101)
    cluster.run(700, () => cluster.members.some((id) => id !== old && cluster.runningMember(id).status.leading))
    cluster.run(60)

    // The old leader learns from the new one that both commands are lost. It queues their operations again, and the
    // next six writes join that batch. Its slow journal has yet to write the second command. If the growing batch
    // changed that command's bytes, the restart would find a damaged record.
    cluster.heal()
    cluster.run(100)
    for (let value = 200; value < 206; value++) {
      client.submit(old, value)
      cluster.run(20)
    }
    cluster.run(4_000)

    setSyncTime(old, undefined)
    cluster.run(1_000)
    restartAndRun(cluster, old)

    expect(errorsLoggedBy(cluster, old)).toEqual([])
    // The two requeued values, and the six later ones.
    expect(client.outcomes.size).toBe(8)
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(client.valuesAcknowledgedAtWrongPosition(old)).toEqual([])
  })
})
