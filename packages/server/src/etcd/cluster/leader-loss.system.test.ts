import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { folderWith } from '../../../test/fixtures/etcd-files.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import { until } from '../../../test/fixtures/until.ts'

// Goal: clients leave a member that cannot apply new entries, although it knows a leader. Method: the test sets
// `replica.problem`, the reason why entries are not applied. With the `hasleader` metadata, a client asks that its call
// fail when the member has no leader. Keys and lock names are in base64: 'aw==' is "k", and 'TA==' is "L".

const problem = 'the disk does not respond'
const noLeader = { code: grpcCodes.unavailable, message: 'etcdserver: no leader' }

async function started(authToken = 'simple'): Promise<{ node: OneNode; client: EtcdClient }> {
  const node = await startedNode({ electionTimeout: 50, heartbeatInterval: 10, authToken })
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  return { node, client }
}

test('readiness checks fail with the cause, liveness checks pass, and all pass again when the cause is gone', async () => {
  const { node, client } = await started()
  const statusOf = async (page: string): Promise<number> => (await fetch(`${node.url}/${page}`)).status
  const statuses = async (): Promise<object> => ({
    readiness: await Promise.all(['readyz', 'health'].map(statusOf)),
    liveness: await Promise.all(['livez', 'health?serializable=true'].map(statusOf)),
  })

  node.replica.problem = problem
  expect(await statuses()).toEqual({ readiness: [503, 503], liveness: [200, 200] })
  for (const page of ['readyz', 'health']) expect(await (await fetch(`${node.url}/${page}`)).text()).toContain(problem)
  expect(await client.call('Health/Check', {})).toEqual({ status: 'NOT_SERVING' })
  expect(await client.call('Maintenance/Status', {})).toMatchObject({ errors: [expect.stringContaining(problem)] })
  expect(await client.call('KV/Range', { key: 'aw==' }, { hasleader: 'true' })).toMatchObject({ error: noLeader })

  node.replica.problem = undefined
  expect(await statuses()).toEqual({ readiness: [200, 200], liveness: [200, 200] })
  expect(await client.call('Health/Check', {})).toEqual({ status: 'SERVING' })
})

test.each([
  { path: 'Watch/Watch', request: { createRequest: { key: 'aw==' } }, fault: { problem } },
  { path: 'Lease/LeaseKeepAlive', request: { ID: '1' }, fault: { leader: undefined } },
])('$path ends if its client requires a leader', async ({ path, request, fault }) => {
  const { node, client } = await started()
  const stream = client.stream(path, { hasleader: 'true' })
  stream.send(request)
  await stream.next()
  // While such a stream is open, the member keeps disk syncs off its main thread, so that it notices a hanging disk.
  // `needResponsiveness` holds the parts of the member that ask for that.
  expect(node.etcd.leaderLoss.needResponsiveness.size).toBe(1)

  node.replica.peerHealth = [{ id: 'another', condition: 'healthy' }]
  Object.assign(node.replica, fault)
  expect(await stream.next()).toMatchObject(noLeader)
  expect(node.etcd.leaderLoss.needResponsiveness.size).toBe(0)
})

test('renewals are served although the member cannot apply entries', async () => {
  const { node, client } = await started()
  await client.call('Lease/LeaseGrant', { ID: '1', TTL: '100' })
  const watch = client.stream('Watch/Watch', { hasleader: 'true' })
  watch.send({ createRequest: { key: 'aw==' } })
  await watch.next()

  node.replica.peerHealth = [{ id: 'another', condition: 'disk-stalled' }]
  node.replica.problem = problem
  const renewals = client.stream('Lease/LeaseKeepAlive', { hasleader: 'true' })
  expect(await watch.next()).toMatchObject(noLeader)
  renewals.send({ ID: '1' })

  expect(await renewals.next()).toMatchObject({ TTL: '100' })
})

// When its JWT expires, etcd's Go client logs in again with the metadata of its renewal stream.
test('a login for a JWT is served as long as no other voter is healthy', async () => {
  const keyFile = join(folderWith({ key: 'k'.repeat(32) }), 'key')
  const { node, client } = await started(`jwt,sign-method=HS256,priv-key=${keyFile}`)
  const root = { name: 'root', password: 'secret' }
  await client.call('Auth/UserAdd', root)
  await client.call('Auth/UserGrantRole', { user: 'root', role: 'root' })
  await client.call('Auth/AuthEnable', {})
  const logIn = async (): Promise<unknown> => client.call('Auth/Authenticate', root, { hasleader: 'true' })
  node.replica.problem = problem

  node.replica.peerHealth = [{ id: 'another', condition: 'disk-stalled' }]
  expect(await logIn()).toHaveProperty('token')

  node.replica.peerHealth = [{ id: 'another', condition: 'healthy' }]
  expect(await logIn()).toMatchObject({ error: noLeader })
})

test('a waiting lock ends without a leader if it requires one, and always if the member cannot apply entries', async () => {
  const { node, client } = await started()
  // Lease 1 holds the lock, and leases 2 and 3 wait for it.
  for (const ID of ['1', '2', '3']) await client.call('Lease/LeaseGrant', { ID, TTL: '100' })
  await client.call('Lock/Lock', { name: 'TA==', lease: '1' })

  const requiring = client.call('Lock/Lock', { name: 'TA==', lease: '2' }, { hasleader: 'true' })
  const notRequiring = client.call('Lock/Lock', { name: 'TA==', lease: '3' })
  const { waiting } = node.etcd.watches
  await until(() => waiting.size === 2)

  node.replica.leader = undefined
  expect(await requiring).toMatchObject({ error: noLeader })
  expect(waiting.size).toBe(1)

  node.replica.problem = problem
  expect(await notRequiring).toMatchObject({ error: noLeader })
  // A waiting lock watches the key ahead of it. No such watch is left behind.
  expect(node.etcd.watches.watches.count).toBe(0)
})
