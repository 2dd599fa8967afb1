import { expect, onTestFinished, test } from 'vitest'
import { bytes, DirectCalls } from '../../../test/fixtures/direct-calls.ts'
import { Ended, EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { silent } from '../../../test/fixtures/one-node.ts'
import { runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { etcdRoutes } from '../../etcd/routes.ts'
import { UserRateLimit } from './user-rate-limit.ts'
import { withMonitors } from './monitors.ts'

// Goal: a user over the limit is rejected without effect, and nobody else is. Method: `calls` calls the routes of one
// node directly, as the user who has last logged in. The test moves the clock.
//
// The limit is a token bucket for each user. A request takes one token, and a full bucket holds one second's worth.

const put = '/etcdserverpb.KV/Put'
const range = '/etcdserverpb.KV/Range'
const tooMany = 'etcdserver: too many requests'
const key = bytes('k')

/**
 * Starts a node with a limit of two requests per second, and logs in as the user "app". Both "app" and the user "other"
 * may write the key `k`. `accepted(n)` tries n puts, and returns how many were applied.
 */
async function limited(): Promise<{
  calls: DirectCalls
  clock: { now: number }
  warnings: object[]
  accepted: (attempts: number) => Promise<number>
}> {
  const { etcd } = await startedNode({ bcryptCost: 4 })
  const clock = { now: 0 }
  const warnings: object[] = []
  const log = { ...silent, warn: (_: string, fields: object = {}) => void warnings.push(fields) }
  const perSecond = 2
  const limit = new UserRateLimit(etcd, perSecond, log, () => clock.now)
  const calls = new DirectCalls(withMonitors(etcdRoutes(etcd), [limit]))

  await calls.call('/etcdserverpb.Auth/RoleAdd', { name: 'writer' })
  const readWrite = 2
  await calls.call('/etcdserverpb.Auth/RoleGrantPermission', { name: 'writer', perm: { type: readWrite, key } })
  await calls.call('/etcdserverpb.Auth/UserAdd', { name: 'other', password: 'secret' })
  await calls.enableAuth()
  await calls.logIn('root')
  for (const user of ['app', 'other']) await calls.call('/etcdserverpb.Auth/UserGrantRole', { user, role: 'writer' })
  await calls.logIn('app')

  /** Tries this many puts, and returns how many were applied. The others must be rejected by the limit. */
  const accepted = async (attempts: number): Promise<number> => {
    const before = etcd.member.store.revision
    const refusals: string[] = []
    for (let i = 0; i < attempts; i++) {
      const response = await calls.call(put, { key })
      if (typeof response === 'string') refusals.push(response)
    }
    const applied = etcd.member.store.revision - before
    expect(refusals).toEqual(Array.from({ length: attempts - applied }, () => tooMany))
    return applied
  }
  return { calls, clock, warnings, accepted }
}

test('each user has its own limit, which saves up at most a second, and root has none', async () => {
  const { calls, clock, warnings, accepted } = await limited()

  expect(await accepted(5)).toBe(2)
  expect(warnings).toEqual([{ client: '192.0.2.1:5000', user: 'app', method: 'KV/Put' }])

  clock.now += 500
  expect(await accepted(5)).toBe(1)

  clock.now += 60_000
  expect(await accepted(5)).toBe(2)

  await calls.logIn('other')
  expect(await accepted(5)).toBe(2)

  await calls.logIn('root')
  expect(await accepted(5)).toBe(5)
})

// The put and the range use up both tokens. The range's response then costs one more for each 64 KiB, which leaves a
// debt of at most ten seconds' worth, or 20 tokens. The next request waits until the debt is paid and it has a token:
//
//     response       debt   tokens to wait for   at 500 ms each
//     3 × 64 KiB     3      4                    2,000 ms
//     23 × 64 KiB    20     21                   10,500 ms
test.each([
  { times: 3, ms: 2000 },
  { times: 23, ms: 10_500 },
])('a response of $times times 64 KiB blocks its user for $ms ms', async ({ times, ms }) => {
  const { calls, clock, accepted } = await limited()
  await calls.call(put, { key, value: new Uint8Array(times * 64 * 1024) })
  await calls.call(range, { key })

  clock.now = ms - 1
  expect(await accepted(1)).toBe(0)
  clock.now += 2
  expect(await accepted(2)).toBe(1)
})

test('a user over the limit can still log in and revoke a lease', async () => {
  const { calls, accepted } = await limited()
  await calls.call('/etcdserverpb.Lease/LeaseGrant', { id: 7n, ttl: 600 })

  // The grant has taken one of the two tokens.
  expect(await accepted(2)).toBe(1)

  await calls.logIn('app')
  expect(await calls.call('/etcdserverpb.Lease/LeaseRevoke', { id: 7n })).toBeInstanceOf(Uint8Array)
  expect(await accepted(1)).toBe(0)
})

test('a real member rejects a limited write with the reason, limits streamed ranges, and serves watches', async () => {
  const node = await new RealNode({ bcryptCost: 4, userRateLimit: 1 }).start()
  const client = new EtcdClient(Number(new URL(node.url).port))
  onTestFinished(async () => {
    client.close()
    await node.stop()
  })
  const synod = async (line: string): ReturnType<typeof runCommandInProcess> =>
    runCommandInProcess([...line.split(' '), '--endpoints', node.url])

  await client.call('KV/Put', { key: btoa('k'), value: btoa('x'.repeat(1024 * 1024)) })
  const setUpUsers = [
    'user add root:pw',
    'user grant-role root root',
    'user add app:pw',
    'role add writer',
    'role grant-permission writer readwrite k',
    'user grant-role app writer',
    'auth enable',
  ]
  for (const line of setUpUsers) expect(await synod(line)).toMatchObject({ code: 0 })

  const login = (await client.call('Auth/Authenticate', { name: 'app', password: 'pw' })) as { token: string }
  const firstResponse = async (method: string, request: Parameters<EtcdClient['call']>[1]): Promise<unknown> => {
    const stream = client.stream(method, { token: login.token })
    stream.send(request)
    return stream.next(30_000).finally(() => stream.cancel())
  }

  // The first range is served. Its response of 1 MiB causes the maximum debt, which blocks the user for the rest of the
  // test. A stream that is refused yields `Ended`, with its status.
  expect(await firstResponse('KV/RangeStream', { key: btoa('k') })).not.toBeInstanceOf(Ended)
  const resourceExhausted = 8
  expect(await firstResponse('KV/RangeStream', { key: btoa('k') })).toEqual(new Ended(resourceExhausted, tooMany))
  const refused = await synod('put k v --user app:pw')
  expect(refused.stderr).toMatch(/too many requests .*--user-rate-limit\): retry in \d+ ms/)
  expect(refused.code).toBe(1)

  // The blocked user can still watch.
  expect(await firstResponse('Watch/Watch', { createRequest: { key: btoa('k') } })).toMatchObject({ created: true })
})
