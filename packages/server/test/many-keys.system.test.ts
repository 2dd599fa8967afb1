import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { EtcdClient } from './fixtures/etcd-client.ts'
import { RealNode } from './fixtures/real-node.ts'
import type { Json } from './conformance/transcript.ts'

// Goal: a real member saves incremental snapshots, deletes many keys in steps, and recovers all of it. Both are
// optional features of the store. If the server failed to pass them on, everything would still work, only slowly.

/** The store deletes at most 2,000 keys in one step, so these take two steps. */
const keysMin = 2100
const batchSize = 128
/** In etcd's API, this range stands for all keys. */
const everything = { key: btoa('\0'), rangeEnd: btoa('\0') }

/** A transaction that writes one batch of keys, numbered from `first`. */
function putBatch(first: number): Json {
  const puts = Array.from({ length: batchSize }, (_, i) => ({
    requestPut: { key: btoa(`key${first + i}`), value: btoa('v'.repeat(50)) },
  }))
  return { success: puts }
}

function hasIncrementalSnapshot(node: RealNode): boolean {
  return readdirSync(node.config.directory).some((name) => name.startsWith('increment-'))
}

test('a real member saves incremental snapshots, and recovers everything after a restart', async () => {
  const node = new RealNode({ snapshotCount: 10 })
  await node.start()
  const client = new EtcdClient(node.port)
  try {
    let keys = 0
    while (keys < keysMin || !hasIncrementalSnapshot(node)) {
      expect(await client.call('KV/Txn', putBatch(keys))).not.toHaveProperty('error')
      keys += batchSize
    }
    expect(await client.call('KV/Range', { ...everything, countOnly: true })).toMatchObject({ count: String(keys) })

    // The delete finds every key after a restart, and is itself recovered after another one.
    await node.restart()
    expect(await client.call('KV/DeleteRange', everything)).toMatchObject({ deleted: String(keys) })

    await node.restart()
    // A count of 0 is left out of the response.
    expect(await client.call('KV/Range', { ...everything, countOnly: true })).toEqual({ header: expect.anything() })
  } finally {
    client.close()
    await node.stop()
  }
})
