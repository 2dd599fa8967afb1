import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { askHttp } from '../../fixtures/ask-http.ts'
import { listMembers } from '../../fixtures/membership/listed-members.ts'
import { simulateMembers } from '../../fixtures/simulated-cluster.ts'

// Goal: the cluster follows when a member is removed, or moves to another address. Method: simulated members, numbered
// from 1. `cluster.ask(n, method, request)` calls member n.

test("a removed member's metrics end with its removal", () =>
  simulateMembers(3, {}, async (cluster) => {
    const dead = cluster.member(3)
    const { id } = dead
    const port = Number(new URL(cluster.member(1).url).port)
    const metrics = async (): Promise<string> => (await askHttp(port, 'GET', '/metrics')).text
    await dead.stop()
    await cluster.until(async () => (await metrics()).includes(`active_peers{Remote="${id.toString(16)}"} 0`))

    await cluster.ask(1, 'Cluster/MemberRemove', { ID: String(id) })

    expect(await metrics()).not.toContain(id.toString(16))
  }))

test('a removed member is not a learner: until it exits, it reports that it has stopped', () =>
  simulateMembers(2, {}, async (cluster) => {
    const removed = cluster.member(2)
    expect(await cluster.ask(1, 'Cluster/MemberRemove', { ID: String(removed.id) })).toHaveProperty('members')

    const errorMessages = new Set<string>()
    while (removed.running) {
      const responses = await Promise.all([
        cluster.ask(2, 'KV/Put', { key: btoa('a'), value: btoa('1') }),
        cluster.ask(2, 'Cluster/MemberList'),
        cluster.ask(2, 'Maintenance/Status'),
      ])
      for (const { error, isLearner } of responses) {
        if (error !== undefined) errorMessages.add((error as { message: string }).message)
        expect(isLearner).toBe(undefined)
      }
      await sleep(5)
    }

    expect([...errorMessages]).toContain('etcdserver: server stopped')
    expect([...errorMessages].filter((message) => message.includes('learner'))).toEqual([])
  }))

test('pitfall E10: peer addresses come from the membership, not from the flags of the first start', () =>
  simulateMembers(3, {}, async (cluster) => {
    const moved = cluster.member(3)
    const ID = String(moved.id)
    const oldUrl = moved.peerUrl
    await moved.stop()
    // Give the member new ports.
    await moved.plan()
    expect(moved.peerUrl).not.toBe(oldUrl)

    const updated = await cluster.ask(1, 'Cluster/MemberUpdate', { ID, peerURLs: [moved.peerUrl] })
    expect(JSON.stringify(updated['members'])).toContain(moved.peerUrl)

    // The name, which MemberUpdate does not carry, is not forgotten (etcd#21694).
    expect(await listMembers(cluster)).toContainEqual(expect.objectContaining({ ID, name: 'm3' }))

    // With member 2 down, a write needs the moved member.
    await moved.start({ ...moved.flags, listenPeerUrls: moved.peerUrl })
    await cluster.member(2).stop()
    await cluster.until(async () => 'header' in (await cluster.ask(3, 'KV/Put', { key: btoa('a'), value: btoa('1') })))
  }))
