import { expect, test } from 'vitest'
import { collections, table } from '../../../src/api/index.ts'
import { replicaOf } from '../../../src/replicate/replicated.ts'
import { simulateReplicas } from '../../../src/testing/replicas/simulate-replicas.ts'
import { LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { withoutFaults } from '../../fixtures/replicate/observed-counter.ts'

// A call that times out says why. `cluster.options('a', 'abc')` gives the options of a, in a cluster of a, b and c.

test('a new cluster says that it waits for an initial member', async () => {
  const cluster = await LocalCluster.create()
  const machine = collections({ seen: table<string, number>() }, () => undefined)
  const a = await cluster.start({ ...cluster.options('a', 'abc'), machine, timeout: 50 })

  await expect(a.propose(null)).rejects.toThrow('once all of its initial members (a, b, c) have connected')
})

/** A call may time out before the first connection has failed, so the tests repeat it until it names the cause. */
const patiently = { timeout: 50_000 }

async function errorOf(call: Promise<unknown>): Promise<string> {
  return call.then(() => 'no error', String)
}

test('a new member of another cluster says so, and how to join', async () => {
  const cluster = await LocalCluster.create()
  await cluster.start(cluster.options('a', 'a'))

  const b = await cluster.start({ ...cluster.options('b', 'ab'), timeout: 50 })

  const cause = /^Rejected: .*Member a refuses this member: cluster ID mismatch.*`join: 'auto'`/
  await expect.poll(() => errorOf(b.propose(1)), patiently).toMatch(cause)
  await expect.poll(() => errorOf(b.read()), patiently).toMatch(cause)
})

test('a member with data names its peer’s latest failure, and is never advised to empty its directory', async () => {
  const cluster = await LocalCluster.create()
  const a = await cluster.start({ ...cluster.options('a', 'ab'), timeout: 200 })
  const b = await cluster.start(cluster.options('b', 'ab'))
  await expect.poll(() => errorOf(a.propose(1)), patiently).toBe('no error')

  await b.close()
  await expect.poll(() => replicaOf(a).events.problem, patiently).toContain('member b: connect ECONNREFUSED')
  await cluster.start(cluster.options('b', 'b', 'other'))
  await expect.poll(() => replicaOf(a).events.problem, patiently).toContain('cluster ID mismatch')

  const cause = /Member b refuses this member: cluster ID mismatch[^.]*\. Check the addresses[^.]* \(docs\S+\)$/
  await expect.poll(() => errorOf(a.propose(1)), patiently).toMatch(cause)
})

test('a member that has lost its directory names `join` as a remedy', async () => {
  const cluster = await LocalCluster.create()
  const a = await cluster.start(cluster.options('a', 'ab'))
  const b = await cluster.start(cluster.options('b', 'ab'))
  await a.propose(1)
  await b.close()

  const emptied = await cluster.start(cluster.options('b', 'ab', 'empty'))

  expect(await emptied.closed).toMatchObject({ code: 'lost-disk', message: expect.stringContaining("join: 'auto'") })
})

test('a peer that has connected is no longer named as a cause', async () => {
  const cluster = await LocalCluster.create()
  const a = await cluster.start({ ...cluster.options('a', 'abc'), timeout: 50 })
  await expect.poll(() => errorOf(a.propose(1)), patiently).toMatch(/member b.*member c/)

  await cluster.start(cluster.options('b', 'abc'))

  await expect.poll(() => errorOf(a.propose(1)), patiently).toMatch(/each other\. No connection to member c/)
})

test('a read without a quorum says why it has timed out', async () => {
  await simulateReplicas(withoutFaults, async (replicas) => {
    await replicas.replica('a').read()
    for (const name of ['b', 'c']) replicas.crash(name)

    await expect(replicas.replica('a').read()).rejects.toThrow('timed out: this member reaches no quorum')
  })
})
