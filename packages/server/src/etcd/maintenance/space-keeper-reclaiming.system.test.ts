import { expect, test } from 'vitest'
import { noSpaceError, quotaBytes, startSmallQuotaNode } from '../../../test/fixtures/etcd/small-quota-node.ts'
import { StoreDatabase } from '../../snapshots/store-database.ts'

// A compaction only makes old revisions obsolete. The `SpaceKeeper`'s periodic tick then reclaims their memory, unless
// a backup is reading the store. An open `StoreDatabase` is such a backup. The quota is 100,000 bytes.
//
// The keeper's timer is off. `keeper.tick` does its periodic work once, and `tickKeeper` also waits for any change of
// the alarm. `putBytes(n)` overwrites one key with a value of n bytes, and `growFarBeyondQuota` stores 9 MB.

/** Lets the event loop run for long enough that the keeper finishes the steps that it has begun. */
async function finishReclaiming(): Promise<void> {
  for (let turn = 0; turn < 50; turn++) await new Promise(setImmediate)
}

test('compacted memory is reclaimed even if no further command arrives', async () => {
  const { store, keeper, putBytes, growFarBeyondQuota, compactAll, tickKeeper, activeAlarms } =
    await startSmallQuotaNode()

  // Write some empty values through the API, and then many more directly into the store, which bypasses the quota. The
  // next put is rejected, and raises the NOSPACE alarm.
  for (let i = 0; i < 100; i++) if ((await putBytes(0)) !== 'ok') break
  growFarBeyondQuota()
  expect(await putBytes(1)).toEqual(noSpaceError)

  // The compaction itself reclaims only a small part of the store.
  await compactAll()
  expect(store.sizeBytes).toBeGreaterThan(quotaBytes)

  // One tick reclaims at most two pages of 1,024 revisions, and the rest follows in later turns of the event loop.
  const before = store.log.count
  keeper.tick()
  expect(before - store.log.count).toBeLessThanOrEqual(2 * 1024)

  await finishReclaiming()
  expect(store.sizeBytes).toBeLessThan(1000)

  await tickKeeper()
  expect(await activeAlarms()).toEqual([])
})

test('compacted revisions that a backup keeps in memory are exempt from the quota, up to a limit', async () => {
  const { node, store, putBytes, compactAll, tickKeeper, activeAlarms } = await startSmallQuotaNode()
  const backup = new StoreDatabase(store)

  // Compact after every put, until a put is rejected.
  for (let i = 0; i < 100; i++) {
    if ((await putBytes(9000)) !== 'ok') break
    await compactAll()
  }

  // The exemption is at most as large as the quota itself, so the store has grown to almost twice the quota. The log's
  // warnings (`complaints`) tell the operator that a backup holds the space.
  expect(store.sizeBytes).toBeGreaterThan(1.9 * quotaBytes)
  expect(store.sizeBytes).toBeLessThanOrEqual(2 * quotaBytes)
  expect(node.complaints.join()).toContain('are compacted, and are freed when the backups')

  await tickKeeper()
  expect(await activeAlarms()).toHaveLength(1)

  backup.close()
  // The first tick starts to reclaim, and the second finds the space.
  await tickKeeper()
  await tickKeeper()
  expect(await putBytes(9000)).toBe('ok')
})

test('during a backup, the quota applies to readable revisions, and a compaction clears the alarm', async () => {
  const { store, putBytes, putUntilRejected, compactAll, tickKeeper } = await startSmallQuotaNode()
  const backup = new StoreDatabase(store)
  await putUntilRejected()
  expect(store.sizeBytes).toBeLessThanOrEqual(quotaBytes)

  // The backup still keeps every revision in memory, but the compacted ones no longer count.
  await compactAll()
  await tickKeeper()

  expect(await putBytes(9000)).toBe('ok')
  backup.close()
})

test('memory is reclaimed if a backup ends while a large compaction is being measured', async () => {
  const { store, keeper, putBytes, growFarBeyondQuota, compactAll } = await startSmallQuotaNode()
  growFarBeyondQuota()
  const backup = new StoreDatabase(store)

  // While the backup is open, the keeper measures the compacted revisions in steps, to exempt them from the quota. The
  // rejected put begins that measurement.
  await compactAll()
  expect(await putBytes(1)).toEqual(noSpaceError)

  // The measurement is still unfinished when the backup ends. It must not keep the keeper from reclaiming.
  backup.close()
  keeper.tick()
  await finishReclaiming()

  expect(store.sizeBytes).toBeLessThan(1000)
})
