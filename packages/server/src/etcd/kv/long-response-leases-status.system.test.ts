import { expect, test, vi } from 'vitest'
import { putOf } from 'synod/internal/store'
import {
  keyCount,
  keyName,
  recordingCall,
  respondDuringWrites,
  startNodeWithManyKeys,
} from '../../../test/fixtures/kv/many-keys.ts'
import { decode, encode } from '../../proto/codec.ts'
import { leases, timeToLive } from '../lease/lease-service.ts'
import { status } from '../maintenance/status-service.ts'

// Lists of leases and of their keys, and the member's status, can take long to build, so they are built in steps.
// `respondDuringWrites` changes, deletes and compacts keys between the steps, and returns the response in base64.

test('the keys of a large lease are listed in order, as they were when the request ran', async () => {
  const { etcd, store, client } = await startNodeWithManyKeys()
  const names = Array.from({ length: keyCount }, (_, i) => keyName(i))
  await client.call('Lease/LeaseGrant', { ID: '7', TTL: '3600' })
  // The first query waits until the leader has taken over the leases.
  await client.call('Lease/LeaseTimeToLive', { ID: '7' })
  // Attach the keys in reverse, so that the response has to sort them.
  for (const name of names.toReversed()) store.apply(putOf(Buffer.from(name), Buffer.from(''), { lease: 7n }))

  // Let the request's linearizable read complete at once, so that the request runs before the first write.
  vi.spyOn(etcd.member.replica, 'read').mockImplementation((read) => read.readable())
  const request = encode('LeaseTimeToLiveRequest', { id: 7n, keys: true })
  const response = await respondDuringWrites(store, (call) => timeToLive(etcd, call, request))

  const { keys, id, grantedTTL } = decode('LeaseTimeToLiveResponse', Buffer.from(response, 'base64'))
  expect(id).toBe(7n)
  expect(grantedTTL).toBe(3600)
  expect(keys.map((key) => Buffer.from(key).toString())).toEqual(names)
})

test('many leases are listed in steps, in the order of their expiry', async () => {
  const { etcd, store } = await startNodeWithManyKeys()
  const ids = Array.from({ length: 9000 }, (_, i) => BigInt(i + 1))
  // A higher ID gets a shorter TTL.
  for (const id of ids) store.apply({ type: 'leaseGrant', id, ttlSeconds: 100_000 - 10 * Number(id) })

  const emptyRequest = new Uint8Array(0)
  const response = await respondDuringWrites(store, (call) => leases(etcd, call, emptyRequest))

  const listed = decode('LeaseLeasesResponse', Buffer.from(response, 'base64'))
  expect(listed.leases.map(({ id }) => id)).toEqual(ids.toReversed())
})

test('the first status after a large compaction measures the store in steps', async () => {
  const { etcd, store } = await startNodeWithManyKeys()
  store.apply(putOf(Buffer.from('hot'), Buffer.from('x')))
  const before = store.sizeInUseBytes
  // After the compaction, only the last of these writes counts, so the size in use is the same as before.
  for (let i = 0; i < 70_000; i++) store.apply(putOf(Buffer.from('hot'), Buffer.from('x')))
  store.apply({ type: 'compact', revision: store.revision, physical: false })

  const responses: string[] = []
  status(etcd, recordingCall(responses), new Uint8Array(0))
  expect(responses).toEqual([])

  // Meanwhile, the store frees the compacted revisions, a few pages per tick.
  while (responses.length === 0) {
    store.reclaim(5)
    await new Promise(setImmediate)
  }

  expect(decode('StatusResponse', Buffer.from(responses.join(), 'base64')).dbSizeInUse).toBe(before)
})
