import { describe, expect, test } from 'vitest'
import { random, seeded, type NodeId } from '../../src/core/index.ts'
import { tallyOperation } from '../../src/testing/tally-machine.ts'
import { HealthCluster, timeout } from '../fixtures/health-cluster.ts'

// Goal: a leader leaves for a slow disk only if the other voters are faster, and a cluster of slow disks keeps working.
// Method: set the sync time of some or all members of a running cluster.
//
// A `HealthCluster` is a simulated cluster that replicates a list of numbers, and `timeout` is its election timeout.
// It starts with a leader, `cluster.leading`, and with the list [1]. `present(id)` returns a running member.
// `run(ms)` lets time pass. `check(n, action?)` runs for n election timeouts, calls `action` before each, and returns
// the problems that the members have reported.

const slow = 3 * timeout

function setSyncTime(cluster: HealthCluster, ids: readonly NodeId[], syncTime: number | undefined): void {
  for (const id of ids) cluster.node(id).disk.faults.syncTime = syncTime
}

function hangDisks(cluster: HealthCluster, ids: readonly NodeId[], duration: number): void {
  for (const id of ids) cluster.node(id).diskStalledUntil = cluster.now + duration
}

function writeInBackground(cluster: HealthCluster, id: NodeId, applied = (): void => {}): void {
  cluster.present(id).submit(tallyOperation(0), { applied, failed: () => {}, readable: () => {} })
}

function termsOf(cluster: HealthCluster, ids = cluster.members): number[] {
  return ids.map((id) => cluster.present(id).status.term)
}

