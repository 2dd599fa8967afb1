import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { EtcdClient } from '../../test/fixtures/etcd-client.ts'
import { noLeader } from '../../test/fixtures/one-node.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { method } from '../proto/interface.ts'
import type { MethodPath } from '../proto/message-types.ts'
import { gatewayRoutes, rpcs } from './rpcs.ts'
import { methodOnly } from './summaries.ts'
import { methodOf } from './summary-fields.ts'

// Goal: the properties of the table in rpcs.ts that the compiler cannot check. auth/access.system.test.ts checks the
// permissions.

test('no two rows have the same JSON path', () => {
  const pathsInTable = [...rpcs.values()].flatMap((rpc) => rpc.json.map((path) => `/v3/${path}`))

  // A duplicate would appear only once among the map's keys.
  expect([...gatewayRoutes.keys()]).toEqual(pathsInTable)
})

/** The string literals that name an RPC or a service, by gRPC path, by its name in logs, or by JSON path. */
function rpcNamesIn(source: string): string[] {
  const names = new Set([...rpcs].flatMap(([path, { json }]) => json.concat(methodOf({ path }))))
  const commentLine = /^\s*(?:\/\/|\/?\*).*$/gm
  // A name or path between quotes, or at the start of a template literal, up to its first `$`.
  const quotedName = /['`]([\w./]+)['`$]/g
  const withoutComments = source.replaceAll(commentLine, '')
  const literals = Array.from(withoutComments.matchAll(quotedName), ([, text = '']) => text)

  const grpcPath = /^\/(?:grpc|\w+pb)\./
  return literals.filter((text) => grpcPath.test(text) || names.has(text.replace(/^\/v3\//, '')))
}

test('no code that serves calls names an RPC: it reads a column of the table instead', () => {
  const clientsAndTests = /^(?:cli|study|simulation)\/|\.test\.ts$/
  const root = join(import.meta.dirname, '..')

  const filesThatNameRpcs = globSync('**/*.ts', { cwd: root }).filter(
    (path) => !clientsAndTests.test(path) && rpcNamesIn(readFileSync(join(root, path), 'utf8')).length > 0,
  )

  expect(filesThatNameRpcs.toSorted()).toEqual(['etcd/rpcs.ts', 'proto/schema.ts'])
})

test.each(['/v3lockpb.Lock/Lock', '/grpc.', 'KV/Put', 'kv/range', '/v3/kv/txn'])(
  'the search for RPC names finds %s',
  (name) => {
    expect(rpcNamesIn(`const special = new Set(['${name}'])`)).toEqual([name])
  },
)

test('every write whose request has fields is summarized', () => {
  // `methodOnly` is the summary that logs the method's name and nothing of the request.
  const unsummarized = [...rpcs]
    .filter(([, { kind, summary }]) => kind === 'write' && summary === methodOnly)
    .map(([path]) => path as MethodPath)
    .filter((path) => method(path).request.byNumber.size > 0)

  // Downgrade is always refused.
  expect(unsummarized).toEqual(['/etcdserverpb.Maintenance/Downgrade'])
})

// A lagging member may not know yet that authentication is on. So it must first do a read that the leader confirms, and
// here that read fails.
test.each([
  ['KV/Compact', { revision: '1' }],
  ['Maintenance/Alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }],
  ['Cluster/MemberAdd', { peerURLs: ['http://127.0.0.1:1'] }],
  ['Cluster/MemberUpdate', { peerURLs: ['http://127.0.0.1:1'] }],
  ['Cluster/MemberRemove', {}],
  ['Cluster/MemberPromote', {}],
])('%s is not proposed until the leader has confirmed that authentication is off', async (rpc, request) => {
  const { port, replica } = await startedNode()
  const client = new EtcdClient(port)
  onTestFinished(() => client.close())
  vi.spyOn(replica, 'read').mockImplementation((context) => context.failed(noLeader))

  expect(await client.call(rpc, request)).toMatchObject({ error: { message: 'etcdserver: no leader' } })
})
