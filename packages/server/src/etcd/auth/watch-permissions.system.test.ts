import { expect, test } from 'vitest'
import { putOf } from 'synod/internal/store'
import { enableAuth, nodeAndClient } from '../../../test/fixtures/auth/authenticated-node.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import type { LocalMember } from '../local-member.ts'

// A watch needs permission to read its keys, and ends when that is revoked. `enableAuth` returns the tokens of root,
// and of alice, who may read the keys from a to c. A range excludes its end, and a stream numbers its watches from 0.

/** Has root revoke alice's permission from a to c, and write the key b, without any event being delivered in between. */
function revokeAndWriteAtOnce(member: LocalMember): void {
  const asRoot = { type: 'caller', user: 'root', revision: member.store.users.revision } as const
  const fromAToC = { key: Buffer.from('a'), rangeEnd: Buffer.from('c') }
  const revocation = { type: 'users', change: { type: 'permissionRemove', role: 'alice', ...fromAToC } } as const
  const put = putOf(Buffer.from('b'), Buffer.from('secret'))
  const ignoreOutcome = { applied: () => {}, readable: () => {}, failed: () => {} }

  // Operations that are submitted in the same tick form one command in the log.
  member.submit({ ...asRoot, operation: revocation }, ignoreOutcome)
  member.submit({ ...asRoot, operation: put }, ignoreOutcome)
}

test('revoking a permission cancels its watch before any later event, and other watches continue', async () => {
  const { node, client } = await nodeAndClient()
  const { root, alice: token } = await enableAuth(client)
  const stream = client.stream('Watch/Watch', { token })

  // Alice gets a second, narrower permission, from a to b. Watch 0 stays within it, and watch 1 is on the key b.
  const keys = { key: btoa('a'), rangeEnd: btoa('b') }
  await client.call('Auth/RoleGrantPermission', { name: 'alice', perm: { ...keys, permType: 'READ' } }, { token: root })
  stream.send({ createRequest: keys })
  stream.send({ createRequest: { key: btoa('b') } })
  expect(await stream.next()).toMatchObject({ created: true })
  expect(await stream.next()).toMatchObject({ created: true, watchId: '1' })

  revokeAndWriteAtOnce(node.etcd.member)

  // Only the revoked permission covered b. So watch 1 is cancelled, and never gets the event for that key.
  const cancelReason = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied'
  expect(await stream.next()).toMatchObject({ watchId: '1', canceled: true, cancelReason })

  await client.call('KV/Put', { key: btoa('a'), value: btoa('v') }, { token: root })
  expect(await stream.next()).toMatchObject({ events: [{ kv: { key: btoa('a') } }] })
  stream.cancel()
})

test('an open-ended watch is cancelled when its user may read only its first key', async () => {
  const { client } = await nodeAndClient()
  const { root, alice: token } = await enableAuth(client)
  const stream = client.stream('Watch/Watch', { token })
  const openEnded = { key: btoa('x'), rangeEnd: btoa('\0') }

  // Alice may read all keys from x on, and also x alone. She watches both, as watches 0 and 1.
  for (const keys of [openEnded, { key: btoa('x') }])
    await client.call(
      'Auth/RoleGrantPermission',
      { name: 'alice', perm: { ...keys, permType: 'READ' } },
      { token: root },
    )

  for (const keys of [openEnded, { key: btoa('x') }]) {
    stream.send({ createRequest: keys })
    expect(await stream.next()).toMatchObject({ created: true })
  }

  await client.call('Auth/RoleRevokePermission', { role: 'alice', ...openEnded }, { token: root })
  const cancellation = await stream.next()
  expect(cancellation).toMatchObject({ canceled: true })
  // It is for watch 0, because a response omits an ID of 0.
  expect(cancellation).not.toHaveProperty('watchId')

  await client.call('KV/Put', { key: btoa('x'), value: btoa('v') }, { token: root })
  expect(await stream.next()).toMatchObject({ watchId: '1', events: [{ kv: { value: btoa('v') } }] })
  stream.cancel()
})

test('observing an election requires permission to read its keys', async () => {
  const { client } = await nodeAndClient()
  const { alice: token } = await enableAuth(client)

  const stream = client.stream('Election/Observe', { token })
  stream.send({ name: btoa('z') })
  expect(await stream.next()).toMatchObject({ code: grpcCodes.unknown, message: 'etcdserver: permission denied' })
})
