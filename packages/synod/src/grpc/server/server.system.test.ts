// Tests of unary calls to the gRPC server, made with node:http2 so that a test can also send invalid requests. In a
// response, `status` is the HTTP status, and `code` is the gRPC status.
import http2 from 'node:http2'
import net from 'node:net'
import { afterEach, expect, test } from 'vitest'
import type { Logger } from '../../core/index.ts'
import { Code, serve, type GrpcServer, type ServeOptions, type Unary } from '../index.ts'
import { atEnd, closeAll, listening } from '../../../test/fixtures/grpc/sample-servers.ts'

/** A gRPC status that only a handler produces, so `Code` does not have it. */
const failedPrecondition = 9
/** A message's prefix is a compressed flag of one byte, and a length of four. */
const prefixLength = 5
const compressed = 1

const errors: string[] = []
const log: Logger = { debug: () => {}, info: () => {}, warn: () => {}, error: (message) => void errors.push(message) }

afterEach(async () => {
  await closeAll()
  errors.length = 0
})

/** `Later` echoes after a delay, `Never` does not respond, and `Large` responds with as many sevens as requested. */
const routes: ServeOptions['routes'] = new Map([
  ['/test.Echo/Echo', { unary: (call: Unary, request: Uint8Array) => call.respond(request) }],
  [
    '/test.Echo/Later',
    {
      unary(call: Unary, request: Uint8Array) {
        const copy = request.slice()
        setTimeout(() => call.respond(copy), 5)
      },
    },
  ],
  [
    '/test.Echo/Fail',
    { unary: (call: Unary) => call.fail(failedPrecondition, 'müßig 100%', { 'synod-outcome': 'rejected' }) },
  ],
  [
    '/test.Echo/Throw',
    {
      unary() {
        throw new Error('a defect')
      },
    },
  ],
  ['/test.Echo/Never', { unary: () => {} }],
  [
    '/test.Echo/Large',
    {
      unary: (call: Unary, request: Uint8Array) =>
        call.respond(new Uint8Array(Buffer.from(request).readUInt32BE()).fill(7)),
    },
  ],
  [
    '/test.Echo/Meta',
    {
      unary(call: Unary) {
        const isLoopbackPeer = /^127\.0\.0\.1:\d+$/.test(call.peer)
        const metadata = `${call.metadata('token')} ${call.metadata('none')}`
        call.respond(Buffer.from(`${call.path} ${metadata} ${call.deadline} ${isLoopbackPeer}`))
      },
    },
  ],
])

async function start(options: Partial<ServeOptions> = {}): Promise<{ server: GrpcServer; port: number }> {
  return listening({ routes, log, ...options })
}

function connectTo(port: number, options: http2.ClientSessionOptions = {}): http2.ClientHttp2Session {
  const client = http2.connect(`http://127.0.0.1:${port}`, options)
  client.on('error', () => {})
  atEnd(() => client.destroy())
  return client
}

interface Answer {
  status: number
  code: number | undefined
  message: string
  /** The response's headers and trailers together. */
  fields: Record<string, unknown>
  body: Buffer
  /** The HTTP/2 error code with which the stream was closed. */
  reset: number | undefined
}

/** Adds gRPC's prefix: the compressed flag and the length. */
function framed(message: Uint8Array, flag = 0): Buffer {
  const bytes = Buffer.alloc(prefixLength + message.length)
  bytes[0] = flag
  bytes.writeUInt32BE(message.length, 1)
  bytes.set(message, prefixLength)
  return bytes
}

/** Sends `body` unchanged. With `end: false`, the stream stays open. */
function request(
  client: http2.ClientHttp2Session,
  path: string,
  body: Uint8Array | undefined,
  headers: http2.OutgoingHttpHeaders = {},
  { end = true } = {},
): Promise<Answer> {
  return new Promise((resolve) => {
    const stream = client.request({
      ':method': 'POST',
      ':path': path,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    })

    const pieces: Buffer[] = []
    let responseHeaders: http2.IncomingHttpHeaders = {}
    let trailers: http2.IncomingHttpHeaders = {}
    stream.on('response', (fields) => (responseHeaders = fields))
    stream.on('trailers', (fields) => (trailers = fields))
    stream.on('data', (piece: Buffer) => pieces.push(piece))
    stream.on('error', () => {})

    stream.on('close', () => {
      const allFields: http2.IncomingHttpHeaders = { ...responseHeaders, ...trailers }
      const code = allFields['grpc-status']
      resolve({
        status: Number(allFields[':status']),
        code: code === undefined ? undefined : Number(code),
        message: [allFields['grpc-message'] ?? ''].flat().join(''),
        fields: allFields,
        body: Buffer.concat(pieces),
        reset: stream.rstCode,
      })
    })

    if (body !== undefined) stream.write(body)
    if (end) stream.end()
  })
}

