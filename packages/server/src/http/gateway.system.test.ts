import { Agent, request } from 'node:http'
import { once } from 'node:events'
import { connect, createServer } from 'node:net'
import { setImmediate as nextTick } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { Rejected, Unknown } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { EtcdClient } from '../../test/fixtures/etcd-client.ts'
import { noLeader, silent } from '../../test/fixtures/one-node.ts'
import { httpLimitHits, startedNode } from '../../test/fixtures/started-node.ts'
import { askHttp, say } from '../../test/fixtures/ask-http.ts'
import { grpcCodes } from '../../test/fixtures/grpc-codes.ts'
import { statusOf } from './status.ts'
import { Web } from './web.ts'

// Goal: every HTTP/1.1 request on the client port is served or refused in order, next to gRPC, and none crashes the
// member. Method: real connections, some of which break the protocol, and small limits.
//
// `startedNode` gives a server with the real API, but with a fake replica in place of a cluster. Its arguments override
// the server's settings, its HTTP limits and its memory budget. If `replica.failure` is set, every operation fails with
// that error. `say(port, text)` sends raw text, and returns what the server has sent back.

const put = JSON.stringify({ key: btoa('foo'), value: btoa('bar') })

function countOccurrences(text: string, part: string): number {
  return text.split(part).length - 1
}

describe('the gateway', () => {
  test('shares its handlers and data with gRPC', async () => {
    const node = await startedNode()
    const client = new EtcdClient(node.port)

    await askHttp(node.port, 'POST', '/v3/kv/put', put)

    expect(await client.call('KV/Range', { key: btoa('foo') })).toMatchObject({ kvs: [{ value: btoa('bar') }] })
    client.close()
  })

  test('pitfall W3: a write with an unknown outcome is reported as such', async () => {
    const node = await startedNode()

    node.replica.failure = new Unknown('no answer in time', { code: 'timeout' })
    const unknown = await askHttp(node.port, 'POST', '/v3/kv/put', put)
    expect(unknown).toMatchObject({ status: 503, headers: { 'synod-outcome': 'unknown' } })
    expect(JSON.parse(unknown.text)).toEqual({ code: grpcCodes.unavailable, message: 'etcdserver: request timed out' })

    node.replica.failure = new Rejected('too many', { code: 'overloaded' })
    const rejected = await askHttp(node.port, 'POST', '/v3/kv/put', put)
    expect(rejected).toMatchObject({ status: 429, headers: { 'synod-outcome': 'rejected' } })
  })

  test('metadata comes from headers: the token without a prefix, the rest with one', async () => {
    const node = await startedNode()

    // A gateway of its own, whose only handler records the metadata.
    const seen: (string | undefined)[] = []
    const unary = (call: Unary): void => {
      seen.push(call.metadata('token'), call.metadata('hasleader'), call.metadata('nosuch'), call.path)
      call.fail(16, 'etcdserver: invalid auth token')
    }
    const routes = new Map([['/etcdserverpb.KV/Put', { unary }]])

    const options = { etcd: node.etcd, routes, messageBytesMax: 1e6, budget: node.budget, log: silent }
    const noMetrics = async (): Promise<never> => Promise.reject(new Error('no client asks'))
    const web = new Web(options, noMetrics)
    const server = createServer((socket) => web.take(socket, new Uint8Array())).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const { port } = Object(server.address()) as { port: number }

    const headers = { 'Grpc-Metadata-HasLeader': 'true', authorization: 'abc.7' }
    expect(await askHttp(port, 'POST', '/v3/kv/put', put, headers)).toMatchObject({
      status: 401,
      text: '{"code":16,"message":"etcdserver: invalid auth token"}',
    })

    expect(seen).toEqual(['abc.7', 'true', undefined, '/etcdserverpb.KV/Put'])

    // A method without a route is not implemented.
    expect((await askHttp(port, 'POST', '/v3/kv/range', put)).status).toBe(501)

    await web.drain(0)
    server.close()
  })

  test('pitfall W4: a foreign web page cannot write', async () => {
    const node = await startedNode()

    for (const origin of ['http://evil.example', `http://127.0.0.1:${node.port}`, 'null']) {
      const headers = { origin, 'content-type': 'text/plain' }
      expect(await askHttp(node.port, 'POST', '/v3/kv/put', put, headers)).toMatchObject({ status: 403 })
    }

    expect(node.etcd.member.store.revision).toBe(1)
  })

  test('every gRPC code maps to the same HTTP status as in etcd', () => {
    // gRPC has the codes 0 to 16, so the last one is unknown.
    expect(Array.from({ length: 18 }, (_, code) => statusOf(code))).toEqual([
      200, 499, 500, 400, 504, 404, 409, 403, 429, 400, 409, 400, 501, 500, 503, 500, 401, 500,
    ])
  })

  test('a failing handler produces an error response and a log line', async () => {
    const node = await startedNode()
    Object.defineProperty(node.replica, 'submit', {
      value: () => {
        throw new Error('on purpose')
      },
    })

    const { status, text, headers } = await askHttp(node.port, 'POST', '/v3/kv/put', put)

    expect({ status, text }).toEqual({ status: 500, text: '{"code":13,"message":"internal error"}' })
    expect(headers['synod-outcome']).toBe('unknown')
    expect(node.complaints.splice(0)).toEqual([expect.stringContaining('a handler failed')])
  })

  test('random bytes and JSON of the wrong shape crash nothing', async () => {
    const node = await startedNode()
    const bodies = [
      '\0\xff\xfe',
      '[[[[',
      '{"compare":[null,1,"x"]}',
      '{"success":[{"request_put":7}]}',
      '"'.repeat(5000),
    ]

    for (const path of ['kv/range', 'kv/put', 'kv/txn', 'lease/grant', 'cluster/member/add', 'maintenance/hashkv']) {
      for (const body of bodies)
        expect((await askHttp(node.port, 'POST', `/v3/${path}`, body)).status).toBeLessThan(500)
    }

    expect((await askHttp(node.port, 'POST', '/v3/kv/put', put)).status).toBe(200)
    expect(node.complaints).toEqual([])
  })
})

