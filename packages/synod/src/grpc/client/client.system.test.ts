// Tests of the gRPC client against Synod's server and against node:http2, and of Synod's server against grpc-js. They
// use real sockets on the loopback interface.
//
// `channelTo(port)` creates Synod's client, which connects in the background. A failed call's `mayHaveBeenSent` is
// false only if the server has certainly not processed it, so that it is safe to send again.
import http2 from 'node:http2'
import net from 'node:net'
import { Client, credentials, Metadata, type ServiceError } from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import { Code, GrpcError, type GrpcChannel, type GrpcServer, type Limits, type Unary } from '../index.ts'
import { atEnd, channelTo, closeAll, listening } from '../../../test/fixtures/grpc/sample-servers.ts'

afterEach(closeAll)

/** A gRPC status that only a handler produces, so `Code` does not have it. */
const failedPrecondition = 9

/**
 * Starts a server with five methods. `Echo` returns its request, `Meta` reports a call's token and deadline, `Fail`
 * fails with `failedPrecondition`, `Never` does not respond, and `Large` responds with as many bytes as requested.
 */
async function start(limits: Partial<Limits> = {}): Promise<{ server: GrpcServer; port: number }> {
  return listening({
    limits,
    routes: new Map([
      ['/t.T/Echo', { unary: (call: Unary, request: Uint8Array) => call.respond(request) }],
      [
        '/t.T/Meta',
        { unary: (call: Unary) => call.respond(Buffer.from(`${call.metadata('token')} ${call.deadline}`)) },
      ],
      [
        '/t.T/Fail',
        // The message has characters that gRPC must percent-encode.
        { unary: (call: Unary) => call.fail(failedPrecondition, 'nö, 100%', { 'synod-outcome': 'rejected' }) },
      ],
      ['/t.T/Never', { unary: () => {} }],
      [
        '/t.T/Large',
        {
          unary: (call: Unary, request: Uint8Array) =>
            call.respond(new Uint8Array(Buffer.from(request).readUInt32BE()).fill(7)),
        },
      ],
    ]),
  })
}

/** Returns the error with which a call fails. Throws if it succeeds. */
async function failureOf(promise: Promise<unknown>): Promise<GrpcError> {
  const outcome = await promise.then(
    () => undefined,
    (error: unknown) => error,
  )
  if (!(outcome instanceof GrpcError)) throw new Error('a GrpcError was expected', { cause: outcome })
  return outcome
}

test('a channel closes after its last stream ID, and a later call is certainly not sent', async () => {
  const { port } = await start()
  const channel = channelTo(port)
  await channel.ready()

  // Skip ahead, so that two stream IDs are left. A client's IDs are odd, and end at 2^31 - 1.
  Object.assign(channel, { nextStreamId: 0x7fff_fffd })

  expect(await channel.unary('/t.T/Echo', Buffer.from('a'))).toEqual(Buffer.from('a'))
  expect(channel.closed).toBe(false)

  const last = channel.unary('/t.T/Echo', Buffer.from('b'))
  expect(channel.closed).toBe(true)

  expect(await failureOf(channel.unary('/t.T/Echo', Buffer.from('c')))).toMatchObject({
    code: Code.unavailable,
    mayHaveBeenSent: false,
    message: expect.stringContaining('connect again'),
  })
  expect(await last).toEqual(Buffer.from('b'))
})

/**
 * Makes a call that must time out, with the request "marker". If the timeout does not work, the channel is closed much
 * later, so that the call fails with `Code.cancelled` instead of hanging.
 */
async function failureAfterTimeout(channel: GrpcChannel, timeout: number, path: string): Promise<GrpcError> {
  const timer = setTimeout(() => channel.close(), 20 * timeout)
  const failure = await failureOf(channel.unary(path, Buffer.from('marker'), { timeout }))
  clearTimeout(timer)
  return failure
}

async function listenOnFreePort(server: net.Server): Promise<number> {
  await new Promise<void>((resolve) => void server.listen(0, '127.0.0.1', resolve))
  atEnd(() => void server.close())
  const address = server.address()
  return typeof address === 'object' && address !== null ? address.port : 0
}

