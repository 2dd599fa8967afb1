import { describe, expect, test } from 'vitest'
import type { EngineName } from '../../src/assembly/names/index.ts'
import { present, type NodeId } from '../../src/core/index.ts'
import { TallyCluster } from '../fixtures/member/tally-cluster.ts'

// Goal: a repair finishes whenever a quorum of the other voters is healthy, and says what it is waiting for otherwise.
// Method: whole members in the simulator, of which one is reverted to an older copy of its directory.
//
// The members of a `TallyCluster` replicate a list of numbers. `put(member, number, timeout?)` appends one, and returns
// its position or the failure. `puts(from, to)` appends a range of them, by default at the leader. `present(id)`
// returns a running member. `run(ms, until?)` advances the simulated time, and returns whether `until` became true.

const timing = { electionTimeoutMin: 300, heartbeatInterval: 50, maxMessageBytes: 2048 }

function started(engine: EngineName, names: string): TallyCluster {
  // With `watermarks`, a member notices that it runs on an older copy. `fastFailover` starts an election as soon as the
  // leader's connections close.
  const options = { watermarks: true, fastFailover: true, electionTimeout: timing.electionTimeoutMin }
  const cluster = new TallyCluster({ engine, nodes: names.split(''), options, raft: timing, multiPaxos: timing })
  cluster.startAll()
  cluster.puts(1, 3)
  cluster.run(300)
  return cluster
}

function leaderOf(cluster: TallyCluster): NodeId {
  return present(cluster.leader(), 'there is a leader')
}

function follower(cluster: TallyCluster, position: number): NodeId {
  return present(cluster.followers()[position], 'there is such a follower')
}

/**
 * Reverts these members to copies from before the write of 4. Each is started once, notices the loss and halts. It is
 * left stopped, and begins its repair at its next start.
 */
function revert(cluster: TallyCluster, ...ids: NodeId[]): void {
  const copies = new Map(ids.map((id) => [id, cluster.node(id).disk.copy()]))
  cluster.puts(4, 4)
  cluster.run(300)

  for (const [id, copy] of copies) {
    cluster.kill(id)
    cluster.node(id).disk.revert(copy)
    cluster.start(id)
    cluster.run(1000, () => cluster.node(id).halted !== undefined)
    expect(cluster.node(id).halted?.code).toBe('reverted')
    cluster.kill(id)
  }
}

function isRepaired(cluster: TallyCluster, id: NodeId): boolean {
  return cluster.logs.some((line) => line.startsWith(`${id} info repair complete`))
}

