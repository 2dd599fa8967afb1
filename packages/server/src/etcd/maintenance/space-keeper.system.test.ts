import { afterEach, beforeEach, expect, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { OneNode } from '../../../test/fixtures/one-node.ts'
import type { Json } from '../../../test/conformance/transcript.ts'
import { StoreDatabase } from '../../snapshots/store-database.ts'

// The `SpaceKeeper` (`node.etcd.space`) enforces two limits: a quota on the store's size, and a limit on its use of the
// heap. At either limit, it raises the alarm NOSPACE, and all members reject writes. A compaction makes old revisions
// obsolete, and the keeper's periodic tick then _reclaims_ their memory and clears the alarm.
//
// Goal: a full store raises an alarm, and clears it when there is space again. Method: one node with a small quota,
// whose keeper is ticked by the test. `store.apply` bypasses the keeper, as a write through another member would.

const quotaBackendBytes = 100_000
const noSpace = { error: { code: grpcCodes.resourceExhausted, message: 'etcdserver: mvcc: database space exceeded' } }

let node: OneNode
let client: EtcdClient

beforeEach(async () => {
  node = await new OneNode({ quotaBackendBytes }).start()
  client = new EtcdClient(node.port)
  // The test calls `tick` itself.
  node.etcd.space.stop()
})
afterEach(async () => {
  client.close()
  await node.stop()
})

const base64 = (text: string): string => Buffer.from(text).toString('base64')

/** Puts a value of this size. Returns 'ok', or the error. */
async function put(bytes: number, key = 'k'): Promise<Json> {
  const answer = await client.call('KV/Put', { key: base64(key), value: base64('v'.repeat(bytes)) })
  return 'error' in Object(answer) ? answer : 'ok'
}

async function alarms(): Promise<readonly string[]> {
  const answer = Object(await client.call('Maintenance/Alarm', {})) as {
    alarms?: { memberID: string; alarm: string }[]
  }
  return (answer.alarms ?? []).map(({ memberID, alarm }) => `${alarm} of ${memberID}`)
}

async function tick(): Promise<void> {
  node.etcd.space.tick()
  // Wait until its proposal is applied.
  await client.call('KV/Range', { key: base64('k'), countOnly: true })
}

/** Overwrites one key until a put is rejected, and waits until the alarm is applied. */
async function fill(bytes = 9000): Promise<void> {
  for (let i = 0; i < 100; i++) if ((await put(bytes)) !== 'ok') break
  await client.call('KV/Range', { key: base64('k'), countOnly: true })
}

async function compact(): Promise<void> {
  await client.call('KV/Compact', { revision: String(node.etcd.member.store.revision) })
}

/** This member's ID in decimal, as the API reports it. */
const self = (): string => String(BigInt(`0x${node.replica.self}`))

/** Grows the store far beyond its quota, with many small revisions of one key. */
function overfill(): void {
  const { store } = node.etcd.member
  while (store.sizeBytes < 9_000_000) store.apply(putOf(Buffer.from('k'), new Uint8Array(0)))
}

test('a write that exceeds the quota is rejected, and so is every later one', async () => {
  await fill()

  expect(await alarms()).toEqual([`NOSPACE of ${self()}`])
  expect(node.etcd.member.store.sizeBytes).toBeLessThanOrEqual(quotaBackendBytes)

  expect(await put(1)).toEqual(noSpace)
  const txn = { success: [{ requestPut: { key: base64('a') } }] }
  expect(await client.call('KV/Txn', txn)).toEqual(noSpace)
  expect(await client.call('Lease/LeaseGrant', { TTL: '9' })).toEqual(noSpace)

  expect(await client.call('KV/DeleteRange', { key: base64('none') })).not.toHaveProperty('error')

  expect(await client.call('Maintenance/Status', {})).toMatchObject({
    errors: [`memberID:${self()} alarm:NOSPACE `],
    dbSizeQuota: String(quotaBackendBytes),
  })
})

test('the status of an empty store has both sizes', async () => {
  // They are reported as 1, because JSON would omit a 0.
  expect(await client.call('Maintenance/Status', {})).toMatchObject({ dbSize: '1', dbSizeInUse: '1' })
})

test('writes are rejected with the cause before the keys fill the heap, until keys are deleted', async () => {
  const storeHeapBytes = 600
  Object.assign(node.config, { storeHeapBytes })
  const { member, space } = node.etcd
  const { store } = member

  let keys = 0
  while ((await put(0, `key ${keys}`)) === 'ok') {
    keys++
    expect(keys).toBeLessThan(100)
  }

  // The quota is far away, and the heap limit was exceeded by at most the last key.
  expect(store.sizeBytes).toBeLessThan(quotaBackendBytes / 2)
  expect(store.heapBytes).toBeLessThan(storeHeapBytes + 20)

  const cause = /^the store uses 6\d\d B of the Node\.js heap on this member, and its limit is 600 B: delete keys/
  expect(space.memoryShortage()).toMatch(cause)
  expect(node.complaints.join()).toContain('NOSPACE: all members reject writes: the store uses 6')
  expect(await alarms()).toEqual([`NOSPACE of ${self()}`])
  expect(await client.call('Maintenance/Status', {})).toMatchObject({
    errors: [`memberID:${self()} alarm:NOSPACE `, expect.stringMatching(/^memory: the store uses/)],
  })

  // Deletions are still accepted, but only a compaction frees the memory.
  await client.call('KV/DeleteRange', { key: base64('key 1'), rangeEnd: base64('key 2') })
  await tick()
  expect(await alarms()).toHaveLength(1)

  await compact()
  await tick()
  expect(await alarms()).toEqual([])
  expect(await put(0, 'another')).toBe('ok')
})

// Each row has a description, a function that makes the i-th put, and the least heap bytes that each such key takes.
test.each([
  ['long keys', (i: number) => putOf(new Uint8Array(4096).fill(i + 1), new Uint8Array(0)), 4096],
  ['keys with a lease', (i: number) => putOf(new Uint8Array(100).fill(i + 1), new Uint8Array(0), { lease: 7n }), 190],
])('%s count toward the heap until they are deleted', (_, nthPut, bytesEach) => {
  const { store } = node.etcd.member
  store.apply({ type: 'leaseGrant', id: 7n, ttlSeconds: 60 })
  const before = store.heapBytes

  for (let i = 0; i < 10; i++) store.apply(nthPut(i))
  // The keys must still count after a renewal of their lease.
  store.apply({ type: 'leaseRegrant', id: 7n })
  expect(store.heapBytes - before).toBeGreaterThan(10 * bytesEach)

  // Delete all keys, and compact at a revision after that deletion.
  store.apply({ type: 'deleteRange', key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0), prevKv: false })
  store.apply(putOf(Uint8Array.of(1), new Uint8Array(0)))
  store.apply({ type: 'compact', revision: store.revision, physical: false })
  while (store.reclaim(Infinity));

  expect(store.heapBytes - before).toBeLessThan(100)
})