function writeEverywhere(cluster: HealthCluster, ids = cluster.members): void {
  for (const id of ids) expect(cluster.write(id), `a write at ${id}`).toBeTypeOf('number')
}

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test('when all disks become slow, the leader stays and every member serves', () => {
    const cluster = new HealthCluster(engine)
    const terms = termsOf(cluster)

    setSyncTime(cluster, cluster.members, slow)
    for (let round = 0; round < 4; round++) writeEverywhere(cluster)
    const problems = cluster.check(20, () => writeInBackground(cluster, cluster.leading))

    expect(problems).toEqual({})
    expect(termsOf(cluster)).toEqual(terms)
  })

  test('the leader stays if every sync takes a random time of up to three election timeouts', () => {
    const cluster = new HealthCluster(engine)
    const stream = seeded(1)
    const writeWithNewTimes = (): void => {
      for (const id of cluster.members) setSyncTime(cluster, [id], slow * random(stream))
      writeEverywhere(cluster, [cluster.leading])
    }
    setSyncTime(cluster, cluster.members, slow)
    writeEverywhere(cluster)
    const terms = termsOf(cluster)

    for (let i = 0; i < 100; i++) writeWithNewTimes()

    expect(termsOf(cluster)).toEqual(terms)
  })

  test.each(['idle', 'busy'])(
    'members with slow, %s disks replace a leader that crashes, at the first attempt',
    (disks) => {
      const cluster = new HealthCluster(engine)
      const { leading } = cluster
      const followers = cluster.followers()
      const nextTerms = termsOf(cluster, followers).map((term) => term + 1)
      // The members learn from these writes how slow the disks are. Then all syncs get time to finish.
      setSyncTime(cluster, cluster.members, slow)
      writeEverywhere(cluster)
      cluster.run(4 * slow)
      // A busy disk is still syncing this write when the leader crashes.
      if (disks === 'busy') writeInBackground(cluster, leading)
      cluster.run(timeout / 5)

      cluster.kill(leading)
      cluster.run(10 * slow)

      writeEverywhere(cluster, followers)
      // A failed attempt would have used up a term.
      expect(termsOf(cluster, followers)).toEqual(nextTerms)
    },
  )

  test('members with slow disks elect a leader after all of them have restarted', () => {
    const cluster = new HealthCluster(engine)
    setSyncTime(cluster, cluster.members, slow)

    for (const id of cluster.members) cluster.kill(id)
    for (const id of cluster.members) cluster.start(id)
    cluster.run(25 * slow)

    expect(cluster.leader()).toBeDefined()
    writeEverywhere(cluster)
  })

  test.each([
    ['slow', slow],
    ['hanging', 1000 * timeout],
  ])('a leader with the only %s disk is replaced within an election timeout or so', (_, syncTime) => {
    const cluster = new HealthCluster(engine)
    const { leading } = cluster
    const followers = cluster.followers()
    cluster.run(10 * timeout)

    setSyncTime(cluster, [leading], syncTime)
    // With PBFT, the write goes to a backup, which then waits for the primary to order it.
    writeInBackground(cluster, engine === 'pbft' ? (followers[0] ?? '') : leading)
    cluster.run(1.5 * timeout)

    expect(followers.filter((id) => cluster.present(id).status.leading)).toHaveLength(1)
  })

  test('a hang of all disks is reported, and the same leader serves after it', () => {
    const cluster = new HealthCluster(engine)
    const { leading } = cluster
    const terms = termsOf(cluster)

    hangDisks(cluster, cluster.members, 20 * timeout)
    writeInBackground(cluster, leading)
    const problems = cluster.check(20)

    expect(Object.values(problems)).toEqual(cluster.members.map(() => 'the disk does not respond'))
    writeEverywhere(cluster)
    expect(termsOf(cluster)).toEqual(terms)
  })

  test('a write that takes longer than the request timeout succeeds if slow disks explain it', () => {
    const cluster = new HealthCluster(engine)
    // `patience` is the request timeout.
    const { patience } = cluster.present('a').options.proposals
    setSyncTime(cluster, cluster.members, 0.7 * patience)
    // The members learn from this write how slow the disks are.
    writeInBackground(cluster, cluster.leading)
    cluster.run(3 * patience)

    // The second of these writes must wait for the sync of the first, and then for its own.
    writeInBackground(cluster, cluster.leading)
    cluster.run(timeout)
    let answer: unknown
    writeInBackground(cluster, cluster.leading, () => (answer = 'applied'))
    const problems = cluster.check((4 * patience) / timeout)

    expect(answer).toBe('applied')
    expect(problems).toEqual({})
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('a leader with a slow disk stays if its successor would need another slow disk for a quorum', () => {
    const cluster = new HealthCluster(engine)
    const terms = termsOf(cluster)

    setSyncTime(cluster, [cluster.leading, ...cluster.followers().slice(1)], slow)
    for (let round = 0; round < 4; round++) writeEverywhere(cluster)

    expect(termsOf(cluster)).toEqual(terms)
  })

  test('a leader with a slow disk stays if a follower is down', () => {
    const cluster = new HealthCluster(engine)
    const { leading } = cluster
    const terms = termsOf(cluster, [leading])
    cluster.kill(cluster.followers()[0] ?? '')
    cluster.run(6 * timeout)

    setSyncTime(cluster, [leading], slow)
    writeEverywhere(cluster, [leading, leading, leading])

    expect(termsOf(cluster, [leading])).toEqual(terms)
  })

  test("reads do not wait for the followers' slow syncs", () => {
    const cluster = new HealthCluster(engine)
    const { leading } = cluster
    hangDisks(cluster, cluster.followers(), 20 * timeout)
    writeInBackground(cluster, leading)
    cluster.run(5 * timeout)
    const askedAt = cluster.now

    const values = cluster.read(leading)

    expect(values).toEqual([1])
    expect(cluster.now - askedAt).toBeLessThan(timeout / 10)
  })

  // While its real response waits for a slow disk, a follower sends a "sign of life": a report of the heartbeat round
  // that it has received. The leader can confirm a read with that.
  test('a sign of life from an earlier term confirms no read', () => {
    const cluster = new HealthCluster(engine)
    const leader = cluster.present(cluster.leading)
    const [follower = ''] = cluster.followers()
    let isServed = false
    cluster.isolate(cluster.leading)
    leader.read({ applied: () => {}, failed: () => {}, readable: () => (isServed = true) })
    cluster.run(timeout / 5)
    const lateRound = 1e6
    const sendSign = (term: number): void => {
      leader.engine.receiveSignOfLife?.(follower, term, lateRound)
      leader.afterEngineCall()
      cluster.run(timeout / 5)
    }

    sendSign(leader.status.term - 1)
    expect(isServed).toBe(false)
    sendSign(leader.status.term)
    expect(isServed).toBe(true)
  })

  test('members that support a candidate wait while it stores its term', () => {
    const cluster = new HealthCluster(engine, { members: ['a', 'b', 'c', 'd', 'e'] })
    const followers = cluster.followers()
    const nextTerms = termsOf(cluster, followers).map((term) => term + 1)
    setSyncTime(cluster, cluster.members, slow)
    writeEverywhere(cluster)
    cluster.run(4 * slow)

    cluster.kill(cluster.leading)
    cluster.run(3 * slow)

    expect(followers.filter((id) => cluster.present(id).status.leading)).toHaveLength(1)
    expect(termsOf(cluster, followers)).toEqual(nextTerms)
  })

  test('a fast and a slow member elect a leader while the old one is cut off', () => {
    const cluster = new HealthCluster(engine)
    const { leading } = cluster
    const followers = cluster.followers()
    setSyncTime(cluster, followers.slice(1), slow)
    writeEverywhere(cluster)

    cluster.isolate(leading)
    cluster.run(15 * slow)

    expect(followers.filter((id) => cluster.present(id).status.leading)).toHaveLength(1)
    writeEverywhere(cluster, followers)
  })

  test('under a steady load, no write takes much more than two slow syncs', () => {
    const cluster = new HealthCluster(engine)
    const durations: number[] = []
    setSyncTime(cluster, cluster.members, slow)
    writeEverywhere(cluster)

    for (let i = 0; i < 100; i++) {
      const sentAt = cluster.now
      writeInBackground(cluster, cluster.leading, () => void durations.push(cluster.now - sentAt))
      cluster.run(slow / 10)
    }
    cluster.run(4 * slow)

    expect(durations).toHaveLength(100)
    expect(Math.max(...durations)).toBeLessThan(2.25 * slow)
  })

  test('leadership can be transferred and a voter removed while all disks are slow', () => {
    const cluster = new HealthCluster(engine)
    const { leading } = cluster
    const [successor = ''] = cluster.followers()
    setSyncTime(cluster, cluster.members, 2 * slow)
    writeEverywhere(cluster)
    writeInBackground(cluster, leading)
    cluster.run(1)

    cluster.present(leading).transfer(successor)
    cluster.run(12 * slow)
    const change = cluster.change(successor, { type: 'remove', id: leading })

    expect(cluster.present(successor).status.leading).toBe(true)
    expect(change).toHaveProperty('membership')
  })

  test('a leader whose disk hangs is replaced quickly once a shared slowdown is over', () => {
    const cluster = new HealthCluster(engine)
    const { leading } = cluster
    setSyncTime(cluster, cluster.members, slow)
    writeEverywhere(cluster)
    setSyncTime(cluster, cluster.members, undefined)
    for (let round = 0; round < 4; round++) writeEverywhere(cluster)

    hangDisks(cluster, [leading], 100 * timeout)
    writeInBackground(cluster, leading)
    cluster.run(1.5 * timeout)

    expect(cluster.present(leading).status.leading).toBe(false)
  })
})
