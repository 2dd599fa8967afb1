// Tests of the server's connection limits, path matching, protocol detection and counters. `dial` opens a raw socket,
// to which a test writes HTTP/2 frames: `hello` is a client's preface and SETTINGS, `request(1)` is a whole call on
// stream 1, and `open(1, path)` is only its headers. `start(limits, options)` starts a server with the method
// `/t.T/Echo`, and `expectServed` checks that a new client gets a response from it.
import { createServer as createHttpServer, request as httpRequest } from 'node:http'
import { afterEach, describe, expect, test } from 'vitest'
import { Flag, FrameType } from './http2/frames.ts'
import { Code, type GrpcServer } from './index.ts'
import { block, frame, hello, isAnswer, open, request } from '../../test/fixtures/grpc/raw-client.ts'
import {
  atEnd,
  channelTo,
  closeAll,
  dial,
  expectServed,
  pause,
  start,
} from '../../test/fixtures/grpc/sample-servers.ts'
import { eventually } from '../../test/fixtures/grpc/stream-samples.ts'

afterEach(closeAll)

describe('connections', () => {
  test('connections above the per-address limit are closed, and a freed slot is reused', async () => {
    const { server, port } = await start({ connectionsPerAddressMax: 2 })
    const first = dial(port)
    dial(port)
    await eventually(() => server.counters.connectionsOpen === 2)

    await dial(port).untilClosed()
    expect(server.counters.limitHits.connections_per_address).toBe(1)

    first.socket.destroy()
    await eventually(() => server.counters.connectionsOpen === 1)
    await expectServed(port)
  })

  test('connections above the total limit are closed', async () => {
    const { server, port } = await start({ connectionsMax: 1 })
    const first = dial(port)
    first.socket.write(Buffer.concat([hello, request(1)]))
    await first.until(isAnswer(1))

    await dial(port).untilClosed()

    expect(server.counters).toMatchObject({ connectionsAccepted: 1, connectionsOpen: 1 })
    expect(server.counters.limitHits.connections).toBe(1)
  })

  test('a connection that was handed over counts while it is open', async () => {
    // The option `other` takes over the connections that are not HTTP/2.
    const { server, port } = await start({ connectionsMax: 1 }, { other: (socket) => void socket.resume() })
    const other = dial(port)
    other.socket.write('GET / HTTP/1.1\r\n\r\n')
    await eventually(() => server.counters.connectionsOpen === 1)

    // That connection holds the only place, so the server closes the next one.
    await dial(port).untilClosed()

    other.socket.end()
    await eventually(() => server.counters.connectionsOpen === 0)
    await expectServed(port)
  })
})

describe('paths', () => {
  test.each([
    ['t.T/Echo', 'malformed method name: "t.T/Echo"'],
    ['/t.T/Echo/', 'unknown service t.T/Echo'],
    ['/t.T/EchoX', 'unknown method EchoX for service t.T'],
    ['/t.T/Ech', 'unknown method Ech for service t.T'],
    ['//t.T/Echo', 'unknown service /t.T'],
    ['/T.T/Echo', 'unknown service T.T'],
    ['/t.T/Echo?x=1', 'unknown method Echo?x=1 for service t.T'],
    // The error text is percent-encoded, which turns % into %25.
    ['/t.T/%45cho', 'unknown method %2545cho for service t.T'],
    ['/__proto__/x', 'unknown service __proto__'],
  ])('%s matches no route, and fails with code 12 before its body is read', async (path, text) => {
    const { server, port } = await start()
    const wire = dial(port)

    const noFlags = 0
    const connectionStreamId = 0
    const ping = frame(FrameType.ping, noFlags, connectionStreamId, Buffer.alloc(8))
    wire.socket.write(Buffer.concat([hello, open(1, path), ping]))
    // The response must precede the acknowledgment of the PING, although no body was sent.
    const frames = await wire.until((seen) => seen.some(({ type }) => type === FrameType.ping))

    const answer = frames.find(({ type }) => type === FrameType.headers)?.payload.toString('latin1')
    expect(answer).toContain(String(Code.unimplemented))
    expect(answer).toContain(text)
    // The last entry counts all unknown paths.
    expect(server.counters.methods.at(-1)).toMatchObject({ path: '', started: 1 })
    expect(server.counters.methods.at(-1)?.handled[Code.unimplemented]).toBe(1)
  })

  test('an unknown path is reported before an invalid deadline', async () => {
    const { port } = await start()
    const wire = dial(port)
    const headers = block('/t.T/Nope', [['grpc-timeout', 'soon']])

    wire.socket.write(Buffer.concat([hello, frame(FrameType.headers, Flag.endHeaders, 1, headers)]))
    const frames = await wire.until(isAnswer(1))

    const response = frames.find(({ type }) => type === FrameType.headers)?.payload.toString('latin1')
    expect(response).toContain('unknown method')
  })
})

