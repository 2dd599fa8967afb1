import { expect, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { noSpaceError, quotaBytes, startSmallQuotaNode } from '../../../test/fixtures/etcd/small-quota-node.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'

// The `SpaceKeeper` rejects a write that would exceed the store's quota, and raises the NOSPACE alarm. The node in
// these tests has a quota of 100,000 bytes, and its keeper does its periodic work only in `tickKeeper`.
// `putBytes(n)` writes a value of n bytes, and returns 'ok' or the error. `client.call` uses etcd's JSON API.

test('a write that exceeds the quota is rejected, and so is every later one', async () => {
  const { client, store, ownId, putBytes, putUntilRejected, activeAlarms } = await startSmallQuotaNode()
  await putUntilRejected()

  expect(await activeAlarms()).toEqual([`NOSPACE of ${ownId}`])
  expect(store.sizeBytes).toBeLessThanOrEqual(quotaBytes)

  expect(await putBytes(1)).toEqual(noSpaceError)
  const txn = { success: [{ requestPut: { key: btoa('a') } }] }
  expect(await client.call('KV/Txn', txn)).toEqual(noSpaceError)
  expect(await client.call('Lease/LeaseGrant', { TTL: '9' })).toEqual(noSpaceError)

  // A deletion takes no space, so it is still accepted.
  expect(await client.call('KV/DeleteRange', { key: btoa('none') })).not.toHaveProperty('error')

  expect(await client.call('Maintenance/Status', {})).toMatchObject({
    errors: [`memberID:${ownId} alarm:NOSPACE `],
    dbSizeQuota: String(quotaBytes),
  })
})

test('the status of an empty store has both sizes', async () => {
  const { client } = await startSmallQuotaNode()
  // They are reported as 1, because JSON would omit a 0.
  expect(await client.call('Maintenance/Status', {})).toMatchObject({ dbSize: '1', dbSizeInUse: '1' })
})

test('a write that is larger than the whole quota is rejected without blocking others', async () => {
  const { putBytes, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  expect(await putBytes(quotaBytes + 1)).toEqual(noSpaceError)

  await tickKeeper()
  expect(await activeAlarms()).toEqual([])
  expect(await putBytes(1)).toBe('ok')
})

test('pitfall: a write that another member accepted before it knew of the alarm is rejected when applied', async () => {
  const { node, client } = await startSmallQuotaNode()
  await client.call('Maintenance/Alarm', { action: 'ACTIVATE', memberID: '5', alarm: 'NOSPACE' })

  // Submitting the write directly skips the keeper's check, as if it came from that other member.
  const write = putOf(Uint8Array.of(1), Uint8Array.of(2))
  const result = await new Promise((resolve) => {
    node.etcd.member.submit(write, { applied: resolve, readable: () => {}, failed: resolve })
  })

  expect(result).toMatchObject({ type: 'error', code: grpcCodes.resourceExhausted })
})

test('the value that a put with ignore_value copies counts toward the quota in advance', async () => {
  const { client, putBytes } = await startSmallQuotaNode()
  expect(await putBytes(60_000)).toBe('ok')

  // Such a put stores the key's value again, and the two values together exceed the quota.
  expect(await client.call('KV/Put', { key: btoa('k'), ignoreValue: true })).toEqual(noSpaceError)
})

test('concurrent puts with ignore_value copy a bounded number of bytes', async () => {
  const { keeper, putBytes, tickKeeper } = await startSmallQuotaNode()
  expect(await putBytes(40_000)).toBe('ok')

  // `refuse` is the check before a proposal. It returns an error, or undefined if the write is accepted. None of these
  // puts is applied, so each one seems to fit the quota. Only the keeper's limit on copied bytes can stop them.
  const copy = putOf(Buffer.from('k'), new Uint8Array(0), { ignoreValue: true })
  const refusals = Array.from({ length: 5000 }, () => keeper.refuse(copy))

  const copiedBytesPerTick = 64 * 1024 * 1024
  const accepted = refusals.filter((refused) => refused === undefined)
  expect(accepted).toHaveLength(Math.ceil(copiedBytesPerTick / 40_000))
  expect(refusals.at(-1)?.message).toBe('etcdserver: too many requests')

  // A tick renews the allowance.
  await tickKeeper()
  expect(keeper.refuse(copy)).toBe(undefined)
})
