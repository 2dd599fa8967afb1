import { once } from 'node:events'
import { Agent, request } from 'node:https'
import { connect as connectHttp2 } from 'node:http2'
import { connect as connectPlain } from 'node:net'
import type { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { connect as connectTls } from 'node:tls'
import type { SecureContextOptions, TLSSocket } from 'node:tls'
import grpc from '@grpc/grpc-js'
import { afterEach, describe, expect, test } from 'vitest'
import { certificateNameOf, connect, serve } from 'synod/internal/grpc'
import type { GrpcServer, PageRequest, ServeOptions, ServerTls, Unary } from 'synod/internal/grpc'
import { silent } from '../fixtures/one-node.ts'
import { TestAuthority } from '../fixtures/certificates.ts'
import { ca, Certificate } from '../fixtures/company-pki.ts'
import { until } from '../fixtures/until.ts'

// Goal: the client port enforces TLS. It refuses clients without the required certificate and old TLS versions, and
// explains failures. Method: the server alone, with @grpc/grpc-js, this library's client and plain sockets.
// Code 14 is gRPC's UNAVAILABLE. A certificate's `from` and `to` are its validity in days from now.

const path = '/example.Echo/Echo'
const echo = { unary: (call: Unary, message: Uint8Array) => call.respond(message) }
const authority = new TestAuthority()
const serverPair = authority.issue({ name: 'server', hosts: ['127.0.0.1', 'kv.example'], purposes: ['server'] })
const client = authority.issue({ name: 'client', hosts: [], purposes: ['client'] })
const clientPem = { cert: client.certificate, key: client.key }

const cleanups: (() => Promise<void> | void)[] = []
afterEach(async () => {
  for (const cleanup of cleanups.splice(0).toReversed()) await cleanup()
})

interface Started {
  readonly server: GrpcServer
  readonly port: number
  readonly warnings: string[]
  readonly debug: string[]
  /** Replaces some of the server's TLS options, as a reload of its certificates does. */
  readonly renew: (options: SecureContextOptions) => void
}

/** Starts a gRPC server that echoes messages and requires client certificates. `changes` overrides its TLS settings. */
async function start(changes: Partial<ServerTls> = {}, serveOptions: Partial<ServeOptions> = {}): Promise<Started> {
  const warnings: string[] = []
  const debug: string[] = []
  const log = { ...silent, warn: (text: string) => warnings.push(text), debug: (text: string) => debug.push(text) }

  let options: SecureContextOptions = {
    cert: serverPair.certificate,
    key: serverPair.key,
    ca: authority.pem,
    minVersion: 'TLSv1.2',
  }
  const listeners = new Set<() => void>()
  const tls: ServerTls = {
    options: () => options,
    onRenewed: (listener) => {
      listeners.add(listener)
      return () => listeners.delete(listener)
    },
    requiresCertificate: true,
    refuses: () => undefined,
    ...changes,
  }

  const server = serve({ routes: new Map([[path, echo]]), log, tls, ...serveOptions })
  cleanups.push(async () => server.close())
  const { port } = await server.listen('127.0.0.1', 0)

  const renew = (next: SecureContextOptions): void => {
    options = { ...options, ...next }
    for (const listener of listeners) listener()
  }
  return { server, port, warnings, debug, renew }
}

/**
 * Sends the bytes 1 and 2 with this library's client, by default with a valid certificate. Returns the response or
 * error.
 */
async function callEcho(
  port: number,
  options: Parameters<typeof connect>[2] = { tls: { ca: authority.pem, ...clientPem } },
  host = '127.0.0.1',
): Promise<unknown> {
  const channel = connect(host, port, options)
  try {
    const response = await channel.unary(path, Uint8Array.of(1, 2), { timeout: 5000 })
    return [...response]
  } catch (error) {
    return error instanceof Error ? error : String(error)
  } finally {
    channel.close()
  }
}

/** A bare handshake. Returns the socket once the server has accepted or refused it. */
async function handshake(port: number, options: object): Promise<TLSSocket | Error> {
  const socket = connectTls({ host: '127.0.0.1', port, ca: authority.pem, ...options })
  cleanups.push(() => void socket.destroy())
  return new Promise((resolve) => {
    socket.on('error', resolve)
    socket.on('secureConnect', () => resolve(socket))
  })
}

/** A handler that responds with the common name of the client's certificate, or with the text "undefined". */
const tellName = { unary: (call: Unary) => call.respond(Buffer.from(String(call.certificateName))) }

test("a handler gets the common name of the client's certificate", async () => {
  const tls = { ca: authority.pem, ...clientPem }

  for (const requiresCertificate of [true, false]) {
    const { port } = await start({ requiresCertificate }, { routes: new Map([[path, tellName]]) })
    const channel = connect('127.0.0.1', port, { tls })
    cleanups.push(() => channel.close())

    const response = Buffer.from(await channel.unary(path, Buffer.from('?'))).toString()

    // Unless certificates are required, the handler gets no name, even from a client that has one.
    expect(response).toBe(requiresCertificate ? 'client' : 'undefined')
  }
})

test('the last of several common names identifies the user, as in etcd', async () => {
  const { port, renew } = await start({}, { routes: new Map([[path, tellName]]) })
  // Make the server trust a new CA, which a new root has issued.
  const intermediate = ca(ca())
  renew({ ca: intermediate.pem })
  const { pem: cert, key } = new Certificate({ commonNames: ['Users', 'alice'] }, intermediate)

  expect(await callEcho(port, { tls: { ca: authority.pem, cert, key } })).toEqual([...Buffer.from('alice')])
})

test('an HTTP handler gets the common name over both HTTP versions, since permissions may depend on it', async () => {
  const serveHttp2 = (request: PageRequest): void =>
    request.respond(200, {}, Buffer.from(String(request.certificateName)))
  const serveHttp1 = (socket: Socket): void => void socket.end(certificateNameOf(socket) ?? '')
  const { port } = await start({}, { pages: { bodyBytesMax: 100, answer: serveHttp2 }, other: serveHttp1 })

  const session = connectHttp2(`https://127.0.0.1:${port}`, { ca: authority.pem, ...clientPem })
  cleanups.push(() => session.destroy())

  const socket = await handshake(port, { ...clientPem, ALPNProtocols: ['http/1.1'] })
  if (socket instanceof Error) throw socket
  socket.write('GET / HTTP/1.1\r\n\r\n')

  expect([await text(session.request()), await text(socket)]).toEqual(['client', 'client'])
})

describe('over TLS', () => {
  test('our client and @grpc/grpc-js are served, and so is HTTP/1.1 through ALPN', async () => {
    const { port, server } = await start()
    expect(await callEcho(port)).toEqual([1, 2])

    // @grpc/grpc-js.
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
      other.makeUnaryRequest(path, unchanged, unchanged, Buffer.of(7), (error, value) => resolve(error ?? value))
    })
    other.close()
    expect(response).toEqual(Buffer.of(7))

    // HTTP/1.1. This server has no handler for it, so it responds with status 400.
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
    expect(status).toBe(400)

    expect(server.counters.handshakesFailed).toBe(0)
  })

  test('ALPN prefers HTTP/2, which a proxy needs for gRPC, and refuses a client that offers neither version', async () => {
    const { port } = await start()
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
    const { port } = await start()
    const channel = connect('127.0.0.1', port, { tls: { ca: authority.pem, ...clientPem } })
    cleanups.push(() => channel.close())

    expect(Buffer.compare(await channel.unary(path, large), large)).toBe(0)
  })

  test('a stopping server completes calls in flight before it disconnects', async () => {
    const calls: Unary[] = []
    const slow = { unary: (call: Unary) => void calls.push(call) }
    const { port, server } = await start({}, { routes: new Map([[path, slow]]) })
    const response = callEcho(port)
    await until(() => calls.length === 1)

    const drained = server.drain(5000)
    calls[0]?.respond(Uint8Array.of(9))

    expect(await response).toEqual([9])
    await drained
  })
})

