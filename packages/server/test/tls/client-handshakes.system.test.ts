import { describe, expect, test } from 'vitest'
import { TestAuthority } from '../fixtures/certificates.ts'
import {
  authority,
  callEcho,
  clientPem,
  echoedBytes,
  handshake,
  startEchoServer,
  unavailable,
} from '../fixtures/tls/echo-server.ts'
import { until } from '../fixtures/until.ts'

// Goal: a handshake fails with an explanation if the two sides disagree on the protocol, or if the client cannot verify
// the server. Method: a gRPC server that echoes messages. `callEcho` returns the response or the error, and by default
// presents the valid certificate `clientPem`. `handshake` opens a bare TLS socket.

describe('a client that speaks the wrong protocol is refused, and the reason is logged', () => {
  test('TLS 1.1, whereas TLS 1.2 is accepted', async () => {
    const { port, warnings } = await startEchoServer()
    // OpenSSL offers TLS 1.1 only at its lowest security level.
    const old = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' }
    expect(await handshake(port, { ...clientPem, ...old })).toMatchObject({
      code: expect.stringContaining('PROTOCOL_VERSION') as string,
    })
    await until(() => warnings.some((line) => line.includes('offers no version of TLS that is allowed here')))
    expect(await handshake(port, { ...clientPem, maxVersion: 'TLSv1.2' })).toMatchObject({ authorized: true })
  })

  test('plaintext, which is logged with a rate limit', async () => {
    const { port, warnings, server } = await startEchoServer()

    for (let i = 0; i < 3; i++) {
      const error = await callEcho(port, { tls: undefined })
      expect(error).toMatchObject({ code: unavailable, mayHaveBeenSent: false })
      expect(String(error)).toContain('This port requires TLS: use https://, and pass its CA with --cacert')
    }

    await until(() => server.counters.handshakesFailed === 3)
    expect(warnings).toEqual([expect.stringContaining('has to use https://')])
  })

  test('TLS on a plaintext port', async () => {
    const { port, debug } = await startEchoServer({}, { tls: undefined })

    const error = await callEcho(port)

    expect(error).toMatchObject({ code: unavailable, mayHaveBeenSent: false })
    expect(String(error)).toContain('the other side speaks plaintext where TLS is expected')
    expect(debug).toEqual([expect.stringContaining('refused a TLS connection on a plaintext port')])
  })
})

describe('our client', () => {
  // The server's certificate is for 127.0.0.1, and not for localhost.
  test('verifies the host', async () => {
    const { port } = await startEchoServer()

    const error = await callEcho(port, { tls: { ca: authority.pem, ...clientPem } }, 'localhost')

    expect(String(error)).toContain('its certificate was issued for a different host')
  })

  test('trusts only the given CAs', async () => {
    const { port } = await startEchoServer()

    const withOtherCa = await callEcho(port, { tls: { ca: new TestAuthority('another').pem, ...clientPem } })
    const withoutCa = await callEcho(port, { tls: clientPem })

    expect(String(withOtherCa)).toContain('issued by an untrusted CA')
    expect(String(withoutCa)).toContain('issued by an untrusted CA')
  })

  test("verifies the server if `insecureSkipVerify` is the text 'false'", async () => {
    const { port } = await startEchoServer()

    const outcome = await callEcho(port, { tls: { ...clientPem, insecureSkipVerify: 'false' as never } })

    expect(String(outcome)).toContain('issued by an untrusted CA')
  })

  test('skips verification if told to', async () => {
    const { port } = await startEchoServer()
    expect(await callEcho(port, { tls: { ...clientPem, insecureSkipVerify: true } }, 'localhost')).toEqual(echoedBytes)
  })
})
