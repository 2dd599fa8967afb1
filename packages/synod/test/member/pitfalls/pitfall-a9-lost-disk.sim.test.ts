import { describe, expect, it } from 'vitest'
import { TallyCluster as Cluster } from '../../fixtures/member/tally-cluster.ts'

// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `run(ms, until?)`
// advances the simulated time, and returns whether `until` became true.

// Goal: a member that has lost its disk cannot return under its old ID (openraft#903, etcd#21271). It has forgotten its
// votes and entries, so a quorum that includes it could undo acknowledged writes. Method: wipe disks while the other
// members are up, down, or partly down.
const nodes = ['a', 'b', 'c']

describe('a member that lost its disk', () => {
  it('is refused and halts if it returns while its peers are running', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 5)
    const [victim = 'b'] = cluster.followers()

    cluster.kill(victim)
    cluster.node(victim).disk.wipe()
    cluster.start(victim)
    cluster.run(1_000)

    expect(cluster.node(victim).halted).toMatchObject({ code: 'lost-disk' })
    expect(cluster.node(victim).halted?.message).toMatch(/remove it and add it again$/)
  })

  it('is told to keep its directory if that comes back after the others have formed an empty cluster', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 5)
    for (const id of nodes) cluster.kill(id)
    const original = cluster.node('a').disk.copy()
    for (const id of nodes) cluster.node(id).disk.wipe()
    cluster.startAll()
    cluster.run(2_000)

    cluster.kill('a')
    cluster.node('a').disk.revert(original)
    cluster.start('a')
    cluster.run(2_000)

    expect(cluster.node('a').halted).toMatchObject({
      code: 'lost-disk',
      message: expect.stringContaining('keep this one'),
    })
  })

  it('is refused after the others have restarted', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 5)

    for (const id of nodes) cluster.kill(id)
    cluster.node('c').disk.wipe()
    for (const id of nodes) cluster.start(id)
    cluster.run(1_000)

    expect(cluster.node('c').halted).toMatchObject({ code: 'lost-disk' })
    expect(typeof cluster.put('a', 6)).toBe('number')
  })

  it('does not vote while another member is down, since that quorum could undo acknowledged writes', () => {
    const cluster = new Cluster()
    cluster.startAll()
    cluster.puts(1, 5)
    for (const id of nodes) cluster.kill(id)

    // Each member records the IDs of its peers' disks, and refuses a peer that returns with another one. After the
    // wipe, only a has those records, and it is down. b and c alone would form a quorum.
    cluster.node('b').disk.wipe()
    cluster.node('c').disk.wipe()
    cluster.start('b')
    cluster.start('c')
    cluster.run(5_000)
    expect(cluster.leader()).toBeUndefined()

    cluster.start('a')
    cluster.run(2_000)
    expect(cluster.node('b').halted).toMatchObject({ code: 'lost-disk' })
    expect(cluster.node('c').halted).toMatchObject({ code: 'lost-disk' })
    expect(cluster.leader()).toBeUndefined()
  })

  it('a first start waits for all initial members, and a later start only for a majority', () => {
    const cluster = new Cluster()

    cluster.start('a')
    cluster.start('b')
    cluster.run(5_000)
    expect(cluster.leader()).toBeUndefined()

    cluster.start('c')
    expect(cluster.run(5_000, () => cluster.leader() !== undefined)).toBe(true)

    for (const id of nodes) cluster.kill(id)
    cluster.start('a')
    cluster.start('b')
    expect(cluster.run(5_000, () => cluster.leader() !== undefined)).toBe(true)
  })
})
