import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'

// Goal: an alarm restricts every member until it is cleared. Method: simulated members, numbered from 1.
// `cluster.ask(n, method, request)` calls member n, and returns the response or `{ error }`. Keys are in base64.

const key = btoa('a')

test('one full member raises the alarm for all, and a compaction clears it automatically', () =>
  simulateMembers(3, { quotaBackendBytes: 200_000 }, async (cluster) => {
    // The alarm clears itself once a sixteenth of the quota is free. The value is smaller than that, so when the store
    // refuses the value, there is too little free space for the alarm to clear at once.
    const request = { key, value: Buffer.alloc(10_000, 'v').toString('base64') }
    // Resolves to whether the put was accepted.
    const put = async (member: number): Promise<boolean> => !('error' in (await cluster.ask(member, 'KV/Put', request)))
    const alarms = async (member: number): Promise<unknown> =>
      (await cluster.ask(member, 'Maintenance/Alarm'))['alarms']

    // Fill the store through member 2. The quota holds about 20 values.
    let written = 0
    while (await put(2)) {
      written++
      expect(written).toBeLessThan(25)
    }

    const alarm = { memberID: String(cluster.member(2).id), alarm: 'NOSPACE' }
    for (const member of [1, 2, 3]) {
      // Each member lists the alarms that it has applied.
      await cluster.until(async () => (await alarms(member)) !== undefined)
      expect(await alarms(member)).toEqual([alarm])
      expect(await cluster.ask(member, 'KV/Put', { key: btoa('b') })).toMatchObject({
        error: { code: grpcCodes.resourceExhausted },
      })
    }

    // Compact up to the current revision, which frees all values but the last.
    const { header } = await cluster.ask(3, 'KV/Range', { key })
    const { revision } = header as { revision: string }
    await cluster.ask(3, 'KV/Compact', { revision })
    await cluster.until(async () => (await alarms(1)) === undefined)
    for (const member of [1, 2, 3]) expect(await put(member)).toBe(true)
  }))

test('an alarm that one member raises is activated and cleared on all', () =>
  simulateMembers(3, {}, async (cluster) => {
    const alarm = { memberID: String(cluster.member(2).id), alarm: 'NOSPACE' }

    await cluster.ask(2, 'Maintenance/Alarm', { ...alarm, action: 'ACTIVATE' })

    for (const member of [1, 2, 3]) {
      expect(await cluster.ask(member, 'Maintenance/Alarm')).toMatchObject({ alarms: [alarm] })
      expect(await cluster.ask(member, 'KV/Put', { key })).toMatchObject({
        error: { code: grpcCodes.resourceExhausted },
      })
    }

    await cluster.ask(3, 'Maintenance/Alarm', { ...alarm, action: 'DEACTIVATE' })
    // A write is accepted as soon as its member has learned that the alarm is cleared.
    await cluster.until(async () => 'header' in (await cluster.ask(1, 'KV/Put', { key })))
  }))

test('while CORRUPT is active, writes fail, reads work, and no lease expires', () =>
  simulateMembers(1, {}, async (cluster) => {
    const { client } = cluster.member(1)
    await client.call('Lease/LeaseGrant', { ID: '1', TTL: '2' })
    await client.call('KV/Put', { key, value: btoa('v'), lease: '1' })
    await client.call('Maintenance/Alarm', { action: 'ACTIVATE', memberID: '5', alarm: 'CORRUPT' })

    const corrupt = { error: { code: grpcCodes.dataLoss, message: 'etcdserver: corrupt cluster' } }
    expect(await client.call('KV/Put', { key })).toEqual(corrupt)
    expect(await client.call('KV/DeleteRange', { key })).toEqual(corrupt)
    expect(await client.call('KV/Txn', { success: [{ requestDeleteRange: { key } }] })).toEqual(corrupt)
    expect(await client.call('KV/Compact', { revision: '2' })).toEqual(corrupt)
    expect(await client.call('Lease/LeaseRevoke', { ID: '1' })).toEqual(corrupt)

    // Wait far longer than the lease's 2 seconds. Its key is still there.
    await sleep(10_000)
    expect(await client.call('KV/Range', { key })).toMatchObject({ count: '1' })
    expect(await client.call('KV/Txn', { success: [{ requestRange: { key } }] })).toMatchObject({ succeeded: true })
    expect(await client.call('Maintenance/Status', {})).toMatchObject({ errors: ['memberID:5 alarm:CORRUPT '] })
    // Listing the alarms of another type finds none.
    expect(await client.call('Maintenance/Alarm', { alarm: 'NOSPACE' })).toEqual({ header: expect.anything() })
  }))
