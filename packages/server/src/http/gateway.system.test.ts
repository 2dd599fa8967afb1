import { once } from 'node:events'
import { createServer, type AddressInfo } from 'node:net'
import { describe, expect, test } from 'vitest'
import type { Unary } from 'synod/internal/grpc'
import { EtcdClient } from '../../test/fixtures/etcd-client.ts'
import { silent } from '../../test/fixtures/one-node.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { grpcCodes } from '../../test/fixtures/grpc-codes.ts'
import { putBody } from '../../test/fixtures/http/gateway-requests.ts'
import { Web } from './web.ts'

// The gateway, which is etcd's JSON API over HTTP, passes requests and their headers to the gRPC handlers, unless they
// come from a web page. `startedNode` gives a server with the real API, but with a fake replica in place of a cluster.

describe('the gateway', () => {
  test('shares its handlers and data with gRPC', async () => {
    const node = await startedNode()
    const client = new EtcdClient(node.port)

    await askHttp(node.port, 'POST', '/v3/kv/put', putBody)

    expect(await client.call('KV/Range', { key: btoa('foo') })).toMatchObject({ kvs: [{ value: btoa('bar') }] })
    client.close()
  })

  test('hashkv reports -1 as the compacted revision before the first compaction', async () => {
    const { url } = await startedNode()
    const response = await fetch(`${url}/v3/maintenance/hashkv`, { method: 'POST', body: '{}' })
    expect(await response.json()).toMatchObject({ compact_revision: '-1' })
  })
})

describe('request headers', () => {
  test('metadata comes from headers: the token without a prefix, the rest with one', async () => {
    const node = await startedNode()

    // Build a second HTTP server (`Web`), whose only gRPC handler records the call's metadata and then fails the call.
    const seen: object[] = []
    const unary = (call: Unary): void => {
      seen.push({
        path: call.path,
        token: call.metadata('token'),
        hasLeader: call.metadata('hasleader'),
        notSent: call.metadata('nosuch'),
      })
      call.fail(grpcCodes.unauthenticated, 'etcdserver: invalid auth token')
    }
    const routes = new Map([['/etcdserverpb.KV/Put', { unary }]])

    const options = { etcd: node.etcd, routes, messageBytesMax: 1e6, budget: node.budget, log: silent }
    const noMetrics = async (): Promise<never> => Promise.reject(new Error('no client asks'))
    const web = new Web(options, noMetrics)
    const server = createServer((socket) => web.take(socket, new Uint8Array())).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = server.address() as AddressInfo

    const headers = { 'Grpc-Metadata-HasLeader': 'true', authorization: 'abc.7' }
    expect(await askHttp(port, 'POST', '/v3/kv/put', putBody, headers)).toMatchObject({
      status: 401,
      text: '{"code":16,"message":"etcdserver: invalid auth token"}',
    })

    expect(seen).toEqual([{ path: '/etcdserverpb.KV/Put', token: 'abc.7', hasLeader: 'true', notSent: undefined }])

    // A method without a route is not implemented.
    expect((await askHttp(port, 'POST', '/v3/kv/range', putBody)).status).toBe(501)

    await web.drain(0)
    server.close()
  })

  test('pitfall W4: a foreign web page cannot write', async () => {
    const node = await startedNode()

    // A browser adds the header `origin` to a page's POST, and sends `text/plain` without asking the server first. So
    // the gateway refuses every origin that `--cors` does not list, even its own.
    for (const origin of ['http://evil.example', `http://127.0.0.1:${node.port}`, 'null']) {
      const headers = { origin, 'content-type': 'text/plain' }
      expect(await askHttp(node.port, 'POST', '/v3/kv/put', putBody, headers)).toMatchObject({ status: 403 })
    }

    const revisionOfEmptyStore = 1
    expect(node.etcd.member.store.revision).toBe(revisionOfEmptyStore)
  })
})