test('a unary call returns its message and status 0', async () => {
  const { port } = await start()
  const client = connectTo(port)

  for (const path of ['/test.Echo/Echo', '/test.Echo/Later', '/test.Echo/Echo']) {
    const answer = await request(client, path, framed(Buffer.from('hello')))
    expect(answer).toMatchObject({ status: 200, code: Code.ok, body: framed(Buffer.from('hello')) })
    expect(answer.fields['content-type']).toBe('application/grpc')
  }
})

test('concurrent calls on one connection each get their own response', async () => {
  const { port } = await start()
  const client = connectTo(port)
  const names = Array.from({ length: 500 }, (_, i) => Buffer.from(`call ${i}`))

  const answers = await Promise.all(
    names.map((name, i) => request(client, i % 3 === 0 ? '/test.Echo/Later' : '/test.Echo/Echo', framed(name))),
  )

  expect(answers.map(({ body }) => body)).toEqual(names.map((name) => framed(name)))
})

test('a failure carries its code, its text and its trailers', async () => {
  const { port } = await start()

  const answer = await request(connectTo(port), '/test.Echo/Fail', framed(Buffer.alloc(0)))

  expect(answer).toMatchObject({ status: 200, code: failedPrecondition, message: 'm%C3%BC%C3%9Fig 100%25' })
  expect(answer.fields['synod-outcome']).toBe('rejected')
})

test('an error in a handler is logged and returns code 13, without affecting other calls', async () => {
  const { port } = await start()
  const client = connectTo(port)

  expect(await request(client, '/test.Echo/Throw', framed(Buffer.alloc(0)))).toMatchObject({
    code: Code.internal,
    message: 'internal error',
  })
  expect(errors).toEqual(['a handler failed'])

  expect(await request(client, '/test.Echo/Echo', framed(Buffer.alloc(0)))).toMatchObject({ code: Code.ok })
})

test('a handler can read the metadata, deadline and peer', async () => {
  const { port } = await start()

  const answer = await request(connectTo(port), '/test.Echo/Meta', framed(Buffer.alloc(0)), {
    token: 'abc',
    'grpc-timeout': '1500m',
  })

  expect(answer.body.subarray(prefixLength).toString()).toBe('/test.Echo/Meta abc undefined 1500 true')
})

test.each([
  ['/test.Echo/Nope', 'unknown method Nope for service test.Echo'],
  ['/nope.Nope/Nope', 'unknown service nope.Nope'],
  ['/nope', 'malformed method name: "/nope"'],
])('%s fails with code 12', async (path, message) => {
  const { port } = await start()
  expect(await request(connectTo(port), path, framed(Buffer.alloc(0)))).toMatchObject({
    status: 200,
    code: Code.unimplemented,
    message,
  })
})

test('an unknown streaming call fails before the client has finished sending', async () => {
  const { port } = await start()
  const client = connectTo(port)

  const answer = await request(client, '/etcdserverpb.Watch/Watch', framed(Buffer.alloc(10)), {}, { end: false })

  expect(answer).toMatchObject({
    code: Code.unimplemented,
    message: 'unknown service etcdserverpb.Watch',
    reset: http2.constants.NGHTTP2_NO_ERROR,
  })

  expect(await request(client, '/test.Echo/Echo', framed(Buffer.alloc(0)))).toMatchObject({ code: Code.ok })
})

