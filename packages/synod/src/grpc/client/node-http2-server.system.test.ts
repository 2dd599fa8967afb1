import http2 from 'node:http2'
import { afterEach, describe, expect, test } from 'vitest'
import { Code, type GrpcChannel } from '../index.ts'
import { channelTo, closeAll } from '../../../test/fixtures/grpc/sample-servers.ts'
import { failureOf, listenOnFreePort } from '../../../test/fixtures/grpc/unary-calls.ts'

// Tests of Synod's gRPC client against node:http2, which the tests make respond both correctly and incorrectly.
// A failed call's `mayHaveBeenSent` is false only if the server has certainly not processed it.

afterEach(closeAll)

describe('our client and a node:http2 server', () => {
  /** A gRPC message has a prefix of five bytes: a compressed flag, and the length. For an empty one, all are zero. */
  const emptyMessage = Buffer.alloc(5)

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
      // If the headers were wrong, the empty response fails the check below.
      stream.end(isEcho ? body : emptyMessage)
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

  test.each<{ what: string; answer: (stream: http2.ServerHttp2Stream) => void; code: number }>([
    {
      what: 'an HTTP status',
      answer: (stream) => stream.respond({ ':status': 503 }, { endStream: true }),
      code: Code.unavailable,
    },
    { what: 'a reset', answer: (stream) => stream.close(http2.constants.NGHTTP2_INTERNAL_ERROR), code: Code.internal },
    {
      what: 'half a message',
      answer: (stream) => {
        stream.respond({ ':status': 200 }, { waitForTrailers: true })
        stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }))
        // The prefix announces nine bytes, and only one follows.
        stream.end(Buffer.from([0, 0, 0, 0, 9, 1]))
      },
      code: Code.internal,
    },
    {
      what: 'no trailers',
      answer: (stream) => {
        stream.respond({ ':status': 200 })
        stream.end(emptyMessage)
      },
      code: Code.unknown,
    },
  ])('$what instead of a response is an error', async ({ answer, code }) => {
    const channel = await channelToNodeServer(answer)

    expect(await failureOf(channel.unary('/t.T/Echo', Buffer.alloc(3)))).toMatchObject({ code, mayHaveBeenSent: true })
  })
})
