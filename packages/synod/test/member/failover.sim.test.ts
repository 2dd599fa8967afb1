import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { present as assertDefined, type NodeId } from '../../src/core/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// When a leader's process dies, its connections close. With the option `fastFailover`, the other members take that as a
// sign to elect a new leader at once, instead of waiting for the election timeout. These tests check that failover is
// that fast, and that a closed connection never deposes a leader that a quorum can still hear.
//
// A `TallyCluster` is a simulated cluster that replicates a list of numbers. It has the members a, b and c, and with
// PBFT also d. `cluster.run(ms, condition?)` advances the simulated time, and returns whether the condition became
// true.

const electionTimeout = 1000
const heartbeatInterval = 100

/** Starts a cluster, and appends the numbers 1, 2 and 3 to its list. */
function startCluster(engine: EngineName, seed = 1): TallyCluster {
  const leaderOptions = { electionTimeoutMin: electionTimeout, heartbeatInterval, maxMessageBytes: 4096 }
  const cluster = new TallyCluster({
    engine,
    seed,
    // The member's options. `retry` is how long it waits for the leader's response before it resends a request.
    options: { fastFailover: true, electionTimeout, retry: 300, segmentBytes: 128 * 1024 },
    // The options of each consensus engine. Only those of `engine` are used.
    raft: leaderOptions,
    multiPaxos: leaderOptions,
    // PBFT calls its leader the primary, its terms views, and an election a view change.
    pbft: {
      viewChangeTimeout: electionTimeout,
      viewChangeTimeoutMax: 30 * electionTimeout,
      statusInterval: heartbeatInterval,
      fastFailover: true,
    },
  })

  cluster.startAll()
  cluster.puts(1, 3)
  cluster.run(heartbeatInterval)
  return cluster
}

function rolesIn(cluster: TallyCluster): { leader: NodeId; follower1: NodeId; follower2: NodeId } {
  const [follower1 = '', follower2 = ''] = cluster.followers()
  return { leader: assertDefined(cluster.leader(), 'a leader'), follower1, follower2 }
}

/** The term of each member. `cluster.present(id)` returns a member that must be running. */
function termsOf(cluster: TallyCluster): number[] {
  return cluster.members.map((id) => cluster.present(id).status.term)
}

/** Appends a number through the member `at`, and expects it to get this position in the list within the time limit. */
function expectWrite(
  cluster: TallyCluster,
  { at, position, withinMs }: { at: NodeId; position: number; withinMs: number },
): void {
  // The list is 1, 2, 3 and so on, so each number equals its position.
  const value = position
  expect(cluster.put(at, value, withinMs)).toBe(position)
}

/** Drops all messages in one direction, until `cluster.heal()` is called. */
function dropMessages(cluster: TallyCluster, from: NodeId, to: NodeId): void {
  cluster.cut.add(`${from}>${to}`)
}

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
  ['PBFT', 'pbft'],
])('%s', (_, engine) => {
  test('a write succeeds within a tenth of the timeout after the leader is killed', () => {
    for (const seed of [1, 2, 3]) {
      const cluster = startCluster(engine, seed)
      const { leader, follower1 } = rolesIn(cluster)

      cluster.kill(leader)
      expectWrite(cluster, { at: follower1, position: 4, withinMs: electionTimeout / 10 })
    }
  })

  // In both cases, the connections between the leader and one follower are closed again and again, for about four
  // election timeouts. A flapping link delivers messages in between, and a broken one does not.
  test.each(['broken', 'flapping'])('a %s link does not depose the leader', (fault) => {
    const cluster = startCluster(engine)
    const { leader, follower1, follower2 } = rolesIn(cluster)
    const termsBefore = termsOf(cluster)

    for (let round = 0; round < 30; round++) {
      cluster.resetLink(leader, follower1)
      cluster.resetLink(follower1, leader)
      if (fault === 'broken') {
        dropMessages(cluster, leader, follower1)
        dropMessages(cluster, follower1, leader)
      }
      cluster.run(130)
    }

    expect(termsOf(cluster)).toEqual(termsBefore)
    expectWrite(cluster, { at: follower2, position: 4, withinMs: electionTimeout / 10 })
  })

  test('links that are reset one after the other do not depose the leader', () => {
    const cluster = startCluster(engine)
    const { leader } = rolesIn(cluster)
    const termsBefore = termsOf(cluster)

    // Every follower loses its connection from the leader, but hears from the leader again before the next one does.
    for (const follower of cluster.followers()) {
      cluster.resetLink(leader, follower)
      cluster.run(4 * heartbeatInterval)
    }

    expect(termsOf(cluster)).toEqual(termsBefore)
  })

  test('a cluster that restarts as a whole serves writes within a quarter of the timeout', () => {
    const cluster = startCluster(engine)

    for (const id of cluster.members) cluster.powerCut(id)
    for (const id of cluster.members) cluster.start(id)

    expectWrite(cluster, { at: 'b', position: 4, withinMs: electionTimeout / 4 })
  })
})

