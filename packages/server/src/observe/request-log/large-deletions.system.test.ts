import { expect, onTestFinished, test, vi } from 'vitest'
import { bytes } from '../../../test/fixtures/direct-calls.ts'
import { client, startWithWarnings } from '../../../test/fixtures/observe/warning-node.ts'

// The log names the client that deletes 100 keys or more in one request, at most once a second. `calls` calls the
// routes of one node directly, from the address `client`, and `lines` collects the node's warnings.

/** As the threshold for slow requests, 0 turns their warnings off. Only the warnings about deletions remain. */
const noSlowRequestWarnings = 0

const keysIn = (prefix: string, count: number) => Array.from({ length: count }, (_, i) => bytes(`${prefix}/${i}`))
/** All keys that begin with `prefix/`. The range ends at '0', which is the character after '/'. */
const rangeOf = (prefix: string) => ({ key: bytes(`${prefix}/`), rangeEnd: bytes(`${prefix}0`) })

/** Logs in as root, and stores this many keys under each prefix. The clock of the rate limit is paused. */
async function startWithKeys(counts: Record<string, number>): ReturnType<typeof startWithWarnings> {
  const { calls, lines } = await startWithWarnings(noSlowRequestWarnings)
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
  const belowThreshold = { id: 1n, count: 99 }
  const atThreshold = { id: 0xabn, count: 100 }
  for (const { id, count } of [belowThreshold, atThreshold]) {
    await calls.call('/etcdserverpb.Lease/LeaseGrant', { id, ttl: 60 })
    const success = keysIn('a', count).map((key) => ({ requestPut: { key, lease: id } }))
    await calls.call('/etcdserverpb.KV/Txn', { success })
    // The second revocation fails, because the lease is gone by then.
    const revoke = () => calls.call('/etcdserverpb.Lease/LeaseRevoke', { id })
    const first = revoke()
    await Promise.allSettled([first, revoke()])
    vi.advanceTimersByTime(1000)
  }

  // Storing the keys and revoking the lease make revisions 2 and 3 for the first lease, and 4 and 5 for the second.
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

  // A second later, when the rate limit allows another warning, delete 100 keys one by one.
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
