import { describe, expect, test } from 'vitest'
import { present } from '../../../src/core/index.ts'
import {
  leaderOf,
  revertAndLeaveStopped,
  runUntilRepaired,
  startWithThreeWrites,
} from '../../fixtures/member/reverted-members.ts'

// A member whose directory was _reverted_ to an older copy has lost records, and asks its peers about them. It neither
// waits for uncommitted entries nor gets outdated responses, and it says what it is waiting for.
//
// The simulated cluster replicates a list of numbers. `puts(from, to)` appends a range of them at the leader.
// `act(id, work)` runs `work` as an event of that member. After `revertAndLeaveStopped`, a member lacks its newest
// records, and begins its repair at its next start.

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test('finishes a repair in an idle cluster although a former leader reports entries that were never committed', () => {
    const cluster = startWithThreeWrites(engine, { voters: 5 })
    const former = leaderOf(cluster)
    // The isolated leader appends 20 entries, while the others elect a new leader.
    cluster.isolate(former)
    for (let sequence = 1; sequence <= 20; sequence++) {
      const command = { origin: 'x', sequence, checksum: 0, bytes: new Uint8Array() }
      cluster.act(former, () => cluster.runningMember(former).engine.propose(command))
    }
    cluster.run(2000)
    const damaged = present(
      cluster.followers().find((id) => id !== former),
      'another follower',
    )
    revertAndLeaveStopped(cluster, damaged)

    // Reconnect the former leader with the damaged member alone, so that it keeps its 20 entries and reports them. The
    // idle cluster's log never gets that long, so a repair that waited for them would never finish.
    cluster.deliverMessages({ from: former, to: damaged })
    cluster.deliverMessages({ from: damaged, to: former })
    cluster.start(damaged)

    expect(runUntilRepaired(cluster, damaged)).toBe(true)
  })

  test('says what it is waiting for while the others have no quorum', () => {
    const cluster = startWithThreeWrites(engine, { voters: 3 })
    const [damaged = '', absent = ''] = cluster.followers()
    revertAndLeaveStopped(cluster, damaged)
    cluster.kill(absent)

    cluster.start(damaged)
    cluster.run(5000)

    const cause = 'a leader, '
    expect(cluster.runningMember(damaged).status.repairWaitsFor).toMatch(cause)
    const warnings = cluster.logs.filter((line) => line.includes('the repair is waiting'))
    expect(warnings).toEqual([expect.stringContaining(`${damaged} warn the repair is waiting for ${cause}`)])
  })
})

test('a response that waits for the disk does not reach the next process of the member that asked', () => {
  const cluster = startWithThreeWrites('raft', { voters: 3 })
  const [asking = ''] = cluster.followers()
  const stalled = leaderOf(cluster)
  cluster.node(stalled).diskStalledUntil = cluster.now + 2000
  cluster.puts(4, 4)
  cluster.run(50)

  // A member under repair asks the leader for its term. The response, `tellTerm`, waits behind the stalled sync.
  cluster.act(stalled, () => cluster.runningMember(stalled).engine.receive({ type: 'askTerm' }, asking))

  // Restart the member that asked, and record what its new process receives.
  cluster.kill(asking)
  cluster.start(asking)
  const received: unknown[] = []
  const { engine } = cluster.runningMember(asking)
  const receive = engine.receive.bind(engine)
  engine.receive = (message, from) => {
    received.push(message)
    receive(message, from)
  }
  cluster.run(3000)

  expect(received).not.toEqual([])
  expect(received).not.toContainEqual(expect.objectContaining({ type: 'tellTerm' }))
})
