import { createServer as createHttpServer, request as httpRequest } from 'node:http'
import { afterEach, describe, expect, test } from 'vitest'
import type { GrpcServer } from '../index.ts'
import { atEnd, closeAll, dial, expectServed, pause, start } from '../../../test/fixtures/grpc/sample-servers.ts'

// One port can serve both gRPC and HTTP/1.1, because the server tells them apart by a connection's first bytes. `dial`
// opens a raw socket, and `expectServed` checks that a new gRPC client gets a response.

afterEach(closeAll)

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
        // The server passes a connection that is not HTTP/2 to `other`, with the bytes that it has already read.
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

  test('a large body arrives complete, and so does the next request of a keep-alive client', async () => {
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
