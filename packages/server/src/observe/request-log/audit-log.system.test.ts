import { mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Unknown } from 'synod/internal/core'
import { expect, onTestFinished, test } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { bytes, DirectCalls } from '../../../test/fixtures/direct-calls.ts'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { configFor, noLeader, silent } from '../../../test/fixtures/one-node.ts'
import type { OneNode } from '../../../test/fixtures/one-node.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { startedNode } from '../../../test/fixtures/started-node.ts'
import type { AuditLogSettings } from '../../config/audit-settings.ts'
import { etcdRoutes } from '../../etcd/routes.ts'
import { AuditFile, checkAuditFile } from './audit-file.ts'
import { AuditLog } from './audit-log.ts'
import { withMonitors } from './monitors.ts'

// Goal: the audit log says who changed what, has no secrets, and never hides a gap. Method: call the routes of one node,
// and read the file.
// `calls` calls the routes directly, as the client 192.0.2.1:5000. Its `enableAuth` adds the users root and app, both
// with the password "secret". app has no permissions. `logIn(name, password)` makes later calls as that user.

const put = '/etcdserverpb.KV/Put'
const range = '/etcdserverpb.KV/Range'
const deleteRange = '/etcdserverpb.KV/DeleteRange'
const txn = '/etcdserverpb.KV/Txn'

function newPath(): string {
  const folder = mkdtempSync(join(tmpdir(), 'synod-audit-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  return join(folder, 'audit.jsonl')
}

function recordsIn(path: string): Record<string, unknown>[] {
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1)
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>)
}

/** Starts a node with an audit log. `finish` closes the log, and returns its records. */
async function audited(
  settings: Partial<AuditLogSettings> = {},
): Promise<{ node: OneNode; calls: DirectCalls; finish: () => Promise<Record<string, unknown>[]> }> {
  const node = await startedNode({ bcryptCost: 4 })
  const file = newPath()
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
  const { calls, finish } = await audited()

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
  const { calls, finish } = await audited()
  const key = bytes('k')
  // This compares the key's version with 0. It holds only while the key does not exist, so the second call only reads.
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
  const { calls, finish } = await audited()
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
  const { node, calls, finish } = await audited()

  // A rejected write, one without an outcome, and one that is applied after its client has left.
  for (const failure of [noLeader, new Unknown('no response', { code: 'timeout' }), undefined]) {
    node.replica.failure = failure
    const response = calls.call(put, { key: bytes('k') })
    if (failure === undefined) calls.cancel()
    await response
  }

  // The log is closed before this abandoned write is applied.
  void calls.call(put, { key: bytes('k') })
  calls.cancel()

  expect((await finish()).map(({ outcome }) => outcome)).toEqual(['rejected', 'unknown', 'ok', 'unknown'])
})

test('prefixes select the requests whose keys may begin with them', async () => {
  const { calls, finish } = await audited({ reads: true, prefixes: ['b/', 'x/'] })
  // Each entry is a key, and optionally the end of its range.
  const inside = [['b/'], ['b/1'], ['a', 'b/1'], ['a', '\0'], ['b/9', 'c'], ['c', 'z']] as const
  const outside = [['b'], ['b0'], ['a', 'b/'], ['b0', 'x'], ['y', '\0']] as const

  for (const [key, end = ''] of [...inside, ...outside])
    await calls.call(range, { key: bytes(key), rangeEnd: bytes(end) })
  await calls.call('/etcdserverpb.Auth/RoleAdd', { name: 'r' })

  expect((await finish()).map(({ key, role }) => key ?? role)).toEqual([...inside.map(([key]) => key), 'r'])
})

test('a renamed file is replaced, and records that had to be dropped are counted in the log', async () => {
  const path = newPath()
  const errors: string[] = []
  // Only 16 bytes may wait, which is two records.
  const waitingBytesMax = 16
  const file = new AuditFile(path, { ...silent, error: (message) => void errors.push(message) }, waitingBytesMax)
  file.append({ n: 1 })
  await file.flush()

  // The file is rotated, and a directory in its place makes every write fail.
  renameSync(path, `${path}.1`)
  mkdirSync(path)
  for (const n of [2, 3, 4, 5]) {
    file.append({ n })
    await file.flush()
  }
  expect(errors).toEqual([expect.stringContaining('cannot write the audit log'), expect.stringContaining('dropping')])

  rmSync(path, { recursive: true })
  await file.flush()
  file.append({ n: 6 })
  await file.close()

  expect(recordsIn(`${path}.1`)).toEqual([{ n: 1 }])
  expect(recordsIn(path)).toMatchObject([{ n: 2 }, { n: 3 }, { dropped: 2 }, { n: 6 }])
  expect(file.dropped).toBe(2)
})

test('wrong settings are refused with their flag', () => {
  expect(() => configFor('m1', { auditLogReads: true })).toThrow('need --audit-log-file')
  expect(() => configFor('m1', { auditLogFile: 'f', auditLogPrefixes: 'a,' })).toThrow('has an empty prefix')
  expect(() => checkAuditFile(join(newPath(), 'missing'))).toThrow(/^--audit-log-file .* cannot be written/)
})

test('a real member records gateway requests, snapshots, and allowed and denied watches', async () => {
  const auditLogFile = newPath()
  const node = await new RealNode({ auditLogFile, auditLogReads: true, bcryptCost: 4 }).start()
  onTestFinished(async () => node.stop())
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const ask = async (op: string, request: Parameters<EtcdClient['call']>[1]): Promise<unknown> => {
    const stream = client.stream(op)
    stream.send(request)
    return stream.next(60_000)
  }

  await askHttp(node.port, 'POST', '/v3/kv/put', JSON.stringify({ key: btoa('k') }))
  await ask('Watch/Watch', { createRequest: { key: btoa('k') } })
  await askHttp(node.port, 'POST', '/v3/maintenance/snapshot', '{}')

  // Once authentication is enabled, a watch without a login is denied.
  await client.call('Auth/UserAdd', { name: 'root', password: 'secret' })
  await client.call('Auth/UserGrantRole', { user: 'root', role: 'root' })
  await client.call('Auth/AuthEnable', {})
  await ask('Watch/Watch', { createRequest: { key: btoa('l') } })
  client.close()
  await node.halt()

  expect(recordsIn(auditLogFile).filter(({ method }) => !/^(Cluster|Auth)/.test(String(method)))).toMatchObject([
    { method: 'KV/Put', client: expect.stringMatching(/^127\.0\.0\.1:\d+$/), key: 'k', revision: 2, outcome: 'ok' },
    { method: 'Watch/Watch', key: 'k', outcome: 'ok' },
    { method: 'Maintenance/Snapshot', outcome: 'ok' },
    { method: 'Watch/Watch', key: 'l', outcome: 'denied' },
  ])
})
