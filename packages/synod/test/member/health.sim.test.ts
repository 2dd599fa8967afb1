import { describe, expect, test, vi } from 'vitest'
import type { NodeId } from '../../src/core/index.ts'
import { Member } from '../../src/member/index.ts'
import { HealthCluster as Cluster, timeout } from '../fixtures/health-cluster.ts'

// Goal: all members agree on who is healthy, and neither a membership change nor a handover relies on one that is not.
// Method: whole members on virtual disks and links. A cluster has three members, or four with PBFT. `timeout` is the
// election timeout.
//
// `cluster.seenBy(id)` returns one member's view, such as `{ tolerance: 0, b: 'lagging' }`: the number of further
// failures that the cluster can survive, and the condition of each unhealthy member. `cluster.write(id)` writes through
// a member, and returns a number if that succeeds. `cluster.change(id, change)` asks a member for a membership change,
// and returns the change's log `index` or an error. `cluster.cut` holds the links that are cut, such as `a>b`.

type Fault = (cluster: Cluster, id: NodeId) => void

const dies: Fault = (cluster, id) => cluster.kill(id)
const hangs: Fault = (cluster, id) => cluster.isolate(id)
const stops: Fault = (cluster, id) => cluster.act(id, () => cluster.present(id).stop(() => undefined))
/** The member's disk gets no more space, and writes through the leader use up what is left. */
const fills: Fault = (cluster, id) => cluster.fillDisks([id], cluster.leading)
/** The member needs half a timeout to apply an entry, while five entries arrive in each of twelve timeouts. */
const lags: Fault = (cluster, id) => {
  cluster.machineOf(id).stepsPerEntry = timeout / 2
  const writeFive = (): void => cluster.puts(1, 5)
  cluster.check(12, writeFive)
}
const cannotSend: Fault = (cluster, id) => {
  for (const to of cluster.members) cluster.cut.add(`${id}>${to}`)
}
const cannotReceive: Fault = (cluster, id) => {
  for (const from of cluster.members) cluster.cut.add(`${from}>${id}`)
}
const diskHangs: Fault = (cluster, id) => {
  cluster.node(id).diskStalledUntil = 1e9
}
const diverges: Fault = (cluster, id) => {
  cluster.present(id).core.hooks.isDiverged = () => true
}

const faults: [what: string, condition: string, fault: Fault][] = [
  ['has died', 'unreachable', dies],
  ['hangs', 'unreachable', hangs],
  ['cannot send', 'unreachable', cannotSend],
  ['cannot receive', 'unreachable', cannotReceive],
  ['is stopping', 'stopping', stops],
  ['has a full disk', 'disk-full', fills],
  ['has a hanging disk', 'disk-stalled', diskHangs],
  ['lags', 'lagging', lags],
  ['has diverged', 'diverged', diverges],
]
const losesQuorum = { name: 'Rejected', detail: { code: 'loses-quorum' } }

describe.each(['raft', 'multi-paxos', 'pbft'] as const)('%s', (engine) => {
  test.each(faults)('every member reports one that %s, and tolerates no failure', (_, condition, fault) => {
    const cluster = new Cluster(engine)
    const [faulty = ''] = cluster.followers()
    const others = cluster.members.filter((id) => id !== faulty)
    cluster.run(timeout)
    for (const id of cluster.members) expect(cluster.seenBy(id)).toEqual({ tolerance: 1 })

    fault(cluster, faulty)
    cluster.write(cluster.leading)
    cluster.run(5 * timeout)

    for (const id of others) expect(cluster.seenBy(id)).toEqual({ tolerance: 0, [faulty]: condition })
  })

  test('nothing is reported if a round trip takes a third of the election timeout', () => {
    const cluster = new Cluster(engine, { latency: timeout / 6 })
    cluster.run(2 * timeout)

    for (let i = 0; i < 15; i++) {
      cluster.write('a')
      for (const id of cluster.members) expect(cluster.seenBy(id)).toEqual({ tolerance: 1 })
    }
  })
})