/** The request for which `Large` responds with this many bytes. */
function sizeRequest(bytes: number): Buffer {
  const wanted = Buffer.alloc(4)
  wanted.writeUInt32BE(bytes)
  return wanted
}

describe('our client and our server', () => {
  test('many concurrent calls each get their own response', async () => {
    const { port } = await start()
    const channel = channelTo(port)

    const answers = await Promise.all(
      Array.from({ length: 1000 }, (_, i) => channel.unary('/t.T/Echo', Buffer.from(`${i}`))),
    )

    expect(answers.map((answer) => Buffer.from(answer).toString())).toEqual(answers.map((_, i) => `${i}`))
  })

  test("calls above the server's concurrency limit are queued", async () => {
    const { port } = await start({ concurrentStreamsMax: 3 })
    const channel = channelTo(port)
    // After one call, the client knows the server's limit.
    await channel.unary('/t.T/Echo', Buffer.alloc(1))

    const answers = await Promise.all(
      Array.from({ length: 100 }, () => channel.unary('/t.T/Echo', Buffer.alloc(100_000))),
    )

    expect(answers.every((answer) => answer.length === 100_000)).toBe(true)
  })

  test("a call's metadata and deadline reach the handler, and invalid metadata is rejected", async () => {
    const { port } = await start()
    const channel = channelTo(port)
    // Connect first, because the timeout also runs while connecting.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    for (const token of ['a', 'a', 'b']) {
      const response = await channel.unary('/t.T/Meta', Buffer.alloc(0), { metadata: { token }, timeout: 5000 })
      expect(Buffer.from(response).toString()).toBe(`${token} 5000`)
    }

    await expect(channel.unary('/t.T/Meta', Buffer.alloc(0), { metadata: { Token: 'x' } })).rejects.toThrow(
      'use lower-case letters',
    )
    await expect(channel.unary('/t.T/Meta', Buffer.alloc(0), { metadata: { token: 'ö' } })).rejects.toThrow(
      'not printable ASCII',
    )
  })

  test('an error has its code, message and trailers', async () => {
    const { port } = await start()

    const error = await failureOf(channelTo(port).unary('/t.T/Fail', Buffer.alloc(0)))
    expect(error).toMatchObject({ code: failedPrecondition, message: 'nö, 100%', mayHaveBeenSent: true })
    expect(error.trailers.get('synod-outcome')).toBe('rejected')
  })

  test('an unknown method and an oversized request fail with their own codes', async () => {
    const { port } = await start()

    const unknown = await failureOf(channelTo(port).unary('/t.T/Nope', Buffer.alloc(0)))
    // The default limit is 2 MiB.
    const oversized = await failureOf(channelTo(port).unary('/t.T/Echo', Buffer.alloc(2_200_000)))

    expect(unknown).toMatchObject({ code: Code.unimplemented })
    expect(oversized).toMatchObject({ code: Code.resourceExhausted })
  })

  test('large messages pass in both directions', async () => {
    const { port } = await start({ messageBytesMax: 16 * 1024 * 1024 })
    const channel = channelTo(port)

    expect((await channel.unary('/t.T/Large', sizeRequest(20_000_000))).length).toBe(20_000_000)

    // Two large calls at once, each with its own byte value, so that mixed frames would show.
    const [ones, twos] = await Promise.all([
      channel.unary('/t.T/Echo', Buffer.alloc(8_000_000, 1)),
      channel.unary('/t.T/Echo', Buffer.alloc(5_000_000, 2)),
    ])
    expect(Buffer.alloc(8_000_000, 1).equals(ones)).toBe(true)
    expect(Buffer.alloc(5_000_000, 2).equals(twos)).toBe(true)
  })

  test('draining ends the channel without losing a call', async () => {
    const { server, port } = await start()
    const channel = channelTo(port)
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    // These calls leave before the client has read the server's GOAWAY, so they must still be served.
    const drained = server.drain(5000)
    const answers = await Promise.all(Array.from({ length: 50 }, () => channel.unary('/t.T/Echo', Buffer.alloc(0))))
    expect(answers.length).toBe(50)

    await drained
    expect(channel.closed).toBe(true)
    expect(await failureOf(channel.unary('/t.T/Echo', Buffer.alloc(0)))).toMatchObject({
      code: Code.unavailable,
      mayHaveBeenSent: false,
    })
  })
})

