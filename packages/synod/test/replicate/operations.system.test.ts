import { expect, test } from 'vitest'
import { collections, table, versioned } from '../../src/api/index.ts'
import { engineNames } from '../../src/assembly/names/index.ts'
import { Feed } from '../../src/replicate/streams/feed.ts'
import { simulateReplicas } from '../../src/testing/replicas/simulate-replicas.ts'
import { counter, LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: the calls with which an operator watches and steers a cluster. Method: a simulation where time matters, and
// otherwise members in this process.
//
// `cluster.options(node, members)` gives the options of member `node`, in a cluster with one member for each letter of
// `members`. Its default machine, `counter`, adds each command to a total. A member's `changes()` yields its states.

/** One run of the simulation, without injected faults. */
const calm = { machine: counter, seed: 1, disturbances: false }

/** Returns an array that keeps growing as the items arrive. */
function collect<Item>(items: AsyncIterable<Item>): Item[] {
  const seen: Item[] = []
  void (async () => {
    for await (const item of items) seen.push(item)
  })()
  return seen
}

test.each(engineNames)('%s: events report a failover and a lost quorum', async (engine) => {
  const members = engine === 'pbft' ? ['a', 'b', 'c', 'd'] : ['a', 'b', 'c']
  await simulateReplicas({ ...calm, engine, members }, async (replicas) => {
    const leader = (): string =>
      members.find((name) => replicas.replica(name).ready && replicas.replica(name).leads) ?? ''

    expect(replicas.replica('a').ready).toBe(false)
    await replicas.sleep(2000)
    const first = leader()
    const [watcher = '', other = ''] = members.filter((name) => name !== first)
    const events = collect(replicas.replica(watcher).events())
    await replicas.sleep(1000)
    expect(events.splice(0)).toEqual([{ type: 'leader', leader: first }, { type: 'ready' }])

    replicas.crash(first)
    await replicas.replica(watcher).propose(1)
    await replicas.sleep(500)
    expect(events.findLast(({ type }) => type === 'leader')).toEqual({ type: 'leader', leader: leader() })
    expect([replicas.replica(first).ready, replicas.replica(watcher).ready]).toEqual([false, true])

    /** Takes the events so far, and returns their types, except for changes of leader. */
    const takeConditions = (): string[] => events.splice(0).flatMap(({ type }) => (type === 'leader' ? [] : [type]))
    // Discard the events of the failover.
    takeConditions()

    replicas.crash(other)
    await replicas.sleep(3000)
    expect(takeConditions()).toEqual(['quorum-lost'])
    expect(replicas.replica(watcher).ready).toBe(false)

    await replicas.heal()
    await replicas.sleep(1000)
    expect(takeConditions()).toEqual(['ready'])
  })
})

test('on request, events report how many failures the cluster tolerates, and why', async () => {
  await simulateReplicas(calm, async (replicas) => {
    await replicas.sleep(2000)
    const events = collect(replicas.replica('a').events({ all: true }))
    await replicas.sleep(100)

    replicas.crash('c')
    await replicas.sleep(2000)
    await replicas.heal()
    await replicas.sleep(1000)

    const reports = events.flatMap((event) => (event.type === 'tolerance' ? [[event.failures, event.unhealthy]] : []))
    expect(reports).toEqual([
      [1, {}],
      [0, { c: 'unreachable' }],
      [1, {}],
    ])
  })
})

test('leadership moves to the named voter, and a transfer to one that is down fails', async () => {
  await simulateReplicas(calm, async (replicas) => {
    await replicas.replica('a').propose(1)
    const leader = replicas.members.find((name) => replicas.replica(name).leads) ?? ''
    const [next = '', last = ''] = replicas.members.filter((name) => name !== leader)
    await replicas.sleep(100)
    const tryTransfer = async (caller: string, to: string): Promise<unknown> =>
      replicas.replica(caller).transferLeadership(to).catch(String)

    expect(await tryTransfer(next, last)).toBe(
      `Rejected: only the leader can transfer leadership: call this on member ${leader}`,
    )
    expect(await tryTransfer(leader, 'z')).toBe('Rejected: member z does not exist')

    await replicas.replica(leader).transferLeadership(next)
    expect(replicas.replica(next).leads).toBe(true)

    // The first transfer times out. By then, the leader knows that the member is down, and refuses the second at once.
    replicas.crash(last)
    expect(await tryTransfer(next, last)).toBe('Unknown: the successor has not taken over in time')
    expect(await tryTransfer(next, last)).toContain(
      `Rejected: member ${last} cannot take over, because it is unreachable`,
    )
  })
})

test('after a restart, `changes` skips the history and yields every new state', async () => {
  await simulateReplicas(calm, async (replicas) => {
    const fresh = collect(replicas.replica('c').changes())
    for (let i = 0; i < 10; i++) await replicas.replica('c').propose(1)
    await replicas.sleep(500)
    expect(fresh).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10])

    const losesPower = false
    replicas.crash('c', losesPower)
    for (let i = 0; i < 10; i++) await replicas.replica('a').propose(1)
    replicas.start('c')
    const seen = collect(replicas.replica('c').changes())
    for (let i = 0; i < 3; i++) await replicas.replica('c').propose(1)
    await replicas.sleep(100)

    // The member went down at 10, and came back at 20. The totals 11 to 19 are skipped, except that the first state may
    // be one that it had before it caught up.
    expect(seen.length).toBeLessThanOrEqual(5)
    expect(seen[0]).toBeGreaterThanOrEqual(10)
    expect(seen.slice(-4)).toEqual([20, 21, 22, 23])
  })
})

