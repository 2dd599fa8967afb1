import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { OneNode } from '../../../server/test/fixtures/one-node.ts'
import { inSimulatedTime } from '../../../server/test/fixtures/simulated-time.ts'
import type { World } from '../../../server/src/api/testing.ts'
import { connect, Rejected, Unknown } from '../api/index.ts'
import type { Client } from '../api/index.ts'

// Goal: a client leaves a member that is frozen or has no leader, and never sends a write twice that may have been
// applied. Method: two independent members in simulated time, whose revisions show which of them got a write. A new
// store is at revision 1, so revision 2 means exactly one write. `Unknown` means that a write may have been applied,
// and `Rejected` that it certainly was not.

/** A client that has used its first member, which is now frozen. */
async function afterFreeze(world: World): Promise<{ kv: Client; second: OneNode }> {
  // The first member runs on a simulated host of its own, so that it can be frozen alone.
  const first = await world.process('first', async () => new OneNode().start('0.0.0.0'))
  const second = await new OneNode().start()
  const kv = connect([`first:${first.port}`, second.url])
  await kv.put('a', '0')

  world.inject('pause', 'first')
  return { kv, second }
}

test('a write to a frozen member is unknown and is not resent, and the next write goes to another member', () =>
  inSimulatedTime(async (world) => {
    const { kv, second } = await afterFreeze(world)

    await expect(kv.put('a', '1', { signal: AbortSignal.timeout(20) })).rejects.toBeInstanceOf(Unknown)
    await kv.put('b', '2')

    expect(second.etcd.member.store.revision).toBe(2)
  }))

test('a write is not sent to a member that froze while the client was idle', () =>
  inSimulatedTime(async (world) => {
    const { kv, second } = await afterFreeze(world)
    // After more than a second of silence, the client checks a member's health before it sends a write.
    await sleep(2000)

    await expect(kv.put('a', '1', { signal: AbortSignal.timeout(20) })).rejects.toBeInstanceOf(Rejected)
    await kv.put('b', '2')

    expect(second.etcd.member.store.revision).toBe(2)
  }))

test('a watch leaves a frozen member', () =>
  inSimulatedTime(async (world) => {
    const { kv, second } = await afterFreeze(world)
    const next = kv.watch('b', { from: 1 }).next()

    await connect([second.url]).put('b', '1')

    expect((await next).value).toMatchObject({ changes: [{ key: 'b' }] })
  }))

test('a write skips a member without a leader, and waits while no member has one', () =>
  inSimulatedTime(async () => {
    const first = await new OneNode().start()
    const second = await new OneNode().start()
    const kv = connect([first.url, second.url])

    // Only the second member has a leader.
    first.replica.leader = undefined
    await kv.put('a', '1')

    // Neither has one, until the first becomes leader 10 ms later.
    second.replica.leader = undefined
    const waiting = kv.put('a', '3')
    setTimeout(() => (first.replica.leader = first.replica.self), 10)
    await waiting

    // Each member has applied one of the writes.
    expect([first, second].map(({ etcd }) => etcd.member.store.revision)).toEqual([2, 2])
  }))

test('a write is rejected, not unknown, if no member gets a leader in time', () =>
  inSimulatedTime(async () => {
    const nodes = [await new OneNode().start(), await new OneNode().start()]
    for (const { replica } of nodes) replica.leader = undefined
    const urls = nodes.map(({ url }) => url)
    const kv = connect(urls, { timeout: 1500 })

    await expect(kv.put('a', '1')).rejects.toMatchObject({
      name: 'Rejected',
      message: expect.stringContaining('no leader'),
    })
  }))
