import { expect, onTestFinished, test } from 'vitest'
import { RealCluster } from '../fixtures/real-cluster.ts'

// Goal: every member of a full cluster rejects writes, and the cluster recovers by itself once there is space. Method:
// three durable members with a small quota. The first is filled, the second compacted, and the third written to.

test('one full member raises the alarm for all, and a compaction clears it automatically', async () => {
  const cluster = await new RealCluster({ quotaBackendBytes: 200_000 }).start(3)
  onTestFinished(() => cluster.stop())
  // Writes are rejected while less than a sixteenth of the quota is free. With more, the leader clears the alarm.
  const request = { key: 'YQ==', value: Buffer.alloc(10_000, 'v').toString('base64') }
  const put = async (member: number): Promise<boolean> => !('error' in (await cluster.ask(member, 'KV/Put', request)))
  const alarms = async (member: number): Promise<unknown> => (await cluster.ask(member, 'Maintenance/Alarm'))['alarms']

  let written = 0
  while (await put(2)) expect(++written).toBeLessThan(25)
  const alarm = { memberID: String(cluster.member(2).id), alarm: 'NOSPACE' }
  for (const member of [1, 2, 3]) {
    // Each member lists the alarms that it has applied.
    await cluster.until(async () => (await alarms(member)) !== undefined)
    expect(await alarms(member)).toEqual([alarm])
    expect(await cluster.ask(member, 'KV/Put', { key: 'Yg==' })).toMatchObject({ error: { code: 8 } })
  }
  const { header } = await cluster.ask(3, 'KV/Range', { key: 'YQ==' })
  await cluster.ask(3, 'KV/Compact', { revision: Object(header).revision as string })
  await cluster.until(async () => (await alarms(1)) === undefined)
  for (const member of [1, 2, 3]) expect(await put(member)).toBe(true)
})