describe.each(['raft', 'multi-paxos'] as const)('%s', (engine) => {
  test.each(faults)('right after a member %s, only that member can be removed', (_, __, fault) => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [faulty = '', healthy = ''] = cluster.followers()
    cluster.run(timeout)

    fault(cluster, faulty)

    expect(cluster.change(leader, { type: 'remove', id: healthy })).toMatchObject(losesQuorum)
    expect(cluster.change(healthy, { type: 'demote', id: leader })).toMatchObject({
      ...losesQuorum,
      message: expect.stringContaining(`but ${faulty} `),
    })

    expect(cluster.change(healthy, { type: 'remove', id: faulty })).toHaveProperty('index')
    expect(cluster.write(healthy)).toBeTypeOf('number')
  })

  test('members that are cut off from a working leader tolerate no failure', () => {
    const cluster = new Cluster(engine, { members: ['a', 'b', 'c', 'd', 'e'] })
    const leader = cluster.leading
    const cutOff = cluster.followers().slice(0, 2)

    for (const id of cutOff) cluster.cut.add(`${id}>${leader}`).add(`${leader}>${id}`)
    cluster.run(8 * timeout)
    expect(cluster.write(leader)).toBeTypeOf('number')
    for (const id of cutOff) expect(cluster.seenBy(id)).toEqual({ tolerance: 0, [leader]: 'unreachable' })

    cluster.cut.clear()
    cluster.run(5 * timeout)
    for (const id of cutOff) expect(cluster.seenBy(id)).toEqual({ tolerance: 2 })
  })

  test('a dead member can be removed while another lags', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [slow = '', dead = ''] = cluster.followers()

    dies(cluster, dead)
    lags(cluster, slow)

    expect(cluster.seenBy(leader)).toEqual({ tolerance: 0, [slow]: 'lagging', [dead]: 'unreachable' })
    expect(cluster.change(leader, { type: 'remove', id: dead })).toHaveProperty('index')
  })

  test('a new leader does not count the one that it has replaced', () => {
    const cluster = new Cluster(engine)
    const old = cluster.leading
    const [first = '', second = ''] = cluster.followers()

    hangs(cluster, old)

    expect(cluster.change(first, { type: 'remove', id: second })).toMatchObject(losesQuorum)
    expect(cluster.change(first, { type: 'remove', id: old })).toHaveProperty('index')
  })

  test('a learner is not promoted while its disk hangs', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [id = ''] = cluster.followers()
    cluster.change(leader, { type: 'demote', id })
    cluster.run(5 * timeout)

    cluster.node(id).diskStalledUntil = cluster.now + 4 * timeout
    expect(cluster.change(leader, { type: 'promote', id })).toMatchObject({ detail: { code: 'not-caught-up' } })

    cluster.run(5 * timeout)
    expect(cluster.change(leader, { type: 'promote', id })).toHaveProperty('index')
  })

  test('two followers that cannot reach each other count as one', () => {
    const cluster = new Cluster(engine)
    const [first = '', second = ''] = cluster.followers()

    cluster.cut.add(`${first}>${second}`)
    cluster.run(7 * timeout)
    // Both followers reach the leader, which counts the first of them, and reports the other.
    expect(cluster.seenBy(cluster.leading)).toEqual({ tolerance: 0, [second]: 'partitioned' })

    cluster.heal()
    cluster.run(3 * timeout)
    expect(cluster.seenBy(cluster.leading)).toEqual({ tolerance: 1 })
  })

  test.each([
    ['has died', dies],
    ['hangs', hangs],
    ['is stopping', stops],
    ['lags', lags],
  ])('a stopping leader finds another successor if the first %s', (_, fault) => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [first = '', second = ''] = cluster.followers()
    const { term } = cluster.present(leader).status
    cluster.run(timeout)

    fault(cluster, first)
    stops(cluster, leader)
    cluster.run(timeout)

    expect(cluster.leading).toBe(second)
    expect(cluster.present(second).status.term).toBe(term + 1)
  })

  test('a leader whose state machine is blocked hands over', () => {
    const cluster = new Cluster(engine)
    const leader = cluster.leading
    const [follower = ''] = cluster.followers()

    cluster.machineOf(leader).isBlocked = true
    cluster.write(follower)

    // `check` runs for six timeouts, and returns the problems that the members report of themselves.
    expect(cluster.check(6)).toEqual({ [leader]: 'the state machine is blocked' })
    expect(cluster.followers()).toContain(leader)
  })
})

test('a PBFT member does not consent to a removal that leaves no healthy quorum', () => {
  const cluster = new Cluster('pbft', { members: ['a', 'b', 'c', 'd', 'e'] })

  for (const id of ['c', 'd']) stops(cluster, id)

  expect(cluster.change('b', { type: 'remove', id: 'e' })).toMatchObject(losesQuorum)
})

test.each([
  ['has died', dies],
  ['hangs', hangs],
  ['has a full disk', fills],
])('a member of an earlier release sends no reports, and counts until it %s', (_, fault) => {
  // A member recognizes an earlier release by a handshake without the field `lastSeen`. Here, all members omit it.
  using lastSeen = vi.spyOn(Member.prototype, 'lastSeen')
  lastSeen.mockReturnValue(undefined)
  const cluster = new Cluster('raft')
  const leader = cluster.leading
  const [first = '', second = ''] = cluster.followers()

  cluster.run(5 * timeout)
  expect(cluster.seenBy(leader)).toEqual({ tolerance: 1, [first]: 'unknown', [second]: 'unknown' })
  // Without reports, the leader knows only its own lag.
  const { members } = cluster.present(leader).health.view()
  expect(members.filter(({ lag }) => lag !== undefined)).toHaveLength(1)

  fault(cluster, first)
  expect(cluster.change(leader, { type: 'remove', id: second })).toMatchObject(losesQuorum)
  expect(cluster.change(leader, { type: 'remove', id: first })).toHaveProperty('index')
})
