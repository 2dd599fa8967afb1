import assert from 'node:assert/strict'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { Compacted, connect, Rejected } from '@synod/client'
import type { Client, ConnectOptions, Lock } from '@synod/client'
import { Cluster } from '@synod/client/internal/cluster'
import { writeCompaction } from 'synod/internal/wire'
import type { ProtoWriter } from 'synod/internal/wire'

// Tests the client against a Synod or etcd cluster that `npm run interop` has started. It prints each part that passes,
// and `@restart` when a member should be restarted.

const endpoints = (process.env['ENDPOINTS'] ?? '').split(',')
const answers = createInterface({ input: process.stdin })[Symbol.asyncIterator]()

async function restart(): Promise<void> {
  console.log('@restart')
  await answers.next()
}

async function keys(client: Client): Promise<void> {
  await client.put('a/1', 'one')
  await client.put('a/2', 'two')
  assert.equal((await client.get('a/1'))?.value, 'one')
  assert.deepEqual(
    (await client.list({ prefix: 'a/' })).entries.map(({ value }) => value),
    ['one', 'two'],
  )
  const take = async (name: string) =>
    client.transaction({
      if: [{ key: 'seat', exists: false }],
      do: [{ put: 'seat', value: name }],
      else: [{ get: 'seat' }],
    })
  const first = await take('Ada')
  const second = await take('Leslie')
  assert(first.succeeded && !second.succeeded)
  assert.equal(second.answers[0].entries[0]?.value, 'Ada')
  assert.equal((await client.delete({ prefix: '' })).deleted, 3)
}

async function watches(client: Client): Promise<void> {
  const { revision } = await client.put('w/0', '0')
  const heard: string[] = []
  const all = (async () => {
    for await (const { changes } of client.watch({ prefix: 'w/' }, { from: revision })) {
      heard.push(...changes.map(({ value }) => value))
      if (heard.length >= 101) return
    }
  })()
  for (let i = 1; i <= 50; i++) await client.put(`w/${i}`, String(i))
  await restart()
  // Retry a write whose outcome is unknown after the restart. This one is idempotent.
  for (let i = 51; i <= 100; i++) await putOnce(client, `w/${i}`, String(i))
  await all
  assert.deepEqual(
    heard,
    Array.from({ length: 101 }, (_, i) => String(i)),
  )
  const cluster = new Cluster({ endpoints: [endpointOf(endpoints[0] ?? '')], timeout: 10_000 })
  await cluster.change(
    '/etcdserverpb.KV/Compact',
    (out) => writeCompaction(out, { revision: revision + 50, physical: false }),
    () => undefined,
  )
  cluster.close()
  // Watches are not linearizable: the client's member may not have applied the compaction before this read.
  await client.get('w/0')
  await assert.rejects(async () => client.watch('w/0', { from: revision }).next(), Compacted)
}

async function putOnce(client: Client, key: string, value: string): Promise<void> {
  for (;;) {
    try {
      await client.transaction({ if: [{ key, exists: false }], do: [{ put: key, value }] })
      return
    } catch (error) {
      assert(error instanceof Error && ['Rejected', 'Unknown'].includes(error.name), String(error))
    }
  }
}

function endpointOf(url: string): { host: string; port: number; secure: boolean; url: string } {
  const { hostname, port } = new URL(url)
  return { host: hostname, port: Number(port), secure: false, url }
}

async function locks(client: Client): Promise<void> {
  const tokens: number[] = []
  let holders = 0
  const work = async (): Promise<void> => {
    const own = connect(endpoints)
    for (let round = 0; round < 3; round++) {
      const lock = await own.lock('L')
      assert.equal(++holders, 1, 'two hold the lock')
      tokens.push(lock.token)
      await own.get('anything')
      holders--
      await lock.release()
    }
    own.close()
  }
  await Promise.all(Array.from({ length: 4 }, work))
  assert.equal(tokens.length, 12)
  assert(tokens.every((token, i) => i === 0 || token > (tokens[i - 1] ?? 0)))
  const held: Lock = await client.campaign('E', 'Ada', { ttl: 30 })
  await restart()
  assert.equal((await client.leaders('E').next()).value, 'Ada')
  assert.equal(held.signal.aborted, false)
  assert.equal(await client.tryLock('E'), undefined)
  await held.release()
  const free = await client.tryLock('E')
  assert(free !== undefined && free.token > held.token)
  await free.release()
  const lease = await client.lease()
  await putOnce(client, 'nothing', '')
  await client.put('leased', 'x', { lease })
  await lease.release()
  assert.equal(await client.get('leased'), undefined)
}

async function discovery(): Promise<void> {
  const client = connect(endpoints, { namespace: 'shop/' })
  const registrations = [await client.register('api/1', 'one'), await client.register('api/2', 'two')]
  const pages: string[][] = []
  for await (const { entries } of client.pages({ prefix: '' }, { size: 1 })) pages.push(entries.map(({ key }) => key))
  assert.deepEqual(pages, [['api/1'], ['api/2']])
  const mirror = await client.mirror({ prefix: 'api/' })
  assert.equal(mirror.get('api/2')?.value, 'two')
  for (const registration of registrations) await registration.release()
  assert.equal(await client.count({ prefix: '' }), 0)
  while (mirror.list().length > 0) await sleep(10)
  client.close()
}

async function users(): Promise<void> {
  const whole = { endpoints: endpoints.map(endpointOf), timeout: 10_000 }
  const administrate = async (cluster: Cluster, call: string, ...texts: string[]): Promise<void> =>
    cluster.change(
      `/etcdserverpb.Auth/${call}`,
      (out: ProtoWriter) => {
        for (let i = texts.length; i > 0; i--) out.text(i, texts[i - 1] ?? '')
      },
      () => undefined,
    )
  const open = new Cluster(whole)
  await administrate(open, 'UserAdd', 'root', 'secret')
  await administrate(open, 'RoleAdd', 'root')
  await administrate(open, 'UserGrantRole', 'root', 'root')
  await administrate(open, 'AuthEnable')
  open.close()
  const user = { name: 'root', password: 'secret' }
  const get = async (options: ConnectOptions): Promise<void> => {
    const one = connect(endpoints, options)
    await one.get('a').finally(() => one.close())
  }
  await get({ user })
  await assert.rejects(async () => get({ user: { ...user, password: 'wrong' } }), Rejected)
  await assert.rejects(async () => get({}), Rejected)
  const closed = new Cluster({ ...whole, user })
  await administrate(closed, 'AuthDisable')
  closed.close()
}

const client = connect(endpoints)
for (const part of [keys, watches, locks, discovery, users]) {
  await part(client)
  console.log(`ok ${part.name}`)
}
client.close()
process.stdin.destroy()
