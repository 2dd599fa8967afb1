import { expect, test } from 'vitest'
import { alarmTypes } from 'synod/internal/store'
import { noSpaceError, quotaBytes, startSmallQuotaNode } from '../../../test/fixtures/etcd/small-quota-node.ts'

// When the `SpaceKeeper` clears a NOSPACE alarm, and when it does not. The node in these tests has a quota of 100,000
// bytes, and its keeper does its periodic work only in `tickKeeper`. Every put overwrites the same key, so the store
// grows by its history, and `compactAll` frees all values but the last.

test('a compaction frees space, and the alarm clears by itself', async () => {
  const { putBytes, putUntilRejected, compactAll, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  await putUntilRejected()
  await tickKeeper()
  expect(await activeAlarms()).toHaveLength(1)

  await compactAll()
  await tickKeeper()

  expect(await activeAlarms()).toEqual([])
  expect(await putBytes(9000)).toBe('ok')
})

test('the alarm stays if little was freed, so that it does not flap', async () => {
  const { client, store, putUntilRejected, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  await putUntilRejected({ valueBytes: 2000 })
  const before = store.sizeBytes
  expect(before).toBeGreaterThan(97_000)

  // This frees only the first value. The alarm clears at 93,750 bytes, when a sixteenth of the quota is free.
  await client.call('KV/Compact', { revision: '3' })
  await tickKeeper()

  expect(store.sizeBytes).toBeLessThan(before)
  expect(store.sizeBytes).toBeGreaterThan(94_000)
  expect(await activeAlarms()).toHaveLength(1)
})

test('a write that exceeds the remaining space keeps the alarm active until something is freed', async () => {
  const { putBytes, putUntilRejected, compactAll, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  await putUntilRejected({ valueBytes: 2000 })
  await compactAll()
  await tickKeeper()
  expect(await activeAlarms()).toEqual([])

  // The store still holds one value of 2,000 bytes, so this write does not fit.
  expect(await putBytes(99_000)).toEqual(noSpaceError)
  await tickKeeper()
  expect(await activeAlarms()).toHaveLength(1)
})

test('a manually raised alarm stays until it is cleared manually, even with free space', async () => {
  const { client, ownId, putBytes, tickKeeper } = await startSmallQuotaNode()
  const request = { memberID: ownId, alarm: 'NOSPACE' }
  await client.call('Maintenance/Alarm', { ...request, action: 'ACTIVATE' })

  await tickKeeper()
  expect(await putBytes(1)).toEqual(noSpaceError)

  expect(await client.call('Maintenance/Alarm', { ...request, action: 'DEACTIVATE' })).toMatchObject({
    alarms: [request],
  })
  expect(await putBytes(1)).toBe('ok')
})

const ignoreOutcome = { applied: () => {}, readable: () => {}, failed: () => {} }

test('only the leader clears the alarm of an absent member', async () => {
  const { node, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  // Member 77 has raised an alarm. The alarm carries that member's quota, and the empty store is far below it.
  const raised = { type: 'alarm', on: true, alarm: alarmTypes.noSpace, member: 77n, quotaBytes: 50_000 } as const
  node.etcd.member.submit(raised, ignoreOutcome)

  node.replica.leader = 'another'
  await tickKeeper()
  expect(await activeAlarms()).toEqual(['NOSPACE of 77'])

  node.replica.leader = node.replica.self
  await tickKeeper()
  expect(await activeAlarms()).toEqual([])
})

test('the leader clears the alarm of an absent member, although its own last alarm came at a lower usage', async () => {
  const { node, putBytes, compactAll, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  // A member keeps its own alarm until the store is smaller than when it raised it. That rule must not apply to the
  // alarms of others.
  //
  // One large write raises the leader's alarm while the store is nearly empty. A compaction then clears it.
  await putBytes(5000)
  await putBytes(1)
  expect(await putBytes(99_000)).toEqual(noSpaceError)
  await compactAll()
  await tickKeeper()
  expect(await activeAlarms()).toEqual([])

  // Later the store is larger, but far below the quota of the member whose alarm is left over.
  expect(await putBytes(20_000)).toBe('ok')
  const leftOver = { type: 'alarm', on: true, alarm: alarmTypes.noSpace, member: 77n, quotaBytes } as const
  node.etcd.member.submit(leftOver, ignoreOutcome)
  expect(await activeAlarms()).toEqual(['NOSPACE of 77'])

  await tickKeeper()

  expect(await activeAlarms()).toEqual([])
})