test('a state that is changed in place is yielded once for all changes since the last turn', async () => {
  // A `Feed` is the stream behind `changes()`. This reader begins with the current state, and has no abort signal.
  const feed = new Feed<number[]>()
  const state = [0]
  const states = feed.from(() => [state], undefined)
  await states.next()

  for (const item of [1, 2, 3]) {
    state.push(item)
    feed.add(state)
  }
  // End the feed without an error.
  feed.end(undefined)

  expect([await states.next(), await states.next()]).toMatchObject([{ value: [0, 1, 2, 3] }, { done: true }])
})

test('non-voting members serve calls, do not count toward the quorum, and can be promoted', async () => {
  const cluster = await LocalCluster.create()
  const a = await cluster.start(cluster.options('a', 'a'))
  for (let i = 0; i < 3; i++) await a.propose(1)
  for (const name of ['b', 'c']) await a.addMember(name, cluster.addressOf(name), { votes: false })

  // Neither b nor c is running yet.
  await expect(a.promoteMember('c')).rejects.toMatchObject({ name: 'Rejected', detail: { code: 'not-caught-up' } })
  await expect(a.transferLeadership('b')).rejects.toThrow('member b does not vote')

  const b = await cluster.start({ ...cluster.options('b', 'ab'), join: true })
  const seen = collect(b.changes())
  // The total is 3 when b joins, and b adds 1.
  expect([await b.propose(1), await b.read()]).toEqual([4, 4])
  await expect.poll(() => [b.ready, seen]).toEqual([true, [3, 4]])
  expect(a.members.map(({ votes }) => votes)).toEqual([true, false, false])

  await expect.poll(async () => a.promoteMember('b').then(() => true)).toBe(true)
  expect(a.members.filter(({ votes }) => votes).map(({ name }) => name)).toEqual(['a', 'b'])
})

// A "switch" moves the whole cluster to a new version of the state machine.
test('a switch waits for a non-voting member, unless it stays unreachable', async () => {
  const cluster = await LocalCluster.create()
  const old = await cluster.start(cluster.options('a', 'a'))
  await old.addMember('b', cluster.addressOf('b'), { votes: false })
  const b = await cluster.start({ ...cluster.options('b', 'ab'), join: true })
  await b.propose(1)
  await expect.poll(() => b.ready).toBe(true)

  // Member a restarts with version 1 of the machine, while b keeps version 0.
  await old.close()
  const machine = versioned({ ...counter, version: 1, previous: counter })
  const a = await cluster.start({ ...cluster.options('a', 'a'), machine, electionTimeout: 500 })
  const events = collect(a.events({ all: true }))

  await expect.poll(() => events).toContainEqual(expect.objectContaining({ type: 'switch-blocked', members: ['b'] }))
  expect([await b.propose(1), a.version]).toEqual([2, 0])

  await b.close()
  await expect.poll(() => events).toContainEqual({ type: 'version', version: 1 })
})

test('a new cluster says that it waits for an initial member', async () => {
  const cluster = await LocalCluster.create()
  const machine = collections({ seen: table<string, number>() }, () => undefined)
  const a = await cluster.start({ ...cluster.options('a', 'abc'), machine, timeout: 50 })

  await expect(a.propose(null)).rejects.toThrow('once all of its initial members (a, b, c) have connected')
})

test('a read without a quorum says why it has timed out', async () => {
  await simulateReplicas(calm, async (replicas) => {
    await replicas.replica('a').read()
    for (const name of ['b', 'c']) replicas.crash(name)

    await expect(replicas.replica('a').read()).rejects.toThrow('timed out: this member reaches no quorum')
  })
})

test('a rejected promotion names the member as its caller does', async () => {
  await simulateReplicas(calm, async (replicas) => {
    await replicas.sleep(2000)
    const a = replicas.replica('a')
    await a.addMember('d', 'localhost:7004', { votes: false })

    await expect(a.promoteMember('d')).rejects.toThrow(/^d is unreachable/)
  })
})
