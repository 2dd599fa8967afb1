import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { present, type NodeId } from '../../src/core/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: closed connections speed up failover, and never depose a leader that a quorum can hear.
// Method: whole members in the simulator, with an election timeout of one second of virtual time.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

const timeout = 1000
const timing = { electionTimeoutMin: timeout, heartbeatInterval: 100, maxMessageBytes: 4096 }
const pbftTiming = {
  viewChangeTimeout: timeout,
  viewChangeTimeoutMax: 30 * timeout,
  statusInterval: 100,
  fastFailover: true,
}

function started(engine: EngineName, seed: number): TallyCluster {
  const options = { fastFailover: true, electionTimeout: timeout, retry: 300, segmentBytes: 128 * 1024 }
  const cluster = new TallyCluster({ engine, seed, options, raft: timing, multiPaxos: timing, pbft: pbftTiming })
  cluster.startAll()
  cluster.puts(1, 3)
  cluster.run(100)
  return cluster
}

const raft = (seed = 1): TallyCluster => started('raft', seed)
const multiPaxos = (seed = 1): TallyCluster => started('multi-paxos', seed)
const pbft = (seed = 1): TallyCluster => started('pbft', seed)

function rolesIn(cluster: TallyCluster): { leader: NodeId; first: NodeId; second: NodeId } {
  const [first = '', second = ''] = cluster.followers()
  return { leader: present(cluster.leader(), 'a leader'), first, second }
}

const termsOf = (cluster: TallyCluster, ids = cluster.members): number[] =>
  ids.map((id) => cluster.present(id).status.term)

describe.each([
  ['Raft', raft],
  ['Multi-Paxos', multiPaxos],
  ['PBFT', pbft],
])('%s', (_, start) => {
  test('a write succeeds within a tenth of the timeout after the leader is killed', () => {
    for (const seed of [1, 2, 3]) {
      const cluster = start(seed)
      const { leader, first } = rolesIn(cluster)

      cluster.kill(leader)
      expect(cluster.put(first, 4, timeout / 10)).toBe(4)
    }
  })

  test.each(['broken', 'flapping'])('a %s link does not depose the leader', (fault) => {
    const cluster = start()
    const { leader, first, second } = rolesIn(cluster)
    const before = termsOf(cluster)

    for (let round = 0; round < 30; round++) {
      cluster.resetLink(leader, first)
      cluster.resetLink(first, leader)
      if (fault === 'broken') cluster.cut.add(`${leader}>${first}`).add(`${first}>${leader}`)
      cluster.run(130)
    }

    expect(termsOf(cluster)).toEqual(before)
    expect(cluster.put(second, 4, timeout / 10)).toBe(4)
  })

  test('links that are reset one after the other do not depose the leader', () => {
    const cluster = start()
    const { leader } = rolesIn(cluster)
    const before = termsOf(cluster)

    for (const id of cluster.followers()) {
      cluster.resetLink(leader, id)
      cluster.run(400)
    }

    expect(termsOf(cluster)).toEqual(before)
  })

  test('a cluster that restarts as a whole serves writes within a quarter of the timeout', () => {
    const cluster = start()

    for (const id of cluster.members) cluster.powerCut(id)
    for (const id of cluster.members) cluster.start(id)

    expect(cluster.put('b', 4, timeout / 4)).toBe(4)
  })
})

describe.each([
  ['Raft', raft],
  ['Multi-Paxos', multiPaxos],
])('%s', (_, start) => {
  test('a new cluster elects a leader at once', () => {
    expect(start().now).toBeLessThan(timeout / 2)
  })

  test("a follower's crash or restart leaves the other follower with its leader", () => {
    const cluster = start()
    const { leader, first, second } = rolesIn(cluster)
    const isDisturbed = (): boolean => cluster.present(second).status.leader !== leader

    cluster.kill(first)
    expect(cluster.run(timeout, isDisturbed)).toBe(false)

    cluster.start(first)
    expect(cluster.run(timeout, isDisturbed)).toBe(false)
  })

  test('a handover does not wait for the backoff of a command that the old leader refused', () => {
    const cluster = start()
    const { leader, first, second } = rolesIn(cluster)

    cluster.present(leader).transfer(second)
    expect(cluster.put(leader, 4, 15)).toBe(4)
    expect(cluster.present(first).status.leader).toBe(second)
  })
})

test('Raft: the only electable member retries early if the other one notices the crash late', () => {
  const cluster = raft()
  const { leader, first, second } = rolesIn(cluster)

  // Only the first follower gets the last entry. The leader's closed connection reaches the second one 50 ms late.
  cluster.cut.add(`${leader}>${second}`)
  cluster.puts(4, 4)
  cluster.heal()
  cluster.link(`${leader}>${second}`).impair({ latency: { kind: 'uniform', min: 50, max: 51 } })

  cluster.kill(leader)
  expect(cluster.put(first, 5, timeout / 4)).toBe(5)
})

describe('PBFT', () => {
  test('a faulty replica cannot force a view change, even while an honest one has lost the primary', () => {
    const cluster = pbft()

    // d demands a view change, and c loses its link from the primary a.
    cluster.act('d', () => {
      cluster.present('d').engine.resign()
      cluster.present('d').afterEngineCall()
    })

    cluster.resetLink('a', 'c')
    cluster.cut.add('a>c')
    cluster.run(3 * timeout)
    expect(termsOf(cluster)).toEqual([0, 0, 0, 1])

    cluster.heal()
    expect(cluster.put('c', 4, timeout / 2)).toBe(4)
  })

  test('an idle cluster keeps a working primary, and replaces one that has lost power', () => {
    const cluster = pbft()

    cluster.run(3 * timeout)
    expect(termsOf(cluster)).toEqual([0, 0, 0, 0])

    cluster.powerCut('a')
    expect(cluster.run(1.5 * timeout, () => cluster.leader() === 'b')).toBe(true)
  })
})

test('a PBFT primary restarts on a slow disk while a client is waiting', () => {
  const cluster = pbft()
  const { leader } = rolesIn(cluster)

  cluster.kill(leader)
  // The disk stalls during the first sync after the restart.
  cluster.onDisk = (node) => {
    if (node.id !== leader || cluster.member(leader)?.disk.isSyncing !== true) return
    cluster.onDisk = undefined
    node.diskStalledUntil = cluster.now + 3 * timeout
  }

  cluster.start(leader)
  expect(cluster.read(leader)).toEqual([1, 2, 3])
})