describe('a refused client is not served, and knows that nothing was applied', () => {
  test('no certificate', async () => {
    const { port, warnings, server } = await start()

    const error = await callEcho(port, { tls: { ca: authority.pem } })

    expect(error).toMatchObject({ code: 14, mayHaveBeenSent: false })
    expect(String(error)).toContain('the other side requires a client certificate, but none was presented')
    await until(() => server.counters.handshakesFailed === 1)
    expect(warnings.join()).toContain('it presented no certificate, but one is required')
  })

  test('a certificate is optional unless the settings require one', async () => {
    const { port } = await start({ requiresCertificate: false })
    expect(await callEcho(port, { tls: { ca: authority.pem } })).toEqual([1, 2])
  })

  const another = new TestAuthority('another')
  const expired = authority.issue({ purposes: ['client'], to: -0.1 })
  const early = authority.issue({ purposes: ['client'], from: 1 })
  const untrusted = another.issue({ purposes: ['client'] })
  const cases = [
    { name: 'of another authority', pair: untrusted, warning: 'issued by an untrusted CA' },
    { name: 'that has expired', pair: expired, warning: 'its certificate has expired' },
    { name: 'that is not valid yet', pair: early, warning: 'not valid yet: check the clocks of both machines' },
    { name: 'for servers', pair: serverPair, warning: 'not made for this side of a connection' },
  ]
  test.each(cases)('a certificate $name', async ({ pair, warning }) => {
    const { port, warnings } = await start()

    const error = await callEcho(port, { tls: { ca: authority.pem, cert: pair.certificate, key: pair.key } })

    expect(error).toMatchObject({ code: 14 })
    await until(() => warnings.some((line) => line.includes(warning)))
  })

  test('a certificate that the settings do not allow', async () => {
    const { port, warnings } = await start({
      refuses: (certificate) => `not ${certificate.subject.replaceAll('\n', ' ')}`,
    })

    expect(await callEcho(port)).toMatchObject({ code: 14 })
    await until(() => warnings.some((line) => line.includes('refused a client: not O=Synod CN=client')))
  })

  test('a session cannot replace the certificate', async () => {
    const { port, server } = await start()
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      const first = await handshake(port, { ...clientPem, maxVersion })
      if (first instanceof Error) throw first
      // With TLS 1.3, the session arrives after the handshake.
      const session = maxVersion === 'TLSv1.2' ? first.getSession() : ((await once(first, 'session')) as [Buffer])[0]

      // The client offers that session, but no certificate. The server must not resume the session.
      const again = await handshake(port, { maxVersion, session })
      expect(again instanceof Error || !again.isSessionReused()).toBe(true)
    }

    // Without the session, both of those handshakes lack a certificate, so the server refuses them.
    await until(() => server.counters.handshakesFailed === 2)
  })

  test('warnings name the client, and are limited in number', async () => {
    const warnings: unknown[] = []
    const log = { ...silent, warn: (...warning: unknown[]) => void warnings.push(warning) }
    let refusals = 0
    const { port, server } = await start({ refuses: () => `reason ${++refusals}` }, { log })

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

  test('TLS 1.1', async () => {
    const { port, warnings } = await start()
    const old = { minVersion: 'TLSv1', maxVersion: 'TLSv1.1', ciphers: 'DEFAULT@SECLEVEL=0' }
    expect(await handshake(port, { ...clientPem, ...old })).toMatchObject({
      code: expect.stringContaining('PROTOCOL_VERSION') as string,
    })
    await until(() => warnings.some((line) => line.includes('offers no version of TLS that is allowed here')))
    expect(await handshake(port, { ...clientPem, maxVersion: 'TLSv1.2' })).toMatchObject({ authorized: true })
  })

  test('plaintext, which is logged with a rate limit', async () => {
    const { port, warnings, server } = await start()

    for (let i = 0; i < 3; i++) {
      const error = await callEcho(port, {})
      expect(error).toMatchObject({ code: 14, mayHaveBeenSent: false })
      expect(String(error)).toContain('This port requires TLS: use https://, and pass its CA with --cacert')
    }

    await until(() => server.counters.handshakesFailed === 3)
    expect(warnings).toEqual([expect.stringContaining('has to use https://')])
  })

  test('TLS on a plaintext port', async () => {
    const { port, debug } = await start({}, { tls: undefined })

    const error = await callEcho(port)

    expect(error).toMatchObject({ code: 14, mayHaveBeenSent: false })
    expect(String(error)).toContain('the other side speaks plaintext where TLS is expected')
    expect(debug).toEqual([expect.stringContaining('refused a TLS connection on a plaintext port')])
  })
})

describe('our client', () => {
  test('verifies the host, and trusts only the given CAs', async () => {
    const { port } = await start()
    expect(String(await callEcho(port, undefined, 'localhost'))).toContain(
      'its certificate was issued for a different host',
    )
    const others = { tls: { ca: new TestAuthority('another').pem, ...clientPem } }
    expect(String(await callEcho(port, others))).toContain('issued by an untrusted CA')
    expect(String(await callEcho(port, { tls: clientPem }))).toContain('issued by an untrusted CA')
  })

  test('skips verification if told to', async () => {
    const { port } = await start()
    expect(await callEcho(port, { tls: { ...clientPem, insecureSkipVerify: true } }, 'localhost')).toEqual([1, 2])
  })
})

describe('a TLS port', () => {
  test('closes a connection whose handshake times out', async () => {
    const { port, warnings } = await start({}, { limits: { handshakeTimeoutMs: 200 } })
    const slow = connectPlain(port, '127.0.0.1')
    cleanups.push(() => void slow.destroy())
    let closed = false
    slow.resume().on('close', () => (closed = true))

    await until(() => closed)
    expect(warnings.join()).toContain('took too long')
  })

  test('closes a connection in the middle of its handshake when the port closes', async () => {
    // The handshake timeout is longer than this test's timeout, so it cannot be what closes the connection.
    const { port, server } = await start({}, { limits: { handshakeTimeoutMs: 600_000 } })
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
    const { port, renew } = await start()
    const old = connect('127.0.0.1', port, { tls: { ca: authority.pem, ...clientPem } })
    cleanups.push(() => old.close())
    await old.unary(path, Uint8Array.of(1))
    const before = await handshake(port, { ...clientPem, maxVersion: 'TLSv1.2' })
    const session = before instanceof Error ? undefined : before.getSession()

    const next = new TestAuthority('the next')
    const pair = next.issue({ purposes: ['server'] })
    const nextClientPair = next.issue({ purposes: ['client'] })
    renew({ cert: pair.certificate, key: pair.key, ca: next.pem })

    // Existing connections stay open.
    expect([...(await old.unary(path, Uint8Array.of(1)))]).toEqual([1])
    expect(
      await callEcho(port, { tls: { ca: next.pem, cert: nextClientPair.certificate, key: nextClientPair.key } }),
    ).toEqual([1, 2])
    // The old client certificate is no longer trusted.
    expect(await callEcho(port, { tls: { ca: next.pem, ...clientPem } })).toMatchObject({ code: 14 })

    // Nor can a client get in by resuming a session that it began with that certificate.
    const resumed = await handshake(port, { ca: [authority.pem, next.pem], maxVersion: 'TLSv1.2', session })
    expect(resumed).toBeInstanceOf(Error)
  })
})