function runUntilRepaired(cluster: TallyCluster, id: NodeId): boolean {
  return cluster.run(10_000, () => isRepaired(cluster, id))
}

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('repairs a voter although a learner has never started', () => {
    const cluster = started(engine, 'abc')
    const damaged = follower(cluster, 0)
    cluster.change(leaderOf(cluster), { type: 'addLearner', id: 'n', contact: '' })
    revert(cluster, damaged)

    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)

    // Without the third voter, a commit needs the repaired one.
    const third = cluster.followers().find((id) => id !== damaged)
    cluster.kill(present(third, 'the third voter'))
    cluster.puts(5, 5, () => damaged)
    expect(cluster.read(damaged)).toEqual([1, 2, 3, 4, 5])
  })

  test('repairs a voter in an idle cluster although one of five is dead', () => {
    const cluster = started(engine, 'abcde')
    const damaged = follower(cluster, 0)
    cluster.kill(follower(cluster, 1))
    revert(cluster, damaged)

    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)
    expect(cluster.read(damaged)).toEqual([1, 2, 3, 4])
  })

  test('acknowledges every write while it repairs a voter, although another one is dead', () => {
    const cluster = started(engine, 'abcde')
    const damaged = follower(cluster, 0)
    const writer = follower(cluster, 2)
    cluster.kill(follower(cluster, 1))
    revert(cluster, damaged)

    cluster.start(damaged)
    const outcomes = []
    // Each write must succeed in less time than an election timeout.
    for (let value = 5; value < 2000 && !isRepaired(cluster, damaged); value++)
      outcomes.push(cluster.put(writer, value, timing.electionTimeoutMin / 2))

    expect(isRepaired(cluster, damaged)).toBe(true)
    expect(outcomes.filter((outcome) => typeof outcome !== 'number')).toEqual([])
  })

  test('repairs two of five voters at once', () => {
    const cluster = started(engine, 'abcde')
    const damaged = [follower(cluster, 0), follower(cluster, 1)]
    revert(cluster, ...damaged)

    for (const id of damaged) cluster.start(id)

    expect(damaged.map((id) => runUntilRepaired(cluster, id))).toEqual([true, true])
  })

  test('repairs a voter without an election after a dead member was removed', () => {
    const cluster = started(engine, 'abcd')
    const damaged = follower(cluster, 0)
    const removed = follower(cluster, 1)
    const leader = leaderOf(cluster)
    cluster.kill(removed)
    cluster.change(leader, { type: 'remove', id: removed })
    revert(cluster, damaged)
    const { term } = cluster.present(leader).status

    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)
    expect(cluster.present(damaged).status.term).toBe(term)
  })

  test('repairs one of two voters that returns before the leader steps down', () => {
    const cluster = started(engine, 'ab')
    const damaged = follower(cluster, 0)
    revert(cluster, damaged)

    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)
    expect(cluster.read(damaged)).toEqual([1, 2, 3, 4])
  })

  test('finishes a repair in an idle cluster although a former leader reports entries that were never committed', () => {
    const cluster = started(engine, 'abcde')
    const former = leaderOf(cluster)
    // The isolated leader appends 20 entries, while the others elect a new leader.
    cluster.isolate(former)
    for (let sequence = 1; sequence <= 20; sequence++) {
      const command = { origin: 'x', sequence, checksum: 0, bytes: new Uint8Array() }
      cluster.act(former, () => cluster.present(former).engine.propose(command))
    }
    cluster.run(2000)
    const damaged = present(
      cluster.followers().find((id) => id !== former),
      'another follower',
    )
    revert(cluster, damaged)

    // Reconnect the former leader with the damaged member alone. `cut` has the broken links, as `from>to`.
    cluster.cut.delete(`${former}>${damaged}`)
    cluster.cut.delete(`${damaged}>${former}`)
    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)
  })

  test('says which peer it is waiting for while the others have no quorum', () => {
    const cluster = started(engine, 'abc')
    const damaged = follower(cluster, 0)
    const absent = follower(cluster, 1)
    revert(cluster, damaged)
    cluster.kill(absent)

    cluster.start(damaged)
    cluster.run(5000)

    expect(cluster.present(damaged).status.repairWaitsFor).toMatch(`a response from ${absent}, or `)
    const warnings = cluster.logs.filter((line) => line.includes('the repair is waiting'))
    expect(warnings).toEqual([
      expect.stringContaining(`${damaged} warn the repair is waiting for a response from ${absent}`),
    ])
  })
})

test('a response that waits for the disk does not reach the next process of the member that asked', () => {
  const cluster = started('raft', 'abc')
  const asking = follower(cluster, 0)
  const stalled = follower(cluster, 1)
  cluster.node(stalled).diskStalledUntil = cluster.now + 2000
  cluster.puts(4, 4)
  cluster.run(50)
  // The response to this question waits behind the stalled sync.
  cluster.act(stalled, () => cluster.present(stalled).engine.receive({ type: 'askTerm' }, asking))

  // Restart the member that asked, and record what its new process receives.
  cluster.kill(asking)
  cluster.start(asking)
  const received: unknown[] = []
  const { engine } = cluster.present(asking)
  const receive = engine.receive.bind(engine)
  engine.receive = (message, from) => {
    received.push(message)
    receive(message, from)
  }
  cluster.run(3000)

  expect(received).not.toEqual([])
  expect(received).not.toContainEqual(expect.objectContaining({ type: 'tellTerm' }))
})