// Each case has a name, the request's body, its extra headers, and the expected response.
test.each([
  ['no message', undefined, {}, { code: Code.internal, message: 'the request has no message' }],
  ['half a prefix', Buffer.from([0, 0]), {}, { code: Code.internal }],
  ['half a message', Buffer.from([0, 0, 0, 0, 9, 1]), {}, { code: Code.internal }],
  ['two messages', Buffer.concat([framed(Buffer.alloc(1)), framed(Buffer.alloc(1))]), {}, { code: Code.internal }],
  [
    'a compressed message',
    framed(Buffer.alloc(1), compressed),
    { 'grpc-encoding': 'gzip' },
    { code: Code.unimplemented, message: 'grpc: Decompressor is not installed for grpc-encoding "gzip"' },
  ],
  [
    'a message compressed by nothing',
    framed(Buffer.alloc(1), compressed),
    {},
    { code: Code.internal, message: 'grpc: compressed flag set with identity or empty encoding' },
  ],
  ['a wrong content-type', framed(Buffer.alloc(1)), { 'content-type': 'application/json' }, { status: 415 }],
  ['GET', undefined, { ':method': 'GET' }, { status: 405 }],
  [
    'a malformed deadline',
    framed(Buffer.alloc(1)),
    { 'grpc-timeout': '1 hour' },
    { status: 400, code: Code.internal, message: 'malformed grpc-timeout: "1 hour"' },
  ],
])('%s is refused with a reason', async (_, body, headers, expected) => {
  const { port } = await start()
  const client = connectTo(port)

  expect(await request(client, '/test.Echo/Echo', body, headers)).toMatchObject(expected)
  expect(await request(client, '/test.Echo/Echo', framed(Buffer.alloc(1)))).toMatchObject({ code: Code.ok })
})

test('a message at the limit is accepted, and a larger one is refused with its size and the limit', async () => {
  const { port } = await start()
  const client = connectTo(port)
  const limit = 2 * 1024 * 1024

  const whole = await request(client, '/test.Echo/Echo', framed(Buffer.alloc(limit, 5)))
  expect(whole.code).toBe(Code.ok)
  expect(whole.body.equals(framed(Buffer.alloc(limit, 5)))).toBe(true)

  // The size and the error text are those in a recorded transcript of etcd (testdata/etcd-api/limits.jsonl).
  expect(await request(client, '/test.Echo/Echo', framed(Buffer.alloc(limit + 4104)))).toMatchObject({
    code: Code.resourceExhausted,
    message: 'grpc: received message larger than max (2101256 vs. 2097152)',
  })

  // Send more than the connection's window of 4 MiB. This would hang if the refused bytes still counted against it.
  for (let i = 0; i < 6; i++)
    expect((await request(client, '/test.Echo/Echo', framed(Buffer.alloc(1024 * 1024)))).code).toBe(Code.ok)
})

test('large responses pass concurrently through the smallest windows', async () => {
  const { port } = await start()
  const client = connectTo(port, { settings: { initialWindowSize: 1000 } })
  const sizes = [300_000, 10, 100_000, 65_536]

  const answers = await Promise.all(
    sizes.map((size) => {
      const wanted = Buffer.alloc(4)
      wanted.writeUInt32BE(size)
      return request(client, '/test.Echo/Large', framed(wanted))
    }),
  )

  const codesAndSizes = answers.map(({ body, code }) => [code, body.length - prefixLength])
  expect(codesAndSizes).toEqual(sizes.map((size) => [Code.ok, size]))
  expect(answers.every(({ body }) => body.subarray(prefixLength).every((byte) => byte === 7))).toBe(true)
})

test('a response pauses while its window is negative, and resumes when it grows', async () => {
  const { port } = await start()
  const client = connectTo(port)
  const wanted = Buffer.alloc(4)
  wanted.writeUInt32BE(400_000)

  const pending = request(client, '/test.Echo/Large', framed(wanted))
  // Lowering this setting also shrinks the window of the open stream, below zero if bytes have already been sent.
  for (const initialWindowSize of [0, 100_000, 1, 65_535]) client.settings({ initialWindowSize })

  const answer = await pending
  expect(answer.body.length).toBe(prefixLength + 400_000)
})

test('a client without a header table gets the same responses', async () => {
  const { port } = await start()
  const client = connectTo(port, { settings: { headerTableSize: 0 } })

  for (let i = 0; i < 3; i++) {
    expect(await request(client, '/test.Echo/Echo', framed(Buffer.alloc(3)))).toMatchObject({ code: Code.ok })
    expect(await request(client, '/test.Echo/Fail', framed(Buffer.alloc(3)))).toMatchObject({
      code: failedPrecondition,
    })
  }
})