describe('a failed call reports whether it may have been sent', () => {
  test('not sent if no server is listening', async () => {
    const { server, port } = await start()
    await server.close()

    expect(await failureOf(channelTo(port).unary('/t.T/Echo', Buffer.alloc(0)))).toMatchObject({
      code: Code.unavailable,
      mayHaveBeenSent: false,
    })
  })

  test('possibly sent if the connection is lost later', async () => {
    const { server, port } = await start()
    const channel = channelTo(port)
    const inFlight = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0)))
    // Once a later call has its response, the server has received the first one.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    await server.close()
    expect(await inFlight).toMatchObject({ code: Code.unavailable, mayHaveBeenSent: true })
  })

  test('not sent if it times out while connecting', async () => {
    const { server, port } = await start()

    const channel = channelTo(port)
    const late = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { timeout: 1 }))
    await Promise.resolve()
    // Block until the timeout has passed. Timers run before socket events.
    const blockedUntil = performance.now() + 10
    while (performance.now() < blockedUntil);

    expect(await late).toMatchObject({ code: Code.deadlineExceeded, mayHaveBeenSent: false })

    // The connection completes afterward, and the call that timed out is not sent on it.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    expect(server.counters.streamsOpen).toBe(0)
  })

  test('not sent if the server hangs up or stays silent before its SETTINGS', async () => {
    // The server resets the first connection, and never responds on the second.
    const received: Buffer[] = []
    const server = net.createServer((socket) => {
      socket.on('data', (chunk: Buffer) => received.push(chunk))
      if (received.length === 0) socket.once('data', () => socket.resetAndDestroy())
      atEnd(() => void socket.destroy())
    })
    const port = await listenOnFreePort(server)

    const cut = await failureOf(channelTo(port).unary('/t.T/Echo', Buffer.from('marker')))
    expect(cut).toMatchObject({ code: Code.unavailable, mayHaveBeenSent: false })
    expect(cut.message).toContain('it may require TLS')

    const silent = await failureAfterTimeout(channelTo(port), 50, '/t.T/Echo')
    expect(silent).toMatchObject({ code: Code.deadlineExceeded, mayHaveBeenSent: false })

    // Neither request reached the server.
    expect(Buffer.concat(received).includes('marker')).toBe(false)
  })

  test('not sent if the server speaks another protocol, which the error describes', async () => {
    for (const [firstBytes, explanation] of [
      ['HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n', 'to an HTTPS server.'],
      ['HTTP/1.1 502 Bad Gateway\r\n\r\n', 'HTTP/1.1 502 Bad Gateway'],
      // A TLS alert record.
      ['\u0015\u0003\u0001\u0000\u0002\u0002\u0046', 'the server requires TLS: use https://'],
    ] as const) {
      const server = net.createServer((socket) => {
        socket.on('error', () => undefined)
        socket.resume()
        socket.end(firstBytes)
      })

      const error = await failureOf(channelTo(await listenOnFreePort(server)).unary('/t.T/Echo', Buffer.alloc(0)))
      expect(error).toMatchObject({ code: Code.unavailable, mayHaveBeenSent: false })
      expect(error.message).toContain(explanation)
    }
  })

  test('not sent if it times out while the server is at its concurrency limit', async () => {
    const { port } = await start({ concurrentStreamsMax: 1 })
    const channel = channelTo(port)

    // The first call takes the only stream that the server allows, and never gets a response.
    const first = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0)))
    const second = await failureAfterTimeout(channel, 50, '/t.T/Echo')

    expect(second).toMatchObject({ code: Code.deadlineExceeded, mayHaveBeenSent: false })
    channel.close()
    await first
  })

  test('not sent if aborted while queued, and possibly sent if aborted later', async () => {
    const { server, port } = await start()
    const channel = channelTo(port)
    const abort = new AbortController()
    const { signal } = abort

    // The channel is still connecting, so the call is queued.
    const queued = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { signal }))
    abort.abort()
    expect(await queued).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: false })

    // The signal is already aborted when the call is made.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    const alreadyAborted = await failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { signal }))
    expect(alreadyAborted).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: false })

    // The server has the request when the call is aborted.
    const laterAbort = new AbortController()
    const inFlight = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0), { signal: laterAbort.signal }))
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    laterAbort.abort()
    expect(await inFlight).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: true })

    // The server has ended the aborted call too.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))
    expect(server.counters.streamsOpen).toBe(0)
  })

  test('possibly sent if its channel is closed', async () => {
    const { port } = await start()
    const channel = channelTo(port)
    const inFlight = failureOf(channel.unary('/t.T/Never', Buffer.alloc(0)))
    // Once a later call has its response, the server has received the first one.
    await channel.unary('/t.T/Echo', Buffer.alloc(0))

    channel.close()
    expect(await inFlight).toMatchObject({ code: Code.cancelled, mayHaveBeenSent: true })
  })
})