test('index bounds count toward the heap, since they are keys', async () => {
  Object.assign(node.config, { storeHeapBytes: 2000 })
  const { member, space } = node.etcd
  const { store } = member

  // The index keeps some keys on the heap, as the bounds of its leaves. They are estimated at 1/32 of the store's size,
  // which for these 64 KiB is more than the limit.
  for (let i = 1; i <= 64; i++) store.apply(putOf(new Uint8Array(1024).fill(i), new Uint8Array(0)))
  expect(space.memoryShortage()).toMatch(/of the Node\.js heap/)
  await tick()
})

test('writes are rejected before a lease has more keys than a V8 set can hold', async () => {
  Object.assign(node.config, { storeHeapBytes: Infinity })
  node.etcd.member.store.leases.keyCount = 6_000_000

  expect(await put(1)).toEqual(noSpace)
  expect(node.etcd.space.memoryShortage()).toMatch(/^the store has 6000000 keys with a lease, and its limit is 6000000/)
})

test('a member with less memory raises the alarm itself when others accept the writes', async () => {
  Object.assign(node.config, { storeHeapBytes: 600 })
  const { store } = node.etcd.member
  while (store.heapBytes < 600) store.apply(putOf(Uint8Array.of(107, store.revision), new Uint8Array(0)))

  await tick()
  expect(await alarms()).toEqual([`NOSPACE of ${self()}`])

  await tick()
  expect(await alarms()).toHaveLength(1)
  expect(await put(1)).toEqual(noSpace)
})