describe('connections', () => {
  test('the first bytes are not lost, however they are split', async () => {
    const node = await startedNode()
    const text = `POST /v3/kv/put HTTP/1.1\r\nhost: x\r\ncontent-length: ${put.length}\r\nconnection: close\r\n\r\n${put}`

    for (const cut of [1, 2, 3, 10, text.length - 3]) {
      const answer = await new Promise<string>((resolve) => {
        let received = ''
        const socket = connect(node.port, '127.0.0.1', () => {
          socket.write(text.slice(0, cut))
          setTimeout(() => socket.write(text.slice(cut)), 5)
        })
        socket.setNoDelay(true)
        socket.on('data', (chunk) => (received += chunk.toString()))
        socket.on('close', () => resolve(received))
      })
      expect(answer).toContain('HTTP/1.1 200 OK')
    }
  })

  test('input that is not HTTP gets an error, and the connection is closed', async () => {
    const node = await startedNode()
    // A client that begins a TLS handshake learns that the port has no TLS.
    expect(await say(node.port, '\x16\x03\x01\x02\x00\x01\x00')).toMatchObject({
      closed: true,
      text: expect.stringContaining('This port does not use TLS: use http://.'),
    })

    for (const bytes of ['PRI * HTTP/2.0\r\n\r\nXX\r\n\r\n', 'GET\r\n\r\n']) {
      expect(await say(node.port, bytes)).toMatchObject({
        closed: true,
        text: expect.stringContaining('400 Bad Request'),
      })
    }
  })

  test('HEAD returns the headers of GET, and other methods are refused', async () => {
    const node = await startedNode()
    const get = await askHttp(node.port, 'GET', '/health')
    const head = await askHttp(node.port, 'HEAD', '/health')

    expect({ ...head, headers: { ...head.headers, date: '' } }).toEqual({
      ...get,
      text: '',
      headers: { ...get.headers, date: '' },
    })

    expect(await askHttp(node.port, 'DELETE', '/version')).toMatchObject({
      status: 405,
      headers: { allow: 'GET, HEAD' },
    })
    expect((await askHttp(node.port, 'OPTIONS', '/v3/kv/put')).status).toBe(501)
  })

  test('draining completes requests in flight, and closes idle connections', async () => {
    const node = await startedNode()

    // Leave an idle connection open.
    const agent = new Agent({ keepAlive: true })
    const closed = Promise.withResolvers<void>()
    await new Promise<void>((answered) => {
      request({ port: node.port, path: '/livez', agent }, (response) => response.resume().on('end', answered))
        .on('socket', (socket) => socket.on('close', closed.resolve))
        .end()
    })

    // Start draining while a put is in flight.
    const inFlight = askHttp(node.port, 'POST', '/v3/kv/put', put)
    await new Promise<void>((resolve) => {
      const { replica } = node
      const submit = replica.submit.bind(replica)
      replica.submit = (...args) => {
        void node.web.drain(1000)
        resolve()
        setTimeout(() => submit(...args), 50)
      }
    })

    await closed.promise
    expect(await inFlight).toMatchObject({ status: 200, headers: { connection: 'close' } })
  })
})

