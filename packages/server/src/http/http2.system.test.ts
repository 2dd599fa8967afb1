import { once } from 'node:events'
import { request } from 'node:http'
import type { IncomingMessage } from 'node:http'
import { connect } from 'node:http2'
import type { ClientHttp2Session } from 'node:http2'
import { createInterface } from 'node:readline'
import { expect, onTestFinished, test } from 'vitest'
import { askHttp } from '../../test/fixtures/ask-http.ts'
import { startedNode } from '../../test/fixtures/started-node.ts'

// Goal: all endpoints and the gateway work the same over HTTP/2, as some proxies use it, as over HTTP/1.1. Method: the
// same requests over both, on the client port and on a metrics port. The gateway is etcd's JSON API, under /v3.
// `node.complaints` lists the warnings and errors that the server has logged.

interface Answer {
  readonly status: number
  readonly contentType: string
  readonly text: string
}

function session(port: number): ClientHttp2Session {
  const client = connect(`http://127.0.0.1:${port}`)
  onTestFinished(() => client.destroy())
  return client
}

async function askHttp2(
  client: ClientHttp2Session,
  method: string,
  path: string,
  body = '',
  headers: Readonly<Record<string, string>> = {},
): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const stream = client.request({ ':method': method, ':path': path, ...headers }, { endStream: body === '' })
    let text = ''
    let status = 0
    let contentType = ''

    stream.on('response', (responseHeaders) => {
      status = responseHeaders[':status'] ?? 0
      contentType = responseHeaders['content-type'] ?? ''
    })
    stream.setEncoding('utf8')
    stream.on('data', (chunk: string) => (text += chunk))
    stream.on('error', reject)
    stream.on('end', () => resolve({ status, contentType, text }))

    if (body !== '') stream.end(body)
  })
}

/** The gateway takes bytes in base64. */
const key = btoa('foo')
const put = JSON.stringify({ key, value: btoa('bar') })

const requests = [
  { method: 'GET', path: '/health' },
  { method: 'HEAD', path: '/health' },
  { method: 'GET', path: '/readyz?verbose' },
  { method: 'GET', path: '/version' },
  { method: 'DELETE', path: '/version' },
  { method: 'GET', path: '/' },
  { method: 'GET', path: '/', headers: { accept: 'text/html' } },
  { method: 'GET', path: '/nope' },
  { method: 'POST', path: '/v3/kv/range', body: JSON.stringify({ key }) },
  { method: 'POST', path: '/v3/kv/range', body: '{' },
  { method: 'POST', path: '/v3/kv/put', body: put, headers: { origin: 'http://evil.example' } },
  { method: 'POST', path: '/v3/lease/keepalive', body: '{"ID":1}{"ID":2}' },
  { method: 'POST', path: '/v3/nope', body: '{}' },
]

test('responses over HTTP/2 match those over HTTP/1.1', async () => {
  const node = await startedNode()
  const client = session(node.port)
  expect(await askHttp2(client, 'POST', '/v3/kv/put', put)).toMatchObject({ status: 200 })

  for (const { method, path, body, headers } of requests) {
    const { status, contentType, text } = await askHttp(node.port, method, path, body, headers)
    expect(await askHttp2(client, method, path, body, headers), `${method} ${path}`).toEqual({
      status,
      contentType,
      text,
    })
  }
  expect(node.complaints).toEqual([])
})

test('the metrics are served over HTTP/2', async () => {
  const node = await startedNode()

  const { text } = await askHttp2(session(node.port), 'GET', '/metrics')

  expect(text).toContain('process_cpu_seconds_total')
  expect(node.complaints).toEqual([])
})

test('a body that is too large is refused over HTTP/2', async () => {
  const node = await startedNode()

  const { status } = await askHttp2(session(node.port), 'POST', '/v3/kv/put', 'x'.repeat(4_000_000))

  expect(status).toBe(413)
  expect(node.complaints).toEqual([])
})

test('a metrics port serves its endpoints over HTTP/2 too, but no RPCs', async () => {
  const node = await startedNode()
  // Open a metrics port, which the system chooses.
  const { port } = await node.web.listen('127.0.0.1', 0)
  const client = session(port)

  expect(await askHttp2(client, 'GET', '/livez')).toMatchObject({ status: 200, text: 'ok\n' })
  expect(await askHttp2(client, 'POST', '/v3/kv/put', put)).toMatchObject({ status: 404 })
  // The store is still empty.
  expect(node.etcd.member.store.revision).toBe(1)
})

test('a watch sends each event at once on its own line, and ends when its client disconnects', async () => {
  const node = await startedNode()
  const client = session(node.port)
  const body = JSON.stringify({ create_request: { key } })

  // One watch over each version of HTTP.
  const http1 = request({ port: node.port, method: 'POST', path: '/v3/watch', agent: false })
  http1.end(body)
  const [response] = (await once(http1, 'response')) as [IncomingMessage]
  const http2 = client.request({ ':method': 'POST', ':path': '/v3/watch' }).end(body)

  for (const stream of [response, http2]) {
    const lines = createInterface(stream)[Symbol.asyncIterator]()
    const next = async (): Promise<unknown> => JSON.parse((await lines.next()).value ?? '') as unknown
    expect(await next()).toMatchObject({ result: { created: true } })

    for (const value of [btoa('a'), btoa('b')]) {
      await askHttp(node.port, 'POST', '/v3/kv/put', JSON.stringify({ key, value }))
      expect(await next()).toMatchObject({ result: { events: [{ kv: { key, value } }] } })
    }

    expect(node.etcd.watches.watches.count).toBeGreaterThan(0)
    stream.destroy()
  }

  await expect.poll(() => node.etcd.watches.watches.count).toBe(0)
  expect(node.complaints).toEqual([])
})
