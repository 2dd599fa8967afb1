import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { askHttp } from '../../../test/fixtures/ask-http.ts'
import { EtcdClient } from '../../../test/fixtures/etcd-client.ts'
import { recordsIn, temporaryLogPath } from '../../../test/fixtures/observe/audit-files.ts'
import { configFor } from '../../../test/fixtures/one-node.ts'
import { RealNode } from '../../../test/fixtures/real-node.ts'
import { checkAuditFile } from './audit-file.ts'

// The --audit-log-* flags are validated, and a real member that is started with them records requests of every kind.

test('wrong settings are refused with their flag', () => {
  expect(() => configFor('m1', { auditLogReads: true })).toThrow('need --audit-log-file')
  expect(() => configFor('m1', { auditLogFile: 'f', auditLogPrefixes: 'a,' })).toThrow('has an empty prefix')
  expect(() => checkAuditFile(join(temporaryLogPath(), 'missing'))).toThrow(/^--audit-log-file .* cannot be written/)
})

test('a real member records gateway requests, snapshots, and allowed and denied watches', async () => {
  const auditLogFile = temporaryLogPath()
  const node = await new RealNode({ auditLogFile, auditLogReads: true, bcryptCost: 4 }).start()
  onTestFinished(async () => node.stop())
  const client = new EtcdClient(node.port)
  onTestFinished(() => client.close())
  const firstResponse = async (op: string, request: Parameters<EtcdClient['call']>[1]): Promise<unknown> => {
    const stream = client.stream(op)
    stream.send(request)
    return stream.next(60_000)
  }

  await askHttp(node.port, 'POST', '/v3/kv/put', JSON.stringify({ key: btoa('k') }))
  await firstResponse('Watch/Watch', { createRequest: { key: btoa('k') } })
  await askHttp(node.port, 'POST', '/v3/maintenance/snapshot', '{}')

  // Once authentication is enabled, a watch without a login is denied.
  await client.call('Auth/UserAdd', { name: 'root', password: 'secret' })
  await client.call('Auth/UserGrantRole', { user: 'root', role: 'root' })
  await client.call('Auth/AuthEnable', {})
  await firstResponse('Watch/Watch', { createRequest: { key: btoa('l') } })
  client.close()
  await node.halt()

  const isSetup = (method: unknown): boolean => /^(Cluster|Auth)/.test(String(method))
  const records = recordsIn(auditLogFile).filter(({ method }) => !isSetup(method))
  expect(records).toMatchObject([
    { method: 'KV/Put', client: expect.stringMatching(/^127\.0\.0\.1:\d+$/), key: 'k', revision: 2, outcome: 'ok' },
    { method: 'Watch/Watch', key: 'k', outcome: 'ok' },
    { method: 'Maintenance/Snapshot', outcome: 'ok' },
    { method: 'Watch/Watch', key: 'l', outcome: 'denied' },
  ])
})