describe('our client and a node:http2 server', () => {
  /** Starts a node:http2 server with small windows, which calls `answer` for each complete request. */
  async function channelToNodeServer(
    answer: (stream: http2.ServerHttp2Stream, headers: http2.IncomingHttpHeaders, body: Buffer) => void,
  ): Promise<GrpcChannel> {
    const server = http2.createServer({ settings: { initialWindowSize: 1000 } })
    server.on('stream', (stream: http2.ServerHttp2Stream, headers) => {
      const pieces: Buffer[] = []
      stream.on('error', () => {})
      stream.on('data', (piece: Buffer) => pieces.push(piece))
      stream.on('end', () => answer(stream, headers, Buffer.concat(pieces)))
    })
    return channelTo(await listenOnFreePort(server))
  }

  test('requests larger than the windows arrive, and trailers are understood', async () => {
    const channel = await channelToNodeServer((stream, headers, body) => {
      stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true })
      stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
      const isEcho = headers[':path'] === '/t.T/Echo' && headers['te'] === 'trailers'
      // Five zeros are an empty message, which fails the check below if the headers were wrong.
      stream.end(isEcho ? body : Buffer.alloc(5))
    })

    for (const length of [0, 100, 300_000]) {
      expect((await channel.unary('/t.T/Echo', Buffer.alloc(length))).length).toBe(length)
    }
  })

  test('a call that the server refused was not processed', async () => {
    const channel = await channelToNodeServer((stream) => stream.close(http2.constants.NGHTTP2_REFUSED_STREAM))

    expect(await failureOf(channel.unary('/t.T/Echo', Buffer.alloc(3)))).toMatchObject({
      code: Code.unavailable,
      mayHaveBeenSent: false,
    })
  })

  test.each<[string, (stream: http2.ServerHttp2Stream) => void, number]>([
    ['an HTTP status', (stream) => stream.respond({ ':status': 503 }, { endStream: true }), Code.unavailable],
    ['a reset', (stream) => stream.close(http2.constants.NGHTTP2_INTERNAL_ERROR), Code.internal],
    [
      'half a message',
      (stream) => {
        stream.respond({ ':status': 200 }, { waitForTrailers: true })
        stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
        // The prefix announces nine bytes, and only one follows.
        stream.end(Buffer.from([0, 0, 0, 0, 9, 1]))
      },
      Code.internal,
    ],
    [
      'no trailers',
      (stream) => {
        stream.respond({ ':status': 200 })
        // An empty message, which is only its prefix of five zeros.
        stream.end(Buffer.alloc(5))
      },
      Code.unknown,
    ],
  ])('%s instead of a response is an error', async (_, answer, code) => {
    const channel = await channelToNodeServer(answer)

    expect(await failureOf(channel.unary('/t.T/Echo', Buffer.alloc(3)))).toMatchObject({ code, mayHaveBeenSent: true })
  })
})

