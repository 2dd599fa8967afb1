import { expect, test } from 'vitest'
import { versioned } from '../../../src/api/index.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { counter, LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { withoutFaults, collect } from '../../fixtures/replicate/observed-counter.ts'

// An operator transfers leadership, and adds and promotes non-voting members.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`. Its default machine, `counter`, adds each command to a total, and rejects negative ones.

test('leadership moves to the named voter, and a transfer to one that is down fails', async () => {
  await simulateReplicas(withoutFaults, async (replicas) => {
    await replicas.replica('a').propose(1)
    const leader = replicas.members.find((name) => replicas.replica(name).leads) ?? ''
    const [next = '', last = ''] = replicas.members.filter((name) => name !== leader)
    await replicas.sleep(100)
    const tryTransfer = async (caller: string, to: string): Promise<unknown> =>
      replicas.replica(caller).transferLeadership(to).catch(String)

    expect(await tryTransfer(next, last)).toContain(
      `Rejected: only the leader can transfer leadership: call this on member ${leader}`,
    )
    expect(await tryTransfer(leader, 'z')).toContain('Rejected: member z does not exist')

    await replicas.replica(leader).transferLeadership(next)
    expect(replicas.replica(next).leads).toBe(true)

    // The first transfer times out. By then, the leader knows that the member is down, and refuses the second at once.
    replicas.crash(last)
    expect(await tryTransfer(next, last)).toContain('Unknown: the successor has not taken over in time')
    expect(await tryTransfer(next, last)).toContain(
      `Rejected: member ${last} cannot take over, because it is unreachable`,
    )
  })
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
  expect(await b.propose(1)).toBe(4)
  expect(await b.read()).toBe(4)
  await expect.poll(() => ({ ready: b.ready, seen })).toEqual({ ready: true, seen: [3, 4] })
  expect(a.members.map(({ votes }) => votes)).toEqual([true, false, false])

  // The promotion is rejected until the leader knows that b has caught up.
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
  expect(await b.propose(1)).toBe(2)
  expect(a.version).toBe(0)

  await b.close()
  await expect.poll(() => events).toContainEqual({ type: 'version', version: 1 })
})

test('a rejected promotion refers to the member by its plain name', async () => {
  await simulateReplicas(withoutFaults, async (replicas) => {
    await replicas.sleep(2000)
    const a = replicas.replica('a')
    await a.addMember('d', 'localhost:7004', { votes: false })

    await expect(a.promoteMember('d')).rejects.toThrow(/^d is unreachable/)
  })
})