test('a write that is larger than the whole quota is rejected without blocking others', async () => {
  expect(await put(quotaBackendBytes + 1)).toEqual(noSpace)

  await tick()
  expect(await alarms()).toEqual([])
  expect(await put(1)).toBe('ok')
})

test('a compaction frees space, and the alarm clears by itself', async () => {
  await fill()
  await tick()
  expect(await alarms()).toHaveLength(1)

  await compact()
  await tick()

  expect(await alarms()).toEqual([])
  expect(await put(9000)).toBe('ok')
})

test('compacted memory is reclaimed even if no further command arrives', async () => {
  for (let i = 0; i < 100; i++) if ((await put(0)) !== 'ok') break
  const { store } = node.etcd.member

  // The compaction itself reclaims only a small part of this.
  overfill()
  expect(await put(1)).toEqual(noSpace)

  await compact()
  expect(store.sizeBytes).toBeGreaterThan(quotaBackendBytes)

  // One tick reclaims at most two pages of 1,024 revisions, and the rest follows in later turns of the event loop.
  const before = store.log.count
  node.etcd.space.tick()
  expect(before - store.log.count).toBeLessThanOrEqual(2 * 1024)

  for (let turn = 0; turn < 50; turn++) await new Promise(setImmediate)
  expect(store.sizeBytes).toBeLessThan(1000)

  await tick()
  expect(await alarms()).toEqual([])
})

test('compacted revisions that a backup keeps in memory are exempt from the quota, up to a limit', async () => {
  const { store } = node.etcd.member
  // An open backup keeps all revisions from being reclaimed.
  const backup = new StoreDatabase(store)

  for (let i = 0; i < 100 && (await put(9000)) === 'ok'; i++) await compact()

  // The exemption is at most as large as the quota itself.
  expect(store.sizeBytes).toBeGreaterThan(1.9 * quotaBackendBytes)
  expect(store.sizeBytes).toBeLessThanOrEqual(2 * quotaBackendBytes)
  expect(node.complaints.join()).toContain('are compacted, and are freed when the backups')

  await tick()
  expect(await alarms()).toHaveLength(1)

  backup.close()
  // The first tick starts to reclaim, and the second finds the space.
  await tick()
  await tick()
  expect(await put(9000)).toBe('ok')
})

test('during a backup, the quota applies to readable revisions, and a compaction clears the alarm', async () => {
  const { store } = node.etcd.member
  const backup = new StoreDatabase(store)
  await fill()
  expect(store.sizeBytes).toBeLessThanOrEqual(quotaBackendBytes)

  await compact()
  await tick()

  expect(await put(9000)).toBe('ok')
  backup.close()
})

test('memory is reclaimed if a backup ends while a large compaction is being measured', async () => {
  const { store } = node.etcd.member
  overfill()
  const backup = new StoreDatabase(store)

  // While the backup is open, the keeper measures the compacted revisions in steps, to exempt them from the quota. The
  // rejected put begins that measurement.
  await compact()
  expect(await put(1)).toEqual(noSpace)

  backup.close()
  node.etcd.space.tick()
  for (let turn = 0; turn < 50; turn++) await new Promise(setImmediate)

  expect(store.sizeBytes).toBeLessThan(1000)
})

test('the alarm stays if little was freed, so that it does not flap', async () => {
  await fill(2000)
  const before = node.etcd.member.store.sizeBytes
  expect(before).toBeGreaterThan(97_000)

  // This frees only the first value. The alarm clears at 93,750 bytes, when a sixteenth of the quota is free.
  await client.call('KV/Compact', { revision: '3' })
  await tick()

  expect(node.etcd.member.store.sizeBytes).toBeLessThan(before)
  expect(node.etcd.member.store.sizeBytes).toBeGreaterThan(94_000)
  expect(await alarms()).toHaveLength(1)
})

test('a write that exceeds the remaining space keeps the alarm active until something is freed', async () => {
  await fill(2000)
  await compact()
  await tick()
  expect(await alarms()).toEqual([])

  // The store still holds one value of 2,000 bytes, so this write does not fit.
  expect(await put(99_000)).toEqual(noSpace)
  await tick()
  expect(await alarms()).toHaveLength(1)
})