test('a call fails with code 4 at its deadline, and a later response is dropped', async () => {
  const calls: Unary[] = []
  const { port } = await start({
    routes: new Map([['/test.Echo/Keep', { unary: (call: Unary) => void calls.push(call) }]]),
  })

  const answer = await request(connectTo(port), '/test.Echo/Keep', framed(Buffer.alloc(0)), { 'grpc-timeout': '20m' })

  expect(answer).toMatchObject({ code: Code.deadlineExceeded, message: 'context deadline exceeded' })
  expect(calls.map(({ cancelled }) => cancelled)).toEqual([true])

  // Neither of these may throw.
  calls[0]?.respond(Buffer.alloc(1))
  calls[0]?.fail(Code.cancelled, 'late')
})

test('a client can cancel a call, and a later response is dropped', async () => {
  const calls: Unary[] = []
  const { port } = await start({
    routes: new Map([['/test.Echo/Keep', { unary: (call: Unary) => void calls.push(call) }], ...routes]),
  })
  const client = connectTo(port)

  const stream = client.request({ ':method': 'POST', ':path': '/test.Echo/Keep', 'content-type': 'application/grpc' })
  stream.on('error', () => {})
  stream.end(framed(Buffer.alloc(0)))
  // Once a later call has its response, the server has handled all earlier frames.
  await request(client, '/test.Echo/Echo', framed(Buffer.alloc(0)))
  expect(calls.map(({ cancelled }) => cancelled)).toEqual([false])

  stream.close(http2.constants.NGHTTP2_CANCEL)
  await request(client, '/test.Echo/Echo', framed(Buffer.alloc(0)))
  expect(calls.map(({ cancelled }) => cancelled)).toEqual([true])

  calls[0]?.respond(Buffer.alloc(1))
  expect(await request(client, '/test.Echo/Echo', framed(Buffer.alloc(0)))).toMatchObject({ code: Code.ok })
})

test('a drain completes calls in flight, accepts no new ones, and closes the connections', async () => {
  const { server, port } = await start()
  const client = connectTo(port)
  const goaway = new Promise((resolve) => client.once('goaway', resolve))
  const pending = Array.from({ length: 20 }, () => request(client, '/test.Echo/Later', framed(Buffer.from('x'))))
  // Once a later call has its response, the server has received the pending ones.
  await request(client, '/test.Echo/Echo', framed(Buffer.alloc(0)))

  const drained = server.drain(5000)
  const answers = await Promise.all(pending)
  expect(answers.map(({ code }) => code)).toEqual(pending.map(() => Code.ok))
  await goaway
  await drained

  expect(server.connections).toBe(0)
  const connected = async (): Promise<unknown> =>
    new Promise((resolve, reject) => net.connect(port, '127.0.0.1', () => resolve('connected')).on('error', reject))
  // Poll, because a child process that another test is just starting briefly holds a copy of the listening socket.
  await expect.poll(async () => connected().catch(String)).toContain('ECONNREFUSED')
})

test('a drain closes the connections after its grace period', async () => {
  const { server, port } = await start()
  const pending = request(connectTo(port), '/test.Echo/Never', framed(Buffer.alloc(0)))
  // This round trip gives the first call time to arrive.
  await request(connectTo(port), '/test.Echo/Echo', framed(Buffer.alloc(0)))

  await server.drain(50)

  // The call was cut off, so it has no status.
  expect((await pending).code).toBeUndefined()
  expect(server.connections).toBe(0)
})

test('a connection with another protocol gets an error, or is handed over with its first bytes', async () => {
  const get = 'GET /health HTTP/1.1\r\nhost: x\r\n\r\n'
  const sendHttp1 = (port: number): Promise<string> =>
    new Promise((resolve) => {
      let text = ''
      const socket = net.connect(port, '127.0.0.1', () => socket.write(get))
      socket.on('data', (piece: Buffer) => (text += piece.toString()))
      socket.on('close', () => resolve(text))
    })

  const plain = await start()
  expect(await sendHttp1(plain.port)).toMatch(/^HTTP\/1\.1 400 /)

  const shared = await start({ other: (socket, first) => void socket.end(`saw ${first.toString()}`) })
  expect(await sendHttp1(shared.port)).toBe(`saw ${get}`)
})

test('listening fails if the address is in use', async () => {
  const { port } = await start()
  const second = serve({ routes, log })
  await expect(second.listen('127.0.0.1', port)).rejects.toThrow('EADDRINUSE')
})