describe.each<[string, EngineName]>([
  ['Raft', 'raft'],
  ['Multi-Paxos', 'multi-paxos'],
])('%s', (_, engine) => {
  test('a new cluster elects a leader without waiting for the timeout', () => {
    // `startCluster` waits for three writes, so a leader has been elected by the time it returns.
    const cluster = startCluster(engine)
    expect(cluster.now).toBeLessThan(electionTimeout / 2)
  })

  test("a follower's crash or restart leaves the other follower with its leader", () => {
    const cluster = startCluster(engine)
    const { leader, follower1, follower2 } = rolesIn(cluster)
    const hasFollower2LostLeader = (): boolean => cluster.present(follower2).status.leader !== leader

    cluster.kill(follower1)
    expect(cluster.run(electionTimeout, hasFollower2LostLeader)).toBe(false)

    cluster.start(follower1)
    expect(cluster.run(electionTimeout, hasFollower2LostLeader)).toBe(false)
  })

  test('a write that is refused during a leadership transfer goes to the new leader without a backoff', () => {
    const cluster = startCluster(engine)
    const { leader, follower1, follower2 } = rolesIn(cluster)

    // A leader refuses writes while it transfers its leadership. 15 ms is enough for the transfer, but not for a
    // backoff.
    cluster.present(leader).transfer(follower2)
    expectWrite(cluster, { at: leader, position: 4, withinMs: 15 })
    expect(cluster.present(follower1).status.leader).toBe(follower2)
  })
})

test('Raft: the only electable member retries early if the other one notices the crash late', () => {
  const cluster = startCluster('raft')
  const { leader, follower1, follower2 } = rolesIn(cluster)

  // Only follower1 gets the number 4. Its log is then the longer one, so follower2 cannot be elected.
  dropMessages(cluster, leader, follower2)
  cluster.puts(4, 4)
  cluster.heal()

  // follower2 sees the leader's connection close 50 ms late. Until then it still trusts the leader, and refuses to
  // vote. So follower1's first attempt fails, and it must try again well before the election timeout.
  cluster.link(`${leader}>${follower2}`).impair({ latency: { kind: 'uniform', min: 50, max: 51 } })
  cluster.kill(leader)
  expectWrite(cluster, { at: follower1, position: 5, withinMs: electionTimeout / 4 })
})

// The primary of view 0 is a, and that of view 1 is b. Once two of the four replicas demand a view change, the others
// join them.
describe('PBFT', () => {
  test('a faulty replica cannot force a view change, even while an honest one has lost the primary', () => {
    const cluster = startCluster('pbft')

    // d plays the faulty replica: `resign` makes its engine demand a view change. `act` runs this as an event on d, and
    // `afterEngineCall` sends the engine's messages.
    cluster.act('d', () => {
      cluster.present('d').engine.resign()
      cluster.present('d').afterEngineCall()
    })

    // c loses its link from the primary, but must not join d's demand because of that.
    cluster.resetLink('a', 'c')
    dropMessages(cluster, 'a', 'c')
    cluster.run(3 * electionTimeout)
    // Only d has left view 0.
    expect(termsOf(cluster)).toEqual([0, 0, 0, 1])

    cluster.heal()
    expectWrite(cluster, { at: 'c', position: 4, withinMs: electionTimeout / 2 })
  })

  test('an idle cluster keeps a working primary, and replaces one that has lost power', () => {
    const cluster = startCluster('pbft')

    cluster.run(3 * electionTimeout)
    expect(termsOf(cluster)).toEqual([0, 0, 0, 0])

    // A power cut closes no connections, so this failover has to wait for the timeout.
    cluster.powerCut('a')
    expect(cluster.run(1.5 * electionTimeout, () => cluster.leader() === 'b')).toBe(true)
  })
})

// A leader whose disk is too slow tells its engine to resign. During startup it must not, because the engine is not
// running yet.
test('a PBFT primary restarts on a slow disk while a client is waiting', () => {
  const cluster = startCluster('pbft')
  const { leader } = rolesIn(cluster)
  cluster.kill(leader)

  // `onDisk` is called after each disk operation of any member. Stall the old primary's first sync after its restart.
  cluster.onDisk = (node) => {
    const isOldPrimarySyncing = node.id === leader && cluster.member(leader)?.disk.isSyncing === true
    if (!isOldPrimarySyncing) return
    cluster.onDisk = undefined
    node.diskStalledUntil = cluster.now + 3 * electionTimeout
  }
  cluster.start(leader)

  // This read is the waiting client. It runs the simulation until the restarted member responds.
  expect(cluster.read(leader)).toEqual([1, 2, 3])
})
