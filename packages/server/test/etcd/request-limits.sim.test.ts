import { expect, test } from 'vitest'
import type { Json } from '../conformance/transcript.ts'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'

// Goal: members with different request limits can all apply whatever one of them accepts.

const mebibyte = 1024 * 1024
/** How long a member may take to stop. */
const graceMs = 5000

test('members with the default limits apply and keep what a member with the highest ones accepts', () =>
  simulateMembers(3, {}, async (cluster) => {
    // Restart member 1 with the highest limits.
    await cluster.member(1).stop(graceMs)
    await cluster.member(1).start({ ...cluster.member(1).flags, maxRequestBytes: 32 * mebibyte, maxTxnOps: 5000 })

    const long = { success: Array.from({ length: 5000 }, (_, i): Json => ({ requestPut: { key: btoa(`k${i}`) } })) }
    // The value leaves 100 bytes of the limit for the rest of the request.
    const large = { key: btoa('large'), value: Buffer.alloc(32 * mebibyte - 100, 7).toString('base64') }

    // Member 2 refuses the long transaction, but member 1 accepts both requests.
    expect(await cluster.ask(2, 'KV/Txn', long)).toMatchObject({
      error: { message: expect.stringContaining('too many') },
    })

    expect(await cluster.ask(1, 'KV/Txn', long)).toHaveProperty('header')
    expect(await cluster.ask(1, 'KV/Put', large)).toHaveProperty('header')

    // Member 3 has to read both from its disk again. Then all members must have the same data.
    await cluster.member(3).stop(graceMs)
    await cluster.member(3).start()

    await cluster.until(async () => {
      const hashes = await Promise.all([1, 2, 3].map(async (i) => (await cluster.ask(i, 'Maintenance/HashKV'))['hash']))
      return hashes.every((hash) => hash !== undefined && hash === hashes[0])
    })
  }))