test('a manually raised alarm stays until it is cleared manually, even with free space', async () => {
  const request = { memberID: self(), alarm: 'NOSPACE' }
  await client.call('Maintenance/Alarm', { ...request, action: 'ACTIVATE' })

  await tick()
  expect(await put(1)).toEqual(noSpace)

  expect(await client.call('Maintenance/Alarm', { ...request, action: 'DEACTIVATE' })).toMatchObject({
    alarms: [request],
  })
  expect(await put(1)).toBe('ok')
})

test('only the leader clears the alarm of an absent member', async () => {
  const raised = { type: 'alarm', on: true, alarm: 1, member: 77n, quotaBytes: 50_000 } as const
  node.etcd.member.submit(raised, { applied: () => {}, readable: () => {}, failed: () => {} })

  node.replica.leader = 'another'
  await tick()
  expect(await alarms()).toEqual(['NOSPACE of 77'])

  node.replica.leader = node.replica.self
  await tick()
  expect(await alarms()).toEqual([])
})

test('the leader clears the alarm of an absent member, although its own last alarm came at a lower usage', async () => {
  // One large write raises the leader's alarm while the store is nearly empty. A compaction then clears it.
  await put(5000)
  await put(1)
  expect(await put(99_000)).toEqual(noSpace)
  await compact()
  await tick()
  expect(await alarms()).toEqual([])

  // Later the store is larger, but far below the quota of the member whose alarm is left over.
  expect(await put(20_000)).toBe('ok')
  const leftOver = { type: 'alarm', on: true, alarm: 1, member: 77n, quotaBytes: quotaBackendBytes } as const
  node.etcd.member.submit(leftOver, { applied: () => {}, readable: () => {}, failed: () => {} })
  expect(await alarms()).toEqual(['NOSPACE of 77'])

  await tick()

  expect(await alarms()).toEqual([])
})

test('pitfall: a write that another member accepted before it knew of the alarm is rejected when applied', async () => {
  await client.call('Maintenance/Alarm', { action: 'ACTIVATE', memberID: '5', alarm: 'NOSPACE' })

  const write = putOf(Uint8Array.of(1), Uint8Array.of(2))
  const result = await new Promise((resolve) => {
    node.etcd.member.submit(write, { applied: resolve, readable: () => {}, failed: resolve })
  })

  expect(result).toMatchObject({ type: 'error', code: grpcCodes.resourceExhausted })
})

test('an unknown alarm or action is refused, and the alarm NONE changes nothing', async () => {
  // The actions 0 to 2 are GET, ACTIVATE and DEACTIVATE. The alarms 0 to 2 are NONE (the default), NOSPACE and CORRUPT.
  for (const invalid of [-1, 3, 9, 2 ** 31 - 1]) {
    const refused = { error: { code: grpcCodes.invalidArgument, message: 'etcdserver: invalid alarm' } }
    expect(await client.call('Maintenance/Alarm', { action: invalid })).toEqual(refused)
    for (const action of [0, 1, 2])
      expect(await client.call('Maintenance/Alarm', { action, alarm: invalid })).toEqual(refused)
  }

  for (const action of [0, 1, 2])
    expect(await client.call('Maintenance/Alarm', { action })).not.toHaveProperty('alarms')
})

test('the value that a put with ignore_value copies counts toward the quota in advance', async () => {
  expect(await put(60_000)).toBe('ok')

  expect(await client.call('KV/Put', { key: base64('k'), ignoreValue: true })).toEqual(noSpace)
})

test('concurrent puts with ignore_value copy a bounded number of bytes', async () => {
  expect(await put(40_000)).toBe('ok')

  const copy = putOf(Buffer.from('k'), new Uint8Array(0), { ignoreValue: true })
  const refusals = Array.from({ length: 5000 }, () => node.etcd.space.refuse(copy))

  const copiedBytesPerTick = 2 ** 26
  const accepted = refusals.filter((refused) => refused === undefined)
  expect(accepted).toHaveLength(Math.ceil(copiedBytesPerTick / 40_000))
  expect(refusals.at(-1)?.message).toBe('etcdserver: too many requests')

  await tick()
  expect(node.etcd.space.refuse(copy)).toBe(undefined)
})
