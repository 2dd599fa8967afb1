import { expect, test, vi } from 'vitest'
import { enableAuth, nodeAndClient } from '../../../test/fixtures/auth/authenticated-node.ts'
import { Ended, type EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'

// A user's access to a lease follows from its permissions on the lease's keys. `enableAuth` returns the tokens of root,
// and of alice, who may read the keys from a to c.

/** Grants a lease, and attaches the key to it. */
async function grantLease(
  client: EtcdClient,
  { ID, key, token }: Record<'ID' | 'key' | 'token', string>,
): Promise<void> {
  await client.call('Lease/LeaseGrant', { ID, TTL: 60 }, { token })
  await client.call('KV/Put', { key: btoa(key), lease: ID }, { token })
}

test('a user renews only leases whose keys it may write, and gets the earlier responses before the error', async () => {
  const { node, client } = await nodeAndClient()
  const { root, alice } = await enableAuth(client)
  const writes = { permType: 'WRITE', key: btoa('w') }
  await client.call('Auth/RoleGrantPermission', { name: 'alice', perm: writes }, { token: root })
  await grantLease(client, { ID: '1', key: 'w', token: root })
  await grantLease(client, { ID: '2', key: 'a', token: root })

  // The lessor keeps the leases' deadlines. A lease can be renewed only after the lessor's first tick.
  node.lessor.tick()
  await expect.poll(() => node.lessor.remaining(1n)).toBeDefined()
  const renewed = vi.spyOn(node.lessor, 'renewHere')

  // Alice may write the key of lease 1, but not that of lease 2.
  const stream = client.stream('Lease/LeaseKeepAlive', { token: alice })
  for (const ID of ['1', '1', '2', '1']) stream.send({ ID })

  for (let i = 0; i < 2; i++) expect(await stream.next()).toMatchObject({ ID: '1', TTL: '60' })
  expect(await stream.next()).toEqual(new Ended(grpcCodes.permissionDenied, 'etcdserver: permission denied'))
  expect(renewed.mock.calls).toEqual([[1n], [1n]])

  const rootStream = client.stream('Lease/LeaseKeepAlive', { token: root })
  rootStream.send({ ID: '2' })
  expect(await rootStream.next()).toMatchObject({ ID: '2', TTL: '60' })
  rootStream.cancel()
})

test('a user lists the leases only if it may read the keys of all', async () => {
  const { client } = await nodeAndClient()
  const { root, alice } = await enableAuth(client)
  await grantLease(client, { ID: '1', key: 'a', token: root })
  expect(await client.call('Lease/LeaseLeases', {}, { token: alice })).toMatchObject({ leases: [{ ID: '1' }] })

  await grantLease(client, { ID: '2', key: 'z', token: root })
  expect(await client.call('Lease/LeaseLeases', {}, { token: alice })).toMatchObject({
    error: { code: grpcCodes.permissionDenied },
  })
  expect(await client.call('Lease/LeaseLeases', {}, { token: root })).toHaveProperty('leases.length', 2)
})
