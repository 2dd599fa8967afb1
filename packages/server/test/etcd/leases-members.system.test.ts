import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { freePorts } from '../fixtures/ports.ts'
import { synod, temporaryFolder, type Running } from '../fixtures/processes.ts'
import { RealCluster } from '../fixtures/real-cluster.ts'

// Goal: expiring leases delete exactly their keys, also after restarts (etcd#6102) and by the thousands (etcd#9360,
// #12105, #8097). Method: a third-party client, and durable members.

const base64 = (text: string): string => Buffer.from(text).toString('base64')
const prefix = (text: string): { key: string; rangeEnd: string } => ({
  key: base64(`${text}/`),
  rangeEnd: base64(`${text}0`),
})

/** Members in processes of their own. */
async function startAll(folder: string, port: number, size: number): Promise<Running[]> {
  const numbers = Array.from({ length: size }, (_, i) => i)
  const cluster = numbers.map((i) => `m${i}=http://127.0.0.1:${port + 2 * i + 1}`).join(',')
  const members = numbers.map((i) =>
    synod([
      'start',
      `--name=m${i}`,
      `--data-dir=${folder}/m${i}`,
      `--listen-client-urls=http://127.0.0.1:${port + 2 * i}`,
      `--initial-cluster=${cluster}`,
    ]),
  )
  onTestFinished(async () => void (await Promise.all(members.map(async (member) => member.kill()))))
  await Promise.all(members.map(async (member) => member.said(/serves clients/)))
  return members
}

test.each([
  { size: 1, signal: 'SIGTERM' },
  { size: 1, signal: 'SIGKILL' },
  { size: 3, signal: 'SIGKILL' },
] as const)(
  'an expiring lease deletes the keys attached to it at that time, after $signal to $size',
  async ({ size, signal }) => {
    using folder = temporaryFolder()
    const port = await freePorts(2 * size)
    let client = new EtcdClient(port)
    onTestFinished(() => client.close())
    const connect = async (): Promise<void> => {
      client.close()
      client = new EtcdClient(port)
      await expect.poll(async () => client.call('KV/Range', prefix('k'))).toHaveProperty('header')
    }
    const done = async (op: string, request: object): Promise<number> => {
      const answer = await client.call(op, { ...request })
      expect(answer).toHaveProperty('header')
      return Number(Object(answer).header.revision)
    }
    const attach = async (key: string, lease: number): Promise<number> =>
      done('KV/Put', { key: base64(`k/${key}`), lease })
    const keys = async (): Promise<string[]> => {
      const { kvs = [] } = Object(await client.call('KV/Range', { ...prefix('k') }))
      return kvs.map(({ key }: { key: string }) => Buffer.from(key, 'base64').toString().slice(2))
    }

    const before = await startAll(folder.path, port, size)
    await connect()
    for (const ID of [1, 2, 3, 4, 5]) await done('Lease/LeaseGrant', { ID, TTL: 600 })
    await attach('attached', 1)
    await attach('attached too', 1)
    await attach('revoked', 2)
    await done('Lease/LeaseRevoke', { ID: 2 })
    await attach('detached', 3)
    await attach('detached', 0)
    await attach('moved', 4)
    const revision = await attach('moved', 5)
    for (const member of before) member.signal(signal)
    await Promise.all(before.map(async (member) => member.ended()))

    const after = await startAll(folder.path, port, size)
    await connect()
    expect(await keys()).toEqual(['attached', 'attached too', 'detached', 'moved'])
    expect(await client.call('Lease/LeaseRevoke', { ID: 2 })).toMatchObject({ error: { code: 5 } })
    expect([await done('Lease/LeaseRevoke', { ID: 1 }), await keys()]).toEqual([revision + 1, ['detached', 'moved']])
    for (const ID of [3, 4])
      expect([await done('Lease/LeaseRevoke', { ID }), await keys()]).toEqual([revision + 1, ['detached', 'moved']])
    expect([await done('Lease/LeaseRevoke', { ID: 5 }), await keys()]).toEqual([revision + 2, ['detached']])
    await Promise.all(after.map(async (member) => member.kill()))
  },
)

// `npm run bench -- etcd --rows "leases expire"` measures how long the puts take meanwhile.
test('20,000 leases expire, even if the leader changes midway, while puts and renewals continue', async () => {
  const cluster = await new RealCluster({ heartbeatInterval: 100, electionTimeout: 2000 }).start(3)
  onTestFinished(async () => cluster.stop())
  const leader = await cluster.leader()
  const next = (leader % 3) + 1
  const count = async (name: string): Promise<number> =>
    Number((await cluster.ask(next, 'KV/Range', { ...prefix(name), countOnly: true }))['count'] ?? 0)
  const grant = async (name: string, first: number, leases: number, TTL: number): Promise<void> => {
    for (let from = first; from < first + leases; from += 100) {
      const ids = Array.from({ length: 100 }, (_, i) => from + i)
      await Promise.all(ids.map(async (ID) => cluster.ask(leader, 'Lease/LeaseGrant', { ID, TTL })))
      const success = ids.map((lease) => ({ requestPut: { key: base64(`${name}/${lease}`), lease } }))
      expect(await cluster.ask(leader, 'KV/Txn', { success })).toHaveProperty('header')
    }
  }
  await grant('kept', 1, 1000, 10)
  const state = { isOver: false }
  // The client writes a stream's messages one at a time. On one stream, a round could take longer than the TTL.
  const renewing = Array.from({ length: 20 }, async (_, part) => {
    const stream = cluster.member(next).client.stream('Lease/LeaseKeepAlive')
    const ids = Array.from({ length: 50 }, (_id, i) => 50 * part + i + 1)
    for (; !state.isOver; await sleep(1000)) {
      for (const ID of ids) stream.send({ ID })
      for (const ID of ids) expect(await stream.next()).toMatchObject({ ID: String(ID), TTL: '10' })
    }
    stream.cancel()
  })
  const ending = (async () => {
    await grant('ending', 1001, 20_000, 5)
    let isMoved = false
    for (let left = await count('ending'); left > 0; left = await count('ending')) {
      if (!isMoved && left < 10_000) {
        const targetID = String(cluster.member(next).id)
        expect(await cluster.ask(leader, 'Maintenance/MoveLeader', { targetID })).not.toHaveProperty('error')
        isMoved = true
      }
      expect(await cluster.ask(next, 'KV/Put', { key: base64('other') })).toHaveProperty('header')
      const { TTL = 0 } = await cluster.ask(next, 'Lease/LeaseTimeToLive', { ID: 21_000 })
      expect(Number(TTL)).toBeGreaterThanOrEqual(-1)
      await sleep(10)
    }
    expect(isMoved).toBe(true)
  })().finally(() => (state.isOver = true))
  await Promise.all([...renewing, ending])
  expect(await count('kept')).toBe(1000)
})
