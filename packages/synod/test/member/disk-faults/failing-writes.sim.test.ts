import { describe, expect, it } from 'vitest'
import type { Failure } from '../../../src/core/index.ts'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// A Raft member acknowledges no write that its disk has not stored, and the cluster survives a disk that is slow, full
// or failing. Pitfalls are listed by number in verify/pitfalls.md.
//
// The simulated cluster replicates a list of numbers. `put(member, number, timeout?)` appends one, and returns its
// position or the failure. `startPut(member, number)` submits one without waiting. `puts(from, to)` appends a range of
// them at the leader. `run(ms, until)` returns whether `until` became true in that time.

describe('a member', () => {
  it('pitfall A13: a cluster of one acknowledges nothing before it is on the disk', () => {
    const alone = new TallyCluster({ nodes: ['a'] })
    alone.start('a')
    alone.run(5_000, () => alone.leader() === 'a')
    alone.node('a').disk.faults.syncTime = 500

    const asked = alone.now
    const write = alone.startPut('a', 1)
    alone.run(400)
    expect(write.outcome).toBeUndefined()

    alone.run(5_000, () => write.outcome !== undefined)
    expect(write.outcome).toBe(1)
    expect(alone.now - asked).toBeGreaterThanOrEqual(500)
  })
})

describe('disk faults', () => {
  it('a full disk rejects writes, allows reads and votes, and recovers automatically', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 20)

    // No disk can grow any more. The journal allocates its files in advance, so write until those are full.
    const used = (id: string): number =>
      [...cluster.node(id).disk.files.values()].reduce((sum, { bytes }) => sum + bytes.length, 0)
    for (const id of cluster.members) cluster.node(id).disk.faults.capacity = used(id)
    let value = 20
    let outcome: number | Failure | undefined
    for (let i = 0; i < 2_000 && !(outcome instanceof Error); i++) {
      value++
      outcome = cluster.put(cluster.leader() ?? 'a', value, 3_000)
    }
    expect(outcome).toMatchObject({ name: 'Rejected', detail: { code: 'no-space' } })

    // Reads and elections need no space.
    const leader = cluster.leader() ?? 'a'
    expect(cluster.read(leader)).toBeInstanceOf(Array)
    cluster.kill(leader)
    expect(cluster.run(10_000, () => cluster.leader() !== undefined)).toBe(true)

    cluster.start(leader)
    for (const id of cluster.members) cluster.node(id).disk.faults.capacity = Infinity
    cluster.run(20_000)
    expect(cluster.put(leader, value + 1)).toBeTypeOf('number')
    for (const id of cluster.members) expect(cluster.node(id).halted).toBeUndefined()
  })

  it('pitfall D7: a leader whose sync hangs transfers leadership, although it still sends heartbeats', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    const leader = cluster.leader() ?? 'a'

    cluster.node(leader).disk.faults.syncTime = 5_000
    cluster.startPut(leader, 1)

    // Another member leads long before the sync ends. The first write is not lost, so the next one gets position 2.
    expect(cluster.run(2_000, () => cluster.leader() !== undefined && cluster.leader() !== leader)).toBe(true)
    expect(cluster.put(cluster.leader() ?? 'a', 2)).toBe(2)
    cluster.run(1_000)
    expect(cluster.leader()).not.toBe(leader)
  })

  it('pitfall A5: a member whose sync fails halts with a clear message, and acknowledges nothing', () => {
    const cluster = new TallyCluster()
    cluster.startAll()
    cluster.puts(1, 3)
    const leader = cluster.leader() ?? 'a'
    cluster.node(leader).disk.faults.failsSync = (name) => name.startsWith('journal')

    const write = cluster.startPut(leader, 4)

    expect(cluster.run(5_000, () => cluster.node(leader).halted !== undefined)).toBe(true)
    expect(cluster.node(leader).halted).toMatchObject({
      code: 'disk',
      message: expect.stringContaining('input/output error'),
    })

    cluster.run(100)
    expect(write.outcome).not.toBeTypeOf('number')
    expect(cluster.run(5_000, () => cluster.leader() !== undefined)).toBe(true)
  })
})
