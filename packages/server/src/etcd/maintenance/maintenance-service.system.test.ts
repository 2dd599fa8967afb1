import { expect, test } from 'vitest'
import { startSmallQuotaNode } from '../../../test/fixtures/etcd/small-quota-node.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'

// Maintenance/Alarm validates its request.

const actions = ['GET', 'ACTIVATE', 'DEACTIVATE']

test('an unknown alarm or action is refused', async () => {
  const { client } = await startSmallQuotaNode()
  const refused = { error: { code: grpcCodes.invalidArgument, message: 'etcdserver: invalid alarm' } }

  // Both enums have only the values 0 to 2.
  for (const invalid of [-1, 3, 9, 2 ** 31 - 1]) {
    expect(await client.call('Maintenance/Alarm', { action: invalid })).toEqual(refused)
    for (const action of actions)
      expect(await client.call('Maintenance/Alarm', { action, alarm: invalid })).toEqual(refused)
  }
})

test('a request that names no alarm changes nothing', async () => {
  const { client } = await startSmallQuotaNode()
  for (const action of actions) expect(await client.call('Maintenance/Alarm', { action })).not.toHaveProperty('alarms')
})