describe('grpc-js and our server', () => {
  function call(
    client: Client,
    path: string,
    message: Buffer,
    metadata: Metadata = new Metadata(),
    deadlineMs = 10_000,
  ): Promise<Buffer> {
    const identity = (bytes: Buffer): Buffer => bytes
    return new Promise((resolve, reject) => {
      client.makeUnaryRequest(
        path,
        identity,
        identity,
        message,
        metadata,
        { deadline: Date.now() + deadlineMs },
        (error, answer) => {
          if (error === null && answer !== undefined) resolve(answer)
          else reject(error ?? new Error('neither an error nor an answer'))
        },
      )
    })
  }

  function clientTo(port: number): Client {
    // -1 removes grpc-js's limit on the size of a response.
    const client = new Client(`127.0.0.1:${port}`, credentials.createInsecure(), {
      'grpc.max_receive_message_length': -1,
    })
    atEnd(() => client.close())
    return client
  }

  async function errorOf(promise: Promise<unknown>): Promise<ServiceError> {
    return promise.then(
      () => Promise.reject(new Error('an error was expected')),
      (error: ServiceError) => error,
    )
  }

  async function startWithClient(): Promise<Client> {
    const { port } = await start({ messageBytesMax: 8 * 1024 * 1024 })
    return clientTo(port)
  }

  test('concurrent calls each get their own response', async () => {
    const client = await startWithClient()

    const answers = await Promise.all(
      Array.from({ length: 200 }, (_, i) => call(client, '/t.T/Echo', Buffer.from(`${i}`))),
    )
    expect(answers.map(String)).toEqual(answers.map((_, i) => `${i}`))
  })

  test('metadata and the deadline reach the handler', async () => {
    const client = await startWithClient()
    const metadata = new Metadata()
    metadata.set('token', 'secret')
    expect(String(await call(client, '/t.T/Meta', Buffer.alloc(0), metadata))).toMatch(/^secret \d+/)
  })

  test('a failure has its code, message and trailers', async () => {
    const client = await startWithClient()

    const failure = await errorOf(call(client, '/t.T/Fail', Buffer.alloc(0)))

    expect(failure).toMatchObject({ code: failedPrecondition, details: 'nö, 100%' })
    expect(failure.metadata.get('synod-outcome')).toEqual(['rejected'])
  })

  test('an unknown method, a missed deadline and an oversized request fail with their own codes', async () => {
    const client = await startWithClient()

    expect(await errorOf(call(client, '/t.T/Nope', Buffer.alloc(0)))).toMatchObject({
      code: Code.unimplemented,
      details: 'unknown method Nope for service t.T',
    })

    const deadlineMs = 30
    const late = await errorOf(call(client, '/t.T/Never', Buffer.alloc(0), new Metadata(), deadlineMs))
    expect(late).toMatchObject({ code: Code.deadlineExceeded })

    expect(await errorOf(call(client, '/t.T/Echo', Buffer.alloc(9_000_000)))).toMatchObject({
      code: Code.resourceExhausted,
    })

    // The connection still carries large messages in both directions.
    expect((await call(client, '/t.T/Large', sizeRequest(10_000_000))).length).toBe(10_000_000)
    expect((await call(client, '/t.T/Echo', Buffer.alloc(8_000_000))).length).toBe(8_000_000)
  })

  test('an unknown bidirectional stream fails with code 12, however late it is closed', async () => {
    const { port } = await start()
    const client = clientTo(port)
    const identity = (bytes: Buffer): Buffer => bytes
    const stream = client.makeBidiStreamRequest('/etcdserverpb.Watch/Watch', identity, identity)

    stream.write(Buffer.alloc(10))
    const error = await new Promise<ServiceError>(
      (resolve) => void stream.on('error', (failure) => resolve(failure as ServiceError)),
    )

    expect(error).toMatchObject({ code: Code.unimplemented, details: 'unknown service etcdserverpb.Watch' })

    stream.end()
    expect(String(await call(client, '/t.T/Echo', Buffer.from('still here')))).toBe('still here')
  })
})
