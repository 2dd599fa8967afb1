import { once } from 'node:events'
import { connect as connectPlain } from 'node:net'
import { describe, expect, onTestFinished, test } from 'vitest'
import { connect } from 'synod/internal/grpc'
import { TestAuthority } from '../fixtures/certificates.ts'
import {
  authority,
  callEcho,
  clientPem,
  echoedBytes,
  echoPath,
  handshake,
  startEchoServer,
  unavailable,
} from '../fixtures/tls/echo-server.ts'
import { until } from '../fixtures/until.ts'

// Goal: the client port closes connections whose handshake is unfinished, and switches to renewed certificates.
// Method: a gRPC server that echoes messages. `callEcho` returns the response or the error, and `handshake` opens a bare
// TLS socket. `clientPem` is a client certificate from `authority`, the CA that the server trusts at first.

describe('a TLS port', () => {
  test('closes a connection whose handshake times out', async () => {
    const { port, warnings } = await startEchoServer({}, { limits: { handshakeTimeoutMs: 200 } })
    const slow = connectPlain(port, '127.0.0.1')
    onTestFinished(() => void slow.destroy())
    let closed = false
    slow.resume().on('close', () => (closed = true))

    await until(() => closed)
    expect(warnings.join()).toContain('took too long')
  })

  test('closes a connection in the middle of its handshake when the port closes', async () => {
    // The handshake timeout is longer than this test's timeout, so it cannot be what closes the connection.
    const { port, server } = await startEchoServer({}, { limits: { handshakeTimeoutMs: 600_000 } })
    const idle = connectPlain(port, '127.0.0.1')
    idle.on('error', () => undefined)
    await once(idle, 'connect')
    // Let the server accept the connection.
    await new Promise((resolve) => setTimeout(resolve, 50))
    idle.resume()

    // The test passes if this returns.
    await server.close()

    await expect.poll(() => idle.closed).toBe(true)
  })

  test('presents a replaced certificate to new connections, and trusts the new CA', async () => {
    const { port, renew } = await startEchoServer()
    const old = connect('127.0.0.1', port, { tls: { ca: authority.pem, ...clientPem } })
    onTestFinished(() => old.close())
    await old.unary(echoPath, Uint8Array.of(1))
    // Keep a TLS session from before the renewal. With TLS 1.2, it is available as soon as the handshake ends.
    const before = await handshake(port, { ...clientPem, maxVersion: 'TLSv1.2' })
    const session = before instanceof Error ? undefined : before.getSession()

    const next = new TestAuthority('the next')
    const pair = next.issue({ purposes: ['server'] })
    const nextClientPair = next.issue({ purposes: ['client'] })
    renew({ cert: pair.certificate, key: pair.key, ca: next.pem })

    // Existing connections stay open.
    expect([...(await old.unary(echoPath, Uint8Array.of(1)))]).toEqual([1])

    // New connections need a client certificate from the new CA.
    const nextClientPem = { cert: nextClientPair.certificate, key: nextClientPair.key }
    expect(await callEcho(port, { tls: { ca: next.pem, ...nextClientPem } })).toEqual(echoedBytes)
    expect(await callEcho(port, { tls: { ca: next.pem, ...clientPem } })).toMatchObject({ code: unavailable })

    // A client cannot get in by resuming a session that it began with the old certificate.
    const resumed = await handshake(port, { ca: [authority.pem, next.pem], maxVersion: 'TLSv1.2', session })
    expect(resumed).toBeInstanceOf(Error)
  })
})
