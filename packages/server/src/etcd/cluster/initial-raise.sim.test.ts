import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test, vi } from 'vitest'
import { foundAtLevel2, levelAt } from '../../../test/fixtures/etcd/cluster-levels.ts'
import { simulateMembers, type SimulatedCluster } from '../../../test/fixtures/simulated-cluster.ts'
import { AutomaticRaise } from './automatic-raise.ts'

// Goal: a new cluster has level 3 before its first write, and an existing one keeps its level. Method: simulated
// members, numbered from 1.

const put = { key: btoa('key'), value: btoa('value') }

/** Starts three initial members, without waiting for a leader. */
async function startFounders(cluster: SimulatedCluster): Promise<void> {
  const founders = [await cluster.plan(), await cluster.plan(), await cluster.plan()]
  const initialCluster = founders.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  await Promise.all(founders.map(async (member) => member.start({ initialCluster })))
}

const user = { name: 'web', options: { no_password: true } }

test('a new cluster takes a user as its first request', () =>
  simulateMembers(0, {}, async (cluster) => {
    await startFounders(cluster)

    expect(await cluster.ask(2, 'Auth/UserAdd', user)).toHaveProperty('header')

    expect(await levelAt(cluster.member(2))).toBe(3)
  }))

test('a new cluster does not wait for a member that has published nothing', () =>
  simulateMembers(0, {}, async (cluster) => {
    // The initial members must meet once. The third stops before there is a leader to take its metadata.
    await startFounders(cluster)
    await sleep(60)
    await cluster.member(3).stop()

    expect(await cluster.ask(2, 'Auth/UserAdd', user)).toHaveProperty('header')

    expect(await levelAt(cluster.member(2))).toBe(3)
    const { members } = await cluster.ask(2, 'Cluster/MemberList', { linearizable: true })
    expect(members).toContainEqual(expect.not.objectContaining({ clientURLs: expect.anything() }))
  }))

test('the first write raises a new cluster whose leader does not, as one of 0.5.0', () => {
  const start = vi.spyOn(AutomaticRaise.prototype, 'start').mockReturnValue()
  onTestFinished(() => start.mockRestore())

  return simulateMembers(3, {}, async (cluster) => {
    const follower = ((await cluster.leader()) % 3) + 1
    expect(await levelAt(cluster.member(follower))).toBe(0)

    expect(await cluster.ask(follower, 'KV/Put', put)).toHaveProperty('header')

    expect(await levelAt(cluster.member(follower))).toBe(3)
  })
})

test('a new cluster reaches its level without any request', () =>
  simulateMembers(1, {}, async (cluster) => {
    await sleep(1000)

    expect(await levelAt(cluster.member(1))).toBe(3)
  }))

test('a write that waits in vain for the raise is rejected, and is never applied', () =>
  simulateMembers(0, {}, async (cluster) => {
    await startFounders(cluster)
    await Promise.all([cluster.member(2).stop(), cluster.member(3).stop()])

    expect(await cluster.ask(1, 'KV/Put', put)).toMatchObject({ error: { message: 'etcdserver: no leader' } })

    await Promise.all([cluster.member(2).start(), cluster.member(3).start()])
    expect(await cluster.ask(1, 'KV/Put', { ...put, key: btoa('other') })).toHaveProperty('header')
    expect(await cluster.ask(1, 'KV/Range', { key: put.key })).not.toHaveProperty('kvs')
  }))

test('an existing cluster keeps its level, even if a member with an empty store gets a write', () => {
  const earlierRelease = foundAtLevel2()

  return simulateMembers(3, {}, async (cluster) => {
    await cluster.member(3).stop()
    await cluster.until(async () => 'header' in (await cluster.ask(1, 'KV/Put', put)))
    await sleep(1000)
    earlierRelease.mockRestore()

    // The third member gets the write before it can catch up.
    await cluster.stop()
    await cluster.member(3).start()
    const written = cluster.ask(3, 'KV/Put', put)
    await Promise.all([cluster.member(1).start(), cluster.member(2).start()])

    expect(await written).toHaveProperty('header')
    expect(await levelAt(cluster.member(3))).toBe(2)
  })
})
