import { describe, expect, test } from 'vitest'
import { electionTimeout, HealthCluster } from '../../fixtures/health-cluster.ts'

// A member that cannot write to its disk gives up leadership, reports the problem, and recovers by itself.
//
// A new cluster is already running, and has the leader `leaderId`. `write(id)` writes through a member, and returns a
// number if that succeeds. `problemsDuring` runs for some election timeouts, and returns the problem that each member
// has reported of itself. `run(ms, until)` returns whether `until` became true in that time.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test.each([
    { cause: 'a full disk', faults: { capacity: 0 } },
    { cause: 'no file descriptors', faults: { noDescriptors: true } },
  ])('a leader with $cause hands over, reports it, and recovers', ({ faults }) => {
    const cluster = new HealthCluster(engine)
    const full = cluster.leaderId
    const [healthy = ''] = cluster.followers()

    cluster.fillDisks([full], { writingAt: healthy, faults })
    expect(cluster.write(healthy)).toBeTypeOf('number')
    expect(cluster.runningMember(full).status.leading).toBe(false)
    expect(cluster.problemsDuring({ timeouts: 5 })).toEqual({ [full]: 'the disk is full, or too many files are open' })

    Object.assign(cluster.node(full).disk.faults, { capacity: undefined, noDescriptors: false })
    expect(cluster.runUntilAgreed()).toBe(true)
    expect(cluster.problemsDuring({ timeouts: 5 })).toEqual({})
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a member with a full disk neither starts an election nor accepts a handover', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const [full = '', healthy = ''] = cluster.followers()

    cluster.fillDisks([full], { writingAt: leader })
    cluster.run(electionTimeout)
    expect(cluster.runningMember(leader).transfer(full)).toBe(false)

    const campaigns = (): boolean => (cluster.runningMember(full).engine.state as { role: string }).role !== 'follower'
    // Imitate a leader that does not know yet that the disk is full, by asking the engine directly.
    cluster.act(leader, () => void cluster.runningMember(leader).engine.transfer(full))
    expect(cluster.run(2 * electionTimeout, campaigns)).toBe(false)

    // Nor does it campaign when the others keep giving up leadership.
    for (let i = 0; i < 8; i++) {
      for (const id of [leader, healthy]) cluster.runningMember(id).engine.resign()
      expect(cluster.run(4 * electionTimeout, campaigns)).toBe(false)
    }
  })

  test('if all disks are full, the leader stays, serves reads, and rejects writes', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.leaderId
    const { term } = cluster.runningMember(leader).status

    cluster.fillDisks(cluster.members, { writingAt: leader })
    for (let i = 0; i < 3; i++) cluster.write(leader)
    cluster.run(10 * electionTimeout)

    const { status } = cluster.runningMember(leader)
    expect(status.leading).toBe(true)
    expect(status.term).toBe(term)
    expect(cluster.read(leader)).toBeInstanceOf(Array)
    expect(cluster.write(leader)).toMatchObject({ detail: { code: 'no-space' } })
  })

  test('a leader that cannot save a snapshot hands over', () => {
    // The journal is already allocated, so only the snapshot lacks space.
    const cluster = new HealthCluster(engine, { entriesPerSnapshot: 10 })
    const leader = cluster.leaderId
    const [follower = ''] = cluster.followers()

    cluster.node(leader).disk.faults.capacity = 0
    for (let i = 0; i < 12; i++) expect(cluster.write(follower)).toBeTypeOf('number')

    // The journal still has space, so the snapshot alone has caused the handover.
    expect(cluster.runningMember(leader).disk.space.hasSpaceHere).toBe(true)
    expect(cluster.runningMember(leader).status.leading).toBe(false)
  })
})
