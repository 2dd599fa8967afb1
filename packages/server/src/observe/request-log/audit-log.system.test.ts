import { Unknown } from 'synod/internal/core'
import { expect, test } from 'vitest'
import { bytes, DirectCalls } from '../../../test/fixtures/direct-calls.ts'
import { recordsIn, temporaryLogPath } from '../../../test/fixtures/observe/audit-files.ts'
import { noLeader, silent } from '../../../test/fixtures/one-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import type { AuditLogSettings } from '../../config/audit-settings.ts'
import { etcdRoutes } from '../../etcd/routes.ts'
import { AuditFile } from './audit-file.ts'
import { AuditLog } from './audit-log.ts'
import { withMonitors } from './monitors.ts'

// The audit log says who changed what and with which outcome, and contains no secrets.
//
// `calls` calls the routes of one node directly, as the client 192.0.2.1:5000. Its `enableAuth` adds the users root and
// app, both with the password "secret". app has no permissions. `logIn(name, password)` makes later calls as that user.

const put = '/etcdserverpb.KV/Put'
const range = '/etcdserverpb.KV/Range'
const deleteRange = '/etcdserverpb.KV/DeleteRange'
const txn = '/etcdserverpb.KV/Txn'

/** Starts a node with an audit log. `finish` closes the log, and returns its records. */
async function startAuditedNode(
  settings: Partial<AuditLogSettings> = {},
): Promise<{ node: OneNode; calls: DirectCalls; finish: () => Promise<Record<string, unknown>[]> }> {
  const node = await startedNode({ bcryptCost: 4 })
  const file = temporaryLogPath()
  const log = new AuditLog(
    node.etcd,
    { file, reads: false, prefixes: [], ...settings },
    new AuditFile(file, silent),
    silent,
  )
  const finish = async (): Promise<Record<string, unknown>[]> => {
    await log.close()
    return recordsIn(file)
  }
  return { node, calls: new DirectCalls(withMonitors(etcdRoutes(node.etcd), [log])), finish }
}

test('writes, logins and denied requests are recorded with their user, and without secrets', async () => {
  const { calls, finish } = await startAuditedNode()

  await calls.enableAuth()
  await calls.logIn('root')
  const { token } = calls
  await calls.call(put, { key: bytes('app/a'), value: bytes('secret') })
  await calls.call(range, { key: bytes('app/a') })
  await calls.call(deleteRange, { key: bytes('app/'), rangeEnd: bytes('app0') })
  await calls.call('/etcdserverpb.Lease/LeaseGrant', { id: 0xabn, ttl: 600 })
  await calls.call('/etcdserverpb.Lease/LeaseGrant', { ttl: 600 })
  await calls.call('/etcdserverpb.Auth/UserChangePassword', { name: 'root', password: 'another secret' })
  // A login with the name and the password swapped must not reveal the password.
  await calls.logIn('secret', 'app')
  await calls.logIn('app')
  await calls.call(range, { key: bytes('app/a') })

  const records = await finish()
  expect(records).toMatchObject([
    { method: 'Auth/UserAdd', targetUser: 'root', outcome: 'ok' },
    { method: 'Auth/UserAdd', targetUser: 'app' },
    { method: 'Auth/UserGrantRole', targetUser: 'root', role: 'root' },
    { method: 'Auth/AuthEnable' },
    { method: 'Auth/Authenticate', user: 'root', outcome: 'ok' },
    { method: 'KV/Put', member: 'm1', client: '192.0.2.1:5000', user: 'root', key: 'app/a', revision: 2 },
    { method: 'KV/DeleteRange', user: 'root', key: 'app/', rangeEnd: 'app0', deleted: 1, revision: 3, outcome: 'ok' },
    { method: 'Lease/LeaseGrant', lease: '00000000000000ab' },
    { method: 'Lease/LeaseGrant', lease: expect.stringMatching(/^[\da-f]{16}$/) },
    { method: 'Auth/UserChangePassword', user: 'root', targetUser: 'root' },
    { method: 'Auth/Authenticate', outcome: 'denied' },
    { method: 'Auth/Authenticate', user: 'app', outcome: 'ok' },
    { method: 'KV/Range', user: 'app', key: 'app/a', outcome: 'denied', error: 'etcdserver: permission denied' },
  ])
  for (const secret of ['secret', token]) expect(JSON.stringify(records)).not.toContain(secret)
})

