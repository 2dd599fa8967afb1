import { expect, onTestFinished, test, vi } from 'vitest'
import { bytes, DirectCalls } from '../../../test/fixtures/direct-calls.ts'
import { silent } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { etcdRoutes } from '../../etcd/routes.ts'
import { warnOfLargeDeletions, requestWarnings } from './request-warnings.ts'
import { withMonitors } from './monitors.ts'

// Goal: the log names the client of a slow request, a large deletion or a failed login, and contains no secret.
// Method: `calls` calls the routes of one node directly. Its users are root and app, and `logIn` makes later calls as
// one of them.

/** The address that `DirectCalls` gives as the origin of every call. */
const client = '192.0.2.1:5000'

// Values for --slow-request-threshold, in milliseconds.
const everythingIsSlow = 1e-9
const nothingIsSlow = 3_600_000
const turnedOff = 0

async function startWithWarnings(slowRequestThreshold: number): Promise<{ calls: DirectCalls; lines: object[] }> {
  const { etcd } = await startedNode({ bcryptCost: 4, slowRequestThreshold })
  const lines: object[] = []
  const log = { ...silent, warn: (message: string, fields?: object) => void lines.push({ message, ...fields }) }
  warnOfLargeDeletions(etcd, log)
  const calls = new DirectCalls(withMonitors(etcdRoutes(etcd), [requestWarnings(etcd, log)]))
  await calls.enableAuth()
  return { calls, lines }
}

test('a slow request is logged with its client, user, method, keys and response size', async () => {
  const { calls, lines } = await startWithWarnings(everythingIsSlow)
  await calls.logIn('root')

  const put = await calls.call('/etcdserverpb.KV/Put', { key: bytes('app/a'), value: bytes('secret') })
  // A read of a single key is never timed, and so is not logged.
  await calls.call('/etcdserverpb.KV/Range', { key: bytes('app/a') })
  const range = await calls.call('/etcdserverpb.KV/Range', { key: bytes('app/'), rangeEnd: bytes('app0') })
  const deletion = calls.call('/etcdserverpb.KV/DeleteRange', { key: Uint8Array.of(255), rangeEnd: bytes('\0') })
  calls.cancel()
  await deletion

  const common = { message: 'slow request', ms: expect.any(Number), client, user: 'root' }
  expect(lines).toEqual([
    { ...common, method: 'KV/Put', key: 'app/a', responseBytes: put.length },
    { ...common, method: 'KV/Range', key: 'app/', rangeEnd: 'app0', responseBytes: range.length },
    {
      ...common,
      method: 'KV/DeleteRange',
      keyBase64: '/w==',
      rangeEnd: '\0',
      why: 'the call was canceled, or its connection was closed',
    },
  ])
})

test('a slow request that is malformed is still refused as such', async () => {
  const { calls, lines } = await startWithWarnings(everythingIsSlow)
  await calls.logIn('root')

  // The field announces nine bytes, but has none.
  expect(await calls.raw('/etcdserverpb.KV/Txn', Uint8Array.of(0x12, 9))).toContain('error unmarshalling')
  expect(lines).toMatchObject([{ method: 'KV/Txn', malformed: true }])
})

test.each([
  ['app', { user: 'app', why: 'wrong password' }],
  ['a misplaced password', { why: 'unknown user' }],
])('a failed login as %s is logged without the password', async (name, fields) => {
  const { calls, lines } = await startWithWarnings(nothingIsSlow)
  await calls.logIn('root')
  await calls.call('/etcdserverpb.KV/Put', { key: bytes('fast') })
  await calls.logIn(name, 'guess')

  expect(lines).toEqual([{ message: 'failed login', client, ...fields }])
})

const keysIn = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => bytes(`${prefix}/${i}`))
const rangeOf = (prefix: string) => ({ key: bytes(`${prefix}/`), rangeEnd: bytes(`${prefix}0`) })