describe('the first bytes', () => {
  /**
   * Starts a gRPC server that hands other protocols to node:http, which reports each request's method, URL and size.
   */
  async function startWithHttp(): Promise<{ server: GrpcServer; port: number }> {
    const http = createHttpServer((incoming, response) => {
      const pieces: Buffer[] = []
      incoming.on('data', (piece: Buffer) => pieces.push(piece))
      incoming.on('end', () => response.end(`${incoming.method} ${incoming.url} ${Buffer.concat(pieces).length}`))
    })

    atEnd(() => void http.close())
    return start(
      {},
      {
        other(socket, firstBytes) {
          socket.unshift(firstBytes)
          http.emit('connection', socket)
          socket.resume()
        },
      },
    )
  }

  test('select the protocol, and all reach node:http however they are split', async () => {
    const { port } = await startWithHttp()
    const rawRequest = 'PUT /v3/kv HTTP/1.1\r\nhost: x\r\ncontent-length: 5\r\nconnection: close\r\n\r\nhello'

    // The HTTP/2 preface starts with "PRI", so after the cut at 1, the server cannot tell the protocol yet.
    for (const cut of [1, 2, 3, 10, rawRequest.length - 2]) {
      const wire = dial(port)
      wire.socket.write(rawRequest.slice(0, cut))
      await pause(5)
      wire.socket.write(rawRequest.slice(cut))
      await wire.untilClosed()
      expect(wire.bytes.toString()).toMatch(/PUT \/v3\/kv 5$/)
    }

    await expectServed(port)
  })

  test('a large body arrives complete, and a keep-alive connection is reused', async () => {
    const { port } = await startWithHttp()
    const post = (length: number): Promise<string> =>
      new Promise((resolve, reject) => {
        const options = { port, host: '127.0.0.1', method: 'POST', path: '/x', headers: { 'content-length': length } }
        const outgoing = httpRequest(options, (answer) => {
          let text = ''
          answer.on('data', (piece: Buffer) => (text += piece.toString()))
          answer.on('end', () => resolve(text))
        })
        outgoing.on('error', reject)
        outgoing.end(Buffer.alloc(length))
      })

    // Node's default agent keeps the connection open, and uses it for the second request too.
    expect(await post(3_000_000)).toBe('POST /x 3000000')
    expect(await post(10)).toBe('POST /x 10')
  })
})

test('bytes, streams, messages and status codes are counted', async () => {
  const { server, port } = await start()
  const channel = channelTo(port)

  for (let i = 0; i < 10; i++) await channel.unary('/t.T/Echo', new Uint8Array(1000))
  await expect(channel.unary('/t.T/Nope', new Uint8Array(0))).rejects.toMatchObject({ code: Code.unimplemented })

  const { counters } = server
  expect(counters).toMatchObject({ connectionsAccepted: 1, connectionsOpen: 1, streamsOpened: 11, streamsOpen: 0 })
  expect(counters.bytesReceived).toBeGreaterThan(10_000)
  expect(counters.bytesSent).toBeGreaterThan(10_000)

  const [echo] = counters.methods
  expect(echo).toMatchObject({ path: '/t.T/Echo', started: 10, messagesReceived: 10, messagesSent: 10 })
  expect(echo?.handled[Code.ok]).toBe(10)
  // The last entry counts all unknown paths.
  expect(counters.methods.at(-1)?.handled[Code.unimplemented]).toBe(1)
  expect(Object.values(counters.limitHits).every((hits) => hits === 0)).toBe(true)
})
