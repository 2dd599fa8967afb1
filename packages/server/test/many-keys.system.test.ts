import { readdirSync } from 'node:fs'
import { expect, test } from 'vitest'
import { EtcdClient } from './fixtures/etcd-client.ts'
import { RealNode } from './fixtures/real-node.ts'
import type { Json } from './conformance/transcript.ts'

// Goal: a real member saves incremental snapshots, deletes many keys in steps, and recovers all of it. Both are
// optional features of the store. If the server failed to pass them on, everything would still work, only slowly.

const base64 = (text: string): string => Buffer.from(text).toString('base64')

test('a real member saves incremental snapshots, and recovers everything after a restart', async () => {
  const node = new RealNode({ snapshotCount: 10 })
  await node.start()
  const client = new EtcdClient(node.port)
  try {
    const putBatch = (from: number): Json => ({
      success: Array.from({ length: 128 }, (_, i) => ({
        requestPut: { key: base64(`key${from + i}`), value: base64('v'.repeat(50)) },
      })),
    })
    const incrementFiles = (): string[] =>
      readdirSync(node.config.directory).filter((name) => name.startsWith('increment-'))

    // Write until there is an incremental snapshot, and more keys than the 2,000 that one step deletes.
    let keys = 0
    while (keys < 2100 || incrementFiles().length === 0) {
      expect(await client.call('KV/Txn', putBatch(keys))).not.toHaveProperty('error')
      keys += 128
    }
    // In etcd's API, this range stands for all keys.
    const everything = { key: base64('\0'), rangeEnd: base64('\0') }
    expect(await client.call('KV/Range', { ...everything, countOnly: true })).toMatchObject({ count: String(keys) })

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
