import { describe, expect, test } from 'vitest'
import { HealthCluster as Cluster, timeout } from '../fixtures/health-cluster.ts'

// Goal: a member that is alive but cannot write gives up leadership and reports its problem, and recovers by itself.
// Method: whole members on virtual disks and links. The election timeout is 150 ms.
// `cluster.check(n)` runs for n election timeouts, and returns the problem that each member has reported meanwhile.
// Its second argument is a load that runs meanwhile. `fillDisks(members, writer)` writes at `writer` until these
// members' disks are full, and `cut.add('a>b')` drops the messages from a to b. `stepsPerEntry` slows down a state
// machine, by about a millisecond per step.

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test.each([
    { cause: 'a full disk', faults: { capacity: 0 } },
    { cause: 'no file descriptors', faults: { noDescriptors: true } },
  ])('a leader with $cause hands over, reports it, and recovers', ({ faults }) => {
    const cluster = new Cluster(engine)
    const full = cluster.leading
    const [healthy = ''] = cluster.followers()

    cluster.fillDisks([full], healthy, faults)
    expect(cluster.write(healthy)).toBeTypeOf('number')
    expect(cluster.present(full).status.leading).toBe(false)
    expect(cluster.check(5)).toEqual({ [full]: 'the disk is full, or too many files are open' })

    Object.assign(cluster.node(full).disk.faults, { capacity: undefined, noDescriptors: false })
    expect(cluster.agree()).toBe(true)
    expect(cluster.check(5)).toEqual({})
  })

  test('a member whose messages are lost reports it, even in an idle cluster', () => {
    const cluster = new Cluster(engine)
    const [mute = ''] = cluster.followers()

    for (const other of cluster.members) cluster.cut.add(`${mute}>${other}`)
    expect(cluster.check(5)).toEqual({ [mute]: 'the other members do not respond to this member' })

    cluster.heal()
    cluster.check(1)
    expect(cluster.check(5)).toEqual({})
  })

  test('a member whose disk hangs reports it until the disk responds', () => {
    const cluster = new Cluster(engine)
    const [hung = ''] = cluster.followers()

    cluster.node(hung).diskStalledUntil = cluster.now + 6 * timeout
    const problems = cluster.check(5, () => cluster.write(cluster.leading))
    expect(problems).toEqual({ [hung]: 'the disk does not respond' })

    cluster.run(2 * timeout)
    expect(cluster.present(hung).problem).toBeUndefined()
  })

  test('health checks write nothing, and report nothing in an idle cluster or with slow disks', () => {
    const cluster = new Cluster(engine)
    cluster.run(3 * timeout)
    const { appended } = cluster.present('a').journal

    expect(cluster.check(6)).toEqual({})
    expect(cluster.present('a').journal.appended).toBe(appended)

    for (const id of cluster.members) cluster.node(id).disk.faults.syncTime = timeout / 3
    expect(cluster.check(6, () => cluster.write('a'))).toEqual({})
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a follower that makes progress, but falls further and further behind, reports it', () => {
    const cluster = new Cluster(engine)
    const [slow = ''] = cluster.followers()
    const writes = (count: number) => (): void => cluster.puts(1, count)

    cluster.machineOf(slow).stepsPerEntry = timeout / 2
    expect(cluster.check(4, writes(5))).toEqual({})
    expect(cluster.check(10, writes(5))).toEqual({ [slow]: 'this member is behind the leader and not catching up' })

    // It does not flap while it gains and loses a little ground.
    for (let i = 0; i < 8; i++) expect(cluster.check(1, writes(1 + (i % 2)))).toHaveProperty(slow)

    cluster.machineOf(slow).stepsPerEntry = 0
    cluster.run(timeout)
    expect(cluster.check(5, writes(5))).toEqual({})
  })

  test('one long entry is not reported, although a backlog builds up behind it', () => {
    const cluster = new Cluster(engine)
    const machine = cluster.machineOf(cluster.followers()[0] ?? '')

    machine.stepsPerEntry = 12 * timeout
    cluster.write(cluster.leading)
    cluster.run(timeout)

    machine.stepsPerEntry = timeout / 5
    expect(cluster.check(20, () => cluster.write(cluster.leading))).toEqual({})
  })

  test('a member whose messages are lost still reports it under the next leader', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [mute = ''] = cluster.followers()
    const member = cluster.present(mute)

    for (const other of cluster.members) cluster.cut.add(`${mute}>${other}`)
    cluster.check(5)

    // The member loses its leader, and later finds one again.
    cluster.cut.add(`${leader}>${mute}`)
    expect(cluster.run(5 * timeout, () => member.status.leader === undefined)).toBe(true)
    cluster.check(1)
    cluster.cut.delete(`${leader}>${mute}`)
    expect(cluster.run(5 * timeout, () => member.status.leader !== undefined)).toBe(true)

    expect(member.problem).toBe('the other members do not respond to this member')
  })

  test('a member with a full disk neither starts an election nor accepts a handover', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [full = '', healthy = ''] = cluster.followers()

    cluster.fillDisks([full], leader)
    cluster.run(timeout)
    expect(cluster.present(leader).transfer(full)).toBe(false)

    const campaigns = (): boolean => Object(cluster.present(full).engine.state).role !== 'follower'
    // A leader of an earlier release does not know that the disk is full. Imitate it by asking the engine directly.
    cluster.act(leader, () => void cluster.present(leader).engine.transfer(full))
    expect(cluster.run(2 * timeout, campaigns)).toBe(false)

    // Nor does it campaign when the others keep giving up leadership.
    for (let i = 0; i < 8; i++) {
      for (const id of [leader, healthy]) cluster.present(id).engine.resign()
      expect(cluster.run(4 * timeout, campaigns)).toBe(false)
    }
  })

  test('if all disks are full, the leader stays, serves reads, and rejects writes', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const { term } = cluster.present(leader).status

    cluster.fillDisks(cluster.members, leader)
    for (let i = 0; i < 3; i++) cluster.write(leader)
    cluster.run(10 * timeout)

    const { status } = cluster.present(leader)
    expect(status.leading).toBe(true)
    expect(status.term).toBe(term)
    expect(cluster.read(leader)).toBeInstanceOf(Array)
    expect(cluster.write(leader)).toMatchObject({ detail: { code: 'no-space' } })
  })

  test('a leader that cannot save a snapshot hands over', () => {
    // A snapshot is due after ten entries. The journal is already allocated, so only the snapshot lacks space.
    const cluster = new Cluster(engine, { entries: 10 })
    const leader = cluster.leading
    const [follower = ''] = cluster.followers()

    cluster.node(leader).disk.faults.capacity = 0
    for (let i = 0; i < 12; i++) expect(cluster.write(follower)).toBeTypeOf('number')

    // The journal still has space, so the snapshot alone has caused the handover.
    expect(cluster.present(leader).disk.space.hasSpaceHere).toBe(true)
    expect(cluster.present(leader).status.leading).toBe(false)
  })
})
