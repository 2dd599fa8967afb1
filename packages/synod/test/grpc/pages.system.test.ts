/** Tests of "pages": HTTP/2 requests to the gRPC server that are not gRPC calls. Node's own client sends them. */
import { connect as connectHttp2, constants, type ClientHttp2Session } from 'node:http2'
import { afterEach, expect, test } from 'vitest'
import type { Pages, PageRequest, ServeOptions } from '../../src/grpc/index.ts'
import { atEnd, channelTo, closeAll, start } from '../fixtures/grpc/sample-servers.ts'
import { eventually } from '../fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

interface PageResponse {
  readonly status: number
  readonly headers: Readonly<Record<string, unknown>>
  readonly body: Buffer
}

function connectTo(port: number): ClientHttp2Session {
  const client = connectHttp2(`http://127.0.0.1:${port}`)
  atEnd(() => client.destroy())
  return client
}

async function fetchPage(
  client: ClientHttp2Session,
  headers: Record<string, string>,
  body?: Buffer,
): Promise<PageResponse> {
  return new Promise((resolve, reject) => {
    const stream = client.request(headers, { endStream: body === undefined })
    const chunks: Buffer[] = []
    let received: Record<string, unknown> = {}
    stream.on('response', (fields) => (received = fields))
    stream.on('data', (chunk: Buffer) => chunks.push(chunk))
    stream.on('error', reject)
    stream.on('end', () =>
      resolve({ status: Number(received[':status']), headers: received, body: Buffer.concat(chunks) }),
    )
    if (body !== undefined) stream.end(body)
  })
}

/** Responds with the request's body, and names its method and path in a header. */
const echo: Pages = {
  bodyBytesMax: 3_000_000,
  answer: (request) => request.respond(201, { 'x-asked': `${request.method} ${request.path}` }, request.body),
}

/** Starts a server that passes every page request to `pages`, and also has the gRPC method /t.T/Echo. */
async function startWithPages(pages: Pages, options: Partial<ServeOptions> = {}): ReturnType<typeof start> {
  const defaultLimits = {}
  return start(defaultLimits, { pages, ...options })
}

test('pages of any length are served alongside calls on one connection', async () => {
  const { port, server } = await startWithPages(echo)
  const client = connectTo(port)
  const post = { ':method': 'POST', ':path': '/a/b?c=d', 'content-type': 'application/json' }

  for (const length of [0, 3, 100_000, 2_500_000]) {
    const body = Buffer.alloc(length, 'x')
    const response = await fetchPage(client, post, body)
    expect(response).toMatchObject({ status: 201, headers: { 'x-asked': 'POST /a/b?c=d' } })
    expect(response.body.equals(body)).toBe(true)
  }
  expect(await fetchPage(client, { ':path': '/' })).toMatchObject({ status: 201, headers: { 'x-asked': 'GET /' } })

  const call = { ':method': 'POST', ':path': '/t.T/Echo', 'content-type': 'application/grpc', te: 'trailers' }
  // A gRPC message: a flag for compression, a length of 1 in four bytes, and the byte 7.
  const framed = Buffer.from([0, 0, 0, 0, 1, 7])
  expect((await fetchPage(client, call, framed)).body).toEqual(framed)

  // Pages are not counted as gRPC calls.
  expect(server.counters.methods.reduce((sum, { started }) => sum + started, 0)).toBe(1)
  expect(server.counters.streamsOpen).toBe(0)
})

test('a server without pages refuses a GET with status 405', async () => {
  const { port } = await start()
  expect(await fetchPage(connectTo(port), { ':path': '/' })).toMatchObject({ status: 405 })
})

test('a body or header list that is too large is refused with an HTTP status', async () => {
  const { port, server } = await startWithPages({ ...echo, bodyBytesMax: 1000 })
  const client = connectTo(port)

  const bodyTooLarge = await fetchPage(client, { ':method': 'POST' }, Buffer.alloc(1001))
  const headersTooLarge = await fetchPage(client, { 'x-long': 'y'.repeat(20_000) })
  const bodyAtLimit = await fetchPage(client, { ':method': 'POST' }, Buffer.alloc(1000))

  expect(bodyTooLarge.status).toBe(413)
  expect(headersTooLarge.status).toBe(431)
  expect(bodyAtLimit.status).toBe(201)
  expect(server.counters.limitHits).toMatchObject({ message_size: 1, header_list: 1 })
})

test('an error in a page handler is logged and returns status 500', async () => {
  const errors: string[] = []
  const log = { debug: () => {}, info: () => {}, warn: () => {}, error: (text: string) => void errors.push(text) }
  const answer = (): never => {
    throw new Error('on purpose')
  }
  const { port } = await startWithPages({ ...echo, answer }, { log })

  expect(await fetchPage(connectTo(port), { ':path': '/' })).toMatchObject({ status: 500 })
  expect(errors).toEqual(['a handler failed'])
})

test('a page handler is notified when its client cancels, and its response is dropped', async () => {
  const kept: PageRequest[] = []
  let closed = 0
  const answer = (request: PageRequest): void => {
    kept.push(request)
    request.onClose(() => closed++)
  }
  const { port } = await startWithPages({ ...echo, answer })
  const client = connectTo(port)
  const stream = client.request({ ':path': '/' })
  stream.on('error', () => {})
  await eventually(() => kept.length === 1)

  stream.close(constants.NGHTTP2_CANCEL)
  await eventually(() => closed === 1)
  expect(kept[0]?.isOver).toBe(true)

  // A late response does no harm.
  kept[0]?.respond(200, {}, Buffer.from('late'))
  const channel = channelTo(port)
  expect(await channel.unary('/t.T/Echo', Uint8Array.of(1))).toEqual(Buffer.from([1]))
})
