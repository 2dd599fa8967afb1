import { Agent, request } from 'node:https'
import grpc from '@grpc/grpc-js'
import { describe, expect, onTestFinished, test } from 'vitest'
import { connect } from 'synod/internal/grpc'
import type { Unary } from 'synod/internal/grpc'
import {
  authority,
  callEcho,
  client,
  clientPem,
  echoedBytes,
  echoPath,
  handshake,
  startEchoServer,
} from '../fixtures/tls/echo-server.ts'
import { until } from '../fixtures/until.ts'

// Goal: the client port serves gRPC and HTTP over TLS. Method: a gRPC server that echoes messages and requires a client
// certificate, such as `clientPem`. `callEcho` calls it with Synod's client, and `handshake` opens a bare TLS socket.

describe('over TLS', () => {
  test('our client is served', async () => {
    const { port, server } = await startEchoServer()

    expect(await callEcho(port)).toEqual(echoedBytes)
    expect(server.counters.handshakesFailed).toBe(0)
  })

  test('@grpc/grpc-js is served', async () => {
    const { port, server } = await startEchoServer()
    const credentials = grpc.credentials.createSsl(
      Buffer.from(authority.pem),
      Buffer.from(client.key),
      Buffer.from(client.certificate),
    )
    // Node.js refuses an IP address in SNI, which this client would send.
    const named = { 'grpc.ssl_target_name_override': 'kv.example' }
    const other = new grpc.Client(`127.0.0.1:${port}`, credentials, named)
    const unchanged = (bytes: Buffer): Buffer => bytes
    const response = await new Promise((resolve) => {
      other.makeUnaryRequest(echoPath, unchanged, unchanged, Buffer.of(7), (error, value) => resolve(error ?? value))
    })
    other.close()
    expect(response).toEqual(Buffer.of(7))
    expect(server.counters.handshakesFailed).toBe(0)
  })

  test('a client can choose HTTP/1.1 through ALPN', async () => {
    const { port, server } = await startEchoServer()

    const status = await new Promise((resolve, reject) => {
      const agent = new Agent({ ca: authority.pem, ...clientPem, ALPNProtocols: ['http/1.1'] })
      request({ host: '127.0.0.1', port, path: '/', agent })
        .on('response', (response) => {
          response.resume()
          resolve(response.statusCode)
        })
        .on('error', reject)
        .end()
    })

    // The handshake has succeeded. The status is 400 only because this server has no handler for HTTP/1.1.
    expect(status).toBe(400)
    expect(server.counters.handshakesFailed).toBe(0)
  })

  test('ALPN prefers HTTP/2, which a proxy needs for gRPC, and refuses a client that offers neither version', async () => {
    const { port } = await startEchoServer()
    for (const ALPNProtocols of [['h2', 'http/1.1'], ['http/1.1', 'h2'], ['h2']]) {
      expect(await handshake(port, { ...clientPem, ALPNProtocols })).toMatchObject({ alpnProtocol: 'h2' })
    }
    expect(await handshake(port, { ...clientPem, ALPNProtocols: ['http/1.1'] })).toMatchObject({
      alpnProtocol: 'http/1.1',
    })
    expect(await handshake(port, { ...clientPem, ALPNProtocols: ['smtp'] })).toBeInstanceOf(Error)
  })

  test('a large response arrives intact', async () => {
    const large = new Uint8Array(1_500_000).map((_, i) => i)
    const { port } = await startEchoServer()
    const channel = connect('127.0.0.1', port, { tls: { ca: authority.pem, ...clientPem } })
    onTestFinished(() => channel.close())

    const response = await channel.unary(echoPath, large)

    expect(Buffer.compare(response, large)).toBe(0)
  })

  test('a stopping server completes calls in flight before it disconnects', async () => {
    const calls: Unary[] = []
    const slow = { unary: (call: Unary) => void calls.push(call) }
    const { port, server } = await startEchoServer({}, { routes: new Map([[echoPath, slow]]) })
    const response = callEcho(port)
    await until(() => calls.length === 1)

    const drained = server.drain(5000)
    calls[0]?.respond(Uint8Array.of(9))

    expect(await response).toEqual([9])
    await drained
  })
})