/** Logs in as root, and stores this many keys under each prefix. The clock of the rate limit is paused. */
async function startWithKeys(counts: Record<string, number>): ReturnType<typeof startWithWarnings> {
  const { calls, lines } = await startWithWarnings(turnedOff)
  await calls.logIn('root')
  for (const [prefix, count] of Object.entries(counts)) {
    const success = keysIn(prefix, count).map((key) => ({ requestPut: { key, value: bytes('secret') } }))
    await calls.call('/etcdserverpb.KV/Txn', { success })
  }
  vi.useFakeTimers({ toFake: ['performance'] })
  onTestFinished(() => void vi.useRealTimers())
  return { calls, lines }
}

test('a deletion of many keys is logged with its client, user, range, count and revision', async () => {
  const { calls, lines } = await startWithKeys({ few: 99, a: 100, b: 100, c: 101 })

  // The first is below the threshold of 100 keys, and the third is suppressed by the rate limit.
  for (const prefix of ['few', 'a', 'b']) await calls.call('/etcdserverpb.KV/DeleteRange', rangeOf(prefix))
  vi.advanceTimersByTime(1000)
  await calls.call('/etcdserverpb.KV/DeleteRange', { ...rangeOf('c'), prevKv: true })

  // The four transactions that stored the keys have revisions 2 to 5, so the deletions have 6 to 9.
  const common = { message: 'deleted many keys', client, user: 'root', method: 'KV/DeleteRange' }
  expect(lines).toEqual([
    { ...common, key: 'a/', rangeEnd: 'a0', deleted: 100, revision: 7 },
    { ...common, key: 'c/', rangeEnd: 'c0', deleted: 101, revision: 9, suppressed: 1 },
  ])
})

test('the revocation of a lease with many keys is logged as a deletion, unless it fails', async () => {
  const { calls, lines } = await startWithKeys({})
  for (const [id, count] of [
    [1n, 99],
    [0xabn, 100],
  ] as const) {
    await calls.call('/etcdserverpb.Lease/LeaseGrant', { id, ttl: 60 })
    const success = keysIn('a', count).map((key) => ({ requestPut: { key, lease: id } }))
    await calls.call('/etcdserverpb.KV/Txn', { success })
    // The second revocation fails, because the lease is gone by then.
    const revoke = () => calls.call('/etcdserverpb.Lease/LeaseRevoke', { id })
    const first = revoke()
    await Promise.allSettled([first, revoke()])
    vi.advanceTimersByTime(1000)
  }

  const common = { message: 'deleted many keys', client, user: 'root', method: 'Lease/LeaseRevoke' }
  expect(lines).toEqual([{ ...common, lease: '00000000000000ab', deleted: 100, revision: 5 }])
})

test("a transaction's deletions are added up, and only those of the branch that ran are logged", async () => {
  const { calls, lines } = await startWithKeys({ a: 60, b: 60, c: 100 })
  const a = rangeOf('a')
  const b = rangeOf('b')
  const c = rangeOf('c')

  // The key a/0 exists, so the comparison fails.
  await calls.call('/etcdserverpb.KV/Txn', {
    compare: [{ key: bytes('a/0'), version: 0 }],
    success: [{ requestDeleteRange: c }],
    failure: [
      { requestDeleteRange: a },
      { requestPut: { key: bytes('other'), value: bytes('secret') } },
      { requestTxn: { success: [{ requestDeleteRange: b }] } },
    ],
  })

  vi.advanceTimersByTime(1000)
  await calls.call('/etcdserverpb.KV/Txn', {
    success: keysIn('c', 100).map((key) => ({ requestDeleteRange: { key } })),
  })

  const operations = ['a', 'b'].map((prefix) => ({ type: 'delete', key: `${prefix}/`, rangeEnd: `${prefix}0` }))
  expect(lines).toEqual([
    { message: 'deleted many keys', client, user: 'root', method: 'KV/Txn', operations, deleted: 120, revision: 5 },
    expect.objectContaining({ deleted: 100, revision: 6 }),
  ])
})