test('a transaction is recorded with the branch that ran, and only if that branch writes', async () => {
  const { calls, finish } = await startAuditedNode()
  const key = bytes('k')
  // Target 0 is VERSION, and result 0 is EQUAL. The version is 0 only while the key does not exist, so the second call
  // only reads.
  const compare = [{ key, target: 0, result: 0, version: 0 }]
  const create = { compare, success: [{ requestPut: { key } }], failure: [{ requestRange: { key } }] }

  await calls.call(txn, create)
  await calls.call(txn, create)
  await calls.call(txn, { ...create, failure: [{ requestTxn: { success: [{ requestDeleteRange: { key } }] } }] })

  expect(await finish()).toMatchObject([
    { succeeded: true, revision: 2, operations: [{ type: 'compare' }, { type: 'put', key: 'k' }] },
    { succeeded: false, revision: 3, operations: [{ type: 'compare' }, { type: 'delete', key: 'k' }] },
  ])
})

test('a write with a large response is recorded with its branch and its number of deleted keys', async () => {
  const { calls, finish } = await startAuditedNode()
  const key = bytes('k')
  const value = new Uint8Array(100_000)

  await calls.call(txn, { success: [{ requestPut: { key, value } }, { requestRange: { key } }] })
  await calls.call(deleteRange, { key, prevKv: true })

  expect(await finish()).toMatchObject([
    { method: 'KV/Txn', succeeded: true, revision: 2, operations: [{ type: 'put' }, { type: 'get' }] },
    { method: 'KV/DeleteRange', deleted: 1, revision: 3 },
  ])
})

test('rejected and unknown writes are told apart, and a client that leaves does not hide its write', async () => {
  const { node, calls, finish } = await startAuditedNode()

  // The first write is rejected.
  node.replica.failure = noLeader
  await calls.call(put, { key: bytes('k') })

  // The second has an unknown outcome.
  node.replica.failure = new Unknown('no response', { code: 'timeout' })
  await calls.call(put, { key: bytes('k') })

  // The third is applied after its client has left.
  node.replica.failure = undefined
  const abandoned = calls.call(put, { key: bytes('k') })
  calls.cancel()
  await abandoned

  // The log is closed before this abandoned write is applied.
  void calls.call(put, { key: bytes('k') })
  calls.cancel()

  expect((await finish()).map(({ outcome }) => outcome)).toEqual(['rejected', 'unknown', 'ok', 'unknown'])
})

test('prefixes select the requests whose keys may begin with them', async () => {
  const { calls, finish } = await startAuditedNode({ reads: true, prefixes: ['b/', 'x/'] })
  // A request without an end reads one key. The end '\0' means all keys from `key` on.
  const inside = [
    { key: 'b/' },
    { key: 'b/1' },
    { key: 'a', end: 'b/1' },
    { key: 'a', end: '\0' },
    { key: 'b/9', end: 'c' },
    { key: 'c', end: 'z' },
  ]
  const outside = [
    { key: 'b' },
    { key: 'b0' },
    { key: 'a', end: 'b/' },
    { key: 'b0', end: 'x' },
    { key: 'y', end: '\0' },
  ]

  for (const { key, end = '' } of [...inside, ...outside])
    await calls.call(range, { key: bytes(key), rangeEnd: bytes(end) })
  // A request that has no keys is recorded whatever the prefixes are.
  await calls.call('/etcdserverpb.Auth/RoleAdd', { name: 'r' })

  expect(await finish()).toMatchObject([...inside.map(({ key }) => ({ key })), { role: 'r' }])
})
