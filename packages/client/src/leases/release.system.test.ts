import { expect, test } from 'vitest'
import { noLeader } from '../../../server/test/fixtures/one-node.ts'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'
import { Rejected } from '../api/index.ts'

// Releasing a lock or a registration fails while the cluster has no leader, and must then leave it releasable.
//
// The server runs on a fake consensus layer (`node.replica`). While its `failure` is set, every operation fails.

test('a failed release can be retried', async () => {
  const node = await startedNode()
  const kv = connectForTest(node.url)

  const lock = await kv.lock('job', { ttl: 600 })
  const registration = await kv.register('service', '', { ttl: 600 })

  for (const held of [lock, registration]) {
    node.replica.failure = noLeader
    await expect(held.release()).rejects.toThrow(Rejected)

    node.replica.failure = undefined
    await held.release()
  }

  // The TTLs are far from over, so only the second releases can have deleted the two keys.
  expect(await kv.count({ prefix: '' })).toBe(0)
})
