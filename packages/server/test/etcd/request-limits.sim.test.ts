import { simpleMembership } from 'synod/internal/core'
import { writeContact } from 'synod/internal/member'
import { putOf } from 'synod/internal/store'
import { expect, test } from 'vitest'
import { features } from '../../src/etcd/cluster/features.ts'
import { LocalMember } from '../../src/etcd/local-member.ts'
import type { Json } from '../conformance/transcript.ts'
import { ImmediateReplica } from '../fixtures/one-node.ts'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'

// Goal: members with different request limits, or of different releases, can all apply whatever one of them accepts.

const mebibyte = 1024 * 1024
/** How long a member may take to stop. */
const graceMs = 5000

// Older releases cannot receive a frame of more than 16 MiB from a peer. Writes of up to 14 MiB are safe for them.
test('a write of more than 14 MiB is rejected until every member can receive it', async () => {
  // The member 01 of cluster 09, with a fake replica that applies each write at once. Its only peer is 02.
  const replica = new ImmediateReplica('01')
  const identity = { cluster: '09', self: '01' }
  const member = new LocalMember({ identity, replica, machine: replica.machine, applied: () => replica.index }, 'raft')

  // Puts a value of this size while the other member has published these features in its metadata (its "contact").
  // Resolves to the result or the failure. The third callback, `readable`, is only for reads.
  const put = async (bytes: number, published: readonly string[]): Promise<unknown> => {
    replica.membership = simpleMembership(['01', '02'], { '02': writeContact({ features: published }) })
    return new Promise((done) =>
      member.submit(putOf(Uint8Array.of(1), new Uint8Array(bytes)), {
        applied: done,
        failed: done,
        readable: () => {},
      }),
    )
  }

  // A member that publishes only the feature `users` runs a release without large frames. Together with its key, a
  // value of 14 MiB is just over the limit. The rejected write leaves the new store at revision 1.
  expect(await put(14 * mebibyte, ['users'])).toMatchObject({
    message: expect.stringContaining('upgrade or start 02'),
    detail: { code: 'too-large' },
  })
  expect(await put(13 * mebibyte, ['users'])).toMatchObject({ type: 'put', revision: 2 })
  expect(await put(14 * mebibyte, [features.largeFrames])).toMatchObject({ type: 'put', revision: 3 })
})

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