describe('limits', () => {
  test('pitfall W8: a body that is too large is refused, whether its length was announced or not', async () => {
    const node = await startedNode({ maxRequestBytes: 2048 })
    const large = 'x'.repeat(3_000_000)

    const announced = await askHttp(node.port, 'POST', '/v3/kv/put', large)
    expect(announced).toMatchObject({ status: 413, contentType: 'application/json' })
    expect(JSON.parse(announced.text)).toMatchObject({
      code: grpcCodes.resourceExhausted,
      message: expect.stringContaining('larger than max (3000000 vs. '),
    })

    const chunked = await askHttp(node.port, 'POST', '/v3/kv/put', large, { 'transfer-encoding': 'chunked' })
    expect(chunked.status).toBe(413)

    const withExpect = await askHttp(node.port, 'POST', '/v3/kv/put', large, { expect: '100-continue' })
    expect(withExpect.status).toBe(413)

    expect(httpLimitHits(node)).toEqual({ http_body_bytes: 3 })
  })

  test('a message that exceeds the gRPC limit is refused with the gRPC error', async () => {
    const node = await startedNode({ maxRequestBytes: 1024 })
    const value = (bytes: number): string =>
      JSON.stringify({ key: btoa('z'), value: Buffer.alloc(bytes).toString('base64') })

    // The gRPC limit is 512 KiB above the request limit.
    const overGrpcLimit = await askHttp(node.port, 'POST', '/v3/kv/put', value(530 * 1024))
    expect(overGrpcLimit).toMatchObject({
      status: 429,
      text: expect.stringContaining('grpc: received message larger than max'),
    })

    const overRequestLimit = await askHttp(node.port, 'POST', '/v3/kv/put', value(2048))
    expect(overRequestLimit).toMatchObject({
      status: 400,
      text: expect.stringContaining('etcdserver: request is too large'),
    })
  })

  test('large bodies wait for memory instead of being refused', async () => {
    const node = await startedNode({}, {}, { totalBytesMax: 800_000 })
    const large = JSON.stringify({ key: btoa('z'), value: Buffer.alloc(300_000).toString('base64') })

    const answers = await Promise.all(Array.from({ length: 8 }, () => askHttp(node.port, 'POST', '/v3/kv/put', large)))

    expect(answers.map(({ status }) => status)).toEqual(Array.from({ length: 8 }, () => 200))
    expect(Object.keys(httpLimitHits(node))).toEqual(['http_waited'])
    await expect.poll(() => node.budget.usedBytes).toBe(0)
  })

  test('header size is limited', async () => {
    const node = await startedNode()
    const head = 'GET /livez HTTP/1.1\r\nhost: x\r\n'

    for (const extraHeaders of [`x: ${'y'.repeat(70_000)}`, 'x: y\r\n'.repeat(40_000)]) {
      expect((await say(node.port, `${head}${extraHeaders}\r\n\r\n`)).text).toContain(' 431 ')
    }

    expect((await askHttp(node.port, 'GET', '/livez', '', { x: 'y'.repeat(40_000) })).status).toBe(200)
  })

  test('the number of pipelined requests is limited', async () => {
    const node = await startedNode({}, { pipelinedMax: 8 })
    // The server closes the connection, so the test need not guess when the response ends.
    const { text, closed } = await say(node.port, 'GET /readyz HTTP/1.1\r\nhost: x\r\n\r\n'.repeat(100))

    expect({ ok: countOccurrences(text, ' 200 OK'), refused: countOccurrences(text, ' 429 '), closed }).toEqual({
      ok: 8,
      refused: 1,
      closed: true,
    })
  })
})

test('a gateway call that its client abandons is counted as cancelled, and not again when it fails', async () => {
  const node = await startedNode()
  node.replica.failure = noLeader

  const putRequest = request({ port: node.port, method: 'POST', path: '/v3/kv/put' }).on('error', () => undefined)
  // Hold the put back until its client has disconnected.
  const submit = node.replica.submit.bind(node.replica)
  const submitted = Promise.withResolvers<Parameters<typeof submit>>()
  node.replica.submit = (...args) => submitted.resolve(args)

  putRequest.end(put)
  const held = await submitted.promise
  putRequest.destroy()
  // `called` has the counters of each method that was called, and `handled` is indexed by gRPC's status code.
  const cancelled = 1
  await expect.poll(() => node.web.gateway.called[0]?.handled[cancelled]).toBe(1)

  // The put goes on, and fails in the next tick for lack of a leader, when its client is already gone.
  submit(...held)
  await nextTick()

  expect(node.web.gateway.called).toMatchObject([{ path: '/etcdserverpb.KV/Put', started: 1 }])
  const endedCalls = node.web.gateway.called[0]?.handled.reduce((sum, count) => sum + count)
  expect(endedCalls).toBe(1)
})

test('hashkv reports -1 as the compacted revision before the first compaction', async () => {
  const { url } = await startedNode()
  const response = await fetch(`${url}/v3/maintenance/hashkv`, { method: 'POST', body: '{}' })
  expect(await response.json()).toMatchObject({ compact_revision: '-1' })
})
