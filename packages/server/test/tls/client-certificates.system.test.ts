import { once } from 'node:events'
import { connect as connectPlain } from 'node:net'
import { describe, expect, test } from 'vitest'
import { silent } from '../fixtures/one-node.ts'
import { TestAuthority } from '../fixtures/certificates.ts'
import {
  authority,
  callEcho,
  clientPem,
  echoedBytes,
  handshake,
  serverPair,
  startEchoServer,
  unavailable,
} from '../fixtures/tls/echo-server.ts'
import { until } from '../fixtures/until.ts'

// Goal: the client port refuses a client without a valid certificate, and logs why. Method: a gRPC server that echoes
// messages and trusts `authority`. `callEcho` returns the response or the error, and by default presents the valid
// certificate `clientPem`. `handshake` opens a bare TLS socket.

describe('client certificates', () => {
  test('a client with no certificate is refused, and knows that its request was not sent', async () => {
    const { port, warnings, server } = await startEchoServer()

    const error = await callEcho(port, { tls: { ca: authority.pem } })

    expect(error).toMatchObject({ code: unavailable, mayHaveBeenSent: false })
    expect(String(error)).toContain('the other side requires a client certificate, but none was presented')
    await until(() => server.counters.handshakesFailed === 1)
    expect(warnings.join()).toContain('it presented no certificate, but one is required')
  })

  test('a certificate is optional unless the settings require one', async () => {
    const { port } = await startEchoServer({ requiresCertificate: false })
    expect(await callEcho(port, { tls: { ca: authority.pem } })).toEqual(echoedBytes)
  })

  const another = new TestAuthority('another')
  // `from` and `to` give a certificate's validity in days from now.
  const expired = authority.issue({ purposes: ['client'], to: -0.1 })
  const early = authority.issue({ purposes: ['client'], from: 1 })
  const untrusted = another.issue({ purposes: ['client'] })
  const cases = [
    { name: 'of another authority', pair: untrusted, warning: 'issued by an untrusted CA' },
    { name: 'that has expired', pair: expired, warning: 'its certificate has expired' },
    { name: 'that is not valid yet', pair: early, warning: 'not valid yet: check the clocks of both machines' },
    { name: 'for servers', pair: serverPair, warning: 'not made for this side of a connection' },
  ]
  test.each(cases)('a certificate $name is refused', async ({ pair, warning }) => {
    const { port, warnings } = await startEchoServer()

    const error = await callEcho(port, { tls: { ca: authority.pem, cert: pair.certificate, key: pair.key } })

    expect(error).toMatchObject({ code: unavailable })
    await until(() => warnings.some((line) => line.includes(warning)))
  })

  test('a certificate that the settings do not allow is refused', async () => {
    // `refuses` sees each valid certificate, and returns the reason for refusing it.
    const { port, warnings } = await startEchoServer({
      refuses: (certificate) => `not ${certificate.subject.replaceAll('\n', ' ')}`,
    })

    expect(await callEcho(port)).toMatchObject({ code: unavailable })
    await until(() => warnings.some((line) => line.includes('refused a client: not O=Synod CN=client')))
  })

  test('a session cannot replace the certificate', async () => {
    const { port, server } = await startEchoServer()
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const first = await handshake(port, { ...clientPem, maxVersion })
      if (first instanceof Error) throw first
      // With TLS 1.3, the session arrives after the handshake.
      const session = maxVersion === 'TLSv1.2' ? first.getSession() : ((await once(first, 'session')) as [Buffer])[0]

      // The client offers that session, but no certificate. The server must not resume the session.
      const again = await handshake(port, { maxVersion, session })
      const isResumed = !(again instanceof Error) && again.isSessionReused()
      expect(isResumed).toBe(false)
    }

    // Without the session, both of those handshakes lack a certificate, so the server refuses them.
    await until(() => server.counters.handshakesFailed === 2)
  })

  test('warnings name the client, and are limited in number', async () => {
    const warnings: unknown[] = []
    const log = { ...silent, warn: (...warning: unknown[]) => void warnings.push(warning) }
    let refusals = 0
    const { port, server } = await startEchoServer({ refuses: () => `reason ${++refusals}` }, { log })

    // Three handshakes fail. A bare connection is not logged, and the other two have the same reason, which is logged
    // once.
    connectPlain(port, '127.0.0.1').end().resume()
    for (let i = 0; i < 2; i++) await handshake(port, { cert: expired.certificate, key: expired.key })
    await until(() => server.counters.handshakesFailed === 3)
    expect(warnings).toMatchObject([[expect.stringContaining('has expired'), { client: '127.0.0.1' }]])

    // Each of these is refused for a different reason, but at most ten warnings are logged.
    for (let i = 0; i < 11; i++) await handshake(port, clientPem)
    await until(() => refusals === 11)
    expect(warnings).toHaveLength(10)
  })
})
