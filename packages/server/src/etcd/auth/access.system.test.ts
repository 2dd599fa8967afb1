import { expect, test } from 'vitest'
import { simpleMembership } from 'synod/internal/core'
import { enableAuth, nodeAndClient } from '../../../test/fixtures/auth/authenticated-node.ts'
import type { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import { etcdRoutes } from '../routes.ts'

// No method or member bypasses authentication, and a refused request has no side effects. `enableAuth` returns the
// tokens of root, and of alice, who may only read the keys from a to c. A successful response has a `header`, and a
// failed one has an `error`.

/** The gRPC status of a unary call's response, which is 0 for a success. */
function statusOfUnary(answer: Awaited<ReturnType<EtcdClient['raw']>>): number {
  return answer instanceof Uint8Array ? 0 : answer.error.code
}

test('every method requires a user, except for logins and liveness checks', async () => {
  const { node, client } = await nodeAndClient()
  await enableAuth(client)

  // Send an empty request without a token to every method. One that requires a user refuses it as etcd does, with the
  // code "invalid argument". A method that responds with any other code is open to anybody.
  const userRequired = grpcCodes.invalidArgument
  const open: string[] = []
  for (const [path, route] of etcdRoutes(node.etcd)) {
    // As in etcd, anybody may open a watch stream. Permissions are checked for each watch on it.
    if (path.endsWith('/Watch')) continue
    const code =
      route.stream === undefined
        ? statusOfUnary(await client.raw(path, Buffer.alloc(0)))
        : await client.codeOf(path, Buffer.alloc(0))
    if (code !== userRequired) open.push(path)
  }

  expect(open.toSorted()).toEqual([
    '/etcdserverpb.Auth/AuthStatus',
    '/grpc.health.v1.Health/Check',
    '/grpc.health.v1.Health/List',
    '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo',
    '/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo',
  ])
  // Authenticate is missing from that list only because its empty request is a failed login, with the same code.
  expect(await client.call('Auth/Authenticate', { name: 'alice', password: 'alice' })).toHaveProperty('token')
})

test('AuthStatus needs no token, but refuses an invalid one', async () => {
  const { client } = await nodeAndClient()
  await enableAuth(client)

  expect(await client.call('Auth/AuthStatus', {})).toMatchObject({ enabled: true })
  expect(await client.call('Auth/AuthStatus', {}, { token: 'wrong' })).toMatchObject({
    error: { code: grpcCodes.unauthenticated },
  })
})

test('an unauthorized put that exceeds the quota raises no alarm', async () => {
  const { node, client } = await nodeAndClient()
  const { root, alice } = await enableAuth(client)
  Object.assign(node.config, { quotaBytes: 100_000 })
  // The quota has space for this put once, but not twice. Alice may not write at all.
  const put = { key: btoa('a'), value: btoa('v'.repeat(60_000)) }
  await client.call('KV/Put', put, { token: root })

  /** Makes a request that exceeds the quota, and returns the alarms. The read waits for any alarm to be applied. */
  const alarmsAfter = async (method: string, request: object, token: string): Promise<readonly string[]> => {
    expect(await client.call(method, { ...request }, { token })).toMatchObject({
      error: { code: grpcCodes.resourceExhausted },
    })
    await client.call('KV/Range', { key: put.key, countOnly: true }, { token })
    return node.etcd.member.alarms()
  }

  expect(await alarmsAfter('KV/Put', put, alice)).toEqual([])
  expect(await alarmsAfter('KV/Txn', { success: [{ requestPut: put }] }, alice)).toEqual([])
  expect(await alarmsAfter('KV/Put', put, root)).toEqual(['NOSPACE'])
})

// A put with ignore_value copies the stored value. All users share an allowance for such copies, which a timer renews.
test('an unauthorized put with ignore_value does not use up the copy allowance', async () => {
  const { node, client } = await nodeAndClient()
  const { root, alice } = await enableAuth(client)
  // Stop that timer.
  node.etcd.space.stop()
  await client.call('KV/Put', { key: btoa('a'), value: btoa('v'.repeat(2 ** 20)) }, { token: root })

  const copy = { key: btoa('a'), ignoreValue: true }
  // Together, these puts would copy more than the allowance of 64 MiB.
  for (let i = 0; i < 70; i++) {
    expect(await client.call('KV/Put', copy, { token: alice })).toMatchObject({
      error: { code: grpcCodes.permissionDenied },
    })
  }

  expect(await client.call('KV/Put', copy, { token: root })).toHaveProperty('header')
})

test('a member that has never started does not block the first user', async () => {
  const { node, client } = await nodeAndClient()
  node.replica.membership = simpleMembership([node.replica.self, '77'])

  expect(await client.call('Auth/RoleAdd', { name: 'first' })).toHaveProperty('header')
})
