import { connect as connectHttp2 } from 'node:http2'
import type { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { certificateNameOf, connect } from 'synod/internal/grpc'
import type { PageRequest, Unary } from 'synod/internal/grpc'
import { ca, Certificate } from '../fixtures/company-pki.ts'
import { authority, callEcho, clientPem, echoPath, handshake, startEchoServer } from '../fixtures/tls/echo-server.ts'

// Goal: handlers learn the common name in the client's certificate. Method: a gRPC server whose handlers respond with
// that name. `clientPem` is a certificate for the name "client".

/** A handler that responds with the common name of the client's certificate, or with the text "undefined". */
const tellName = { unary: (call: Unary) => call.respond(Buffer.from(String(call.certificateName))) }

test.each([
  { requiresCertificate: true, name: 'client' },
  { requiresCertificate: false, name: 'undefined' },
])(
  "a handler gets the common name of the client's certificate only if one is required ($requiresCertificate)",
  async ({ requiresCertificate, name }) => {
    const { port } = await startEchoServer({ requiresCertificate }, { routes: new Map([[echoPath, tellName]]) })
    const channel = connect('127.0.0.1', port, { tls: { ca: authority.pem, ...clientPem } })
    onTestFinished(() => channel.close())

    const response = await channel.unary(echoPath, Buffer.from('?'))

    expect(Buffer.from(response).toString()).toBe(name)
  },
)

test('the last of several common names identifies the user, as in etcd', async () => {
  const { port, renew } = await startEchoServer({}, { routes: new Map([[echoPath, tellName]]) })
  // Make the server accept clients of a new CA. `ca()` creates a root, and `ca(root)` a CA that this root has issued.
  // The server's own certificate is still from `authority`.
  const root = ca()
  const intermediate = ca(root)
  renew({ ca: intermediate.pem })
  const { pem: cert, key } = new Certificate({ commonNames: ['Users', 'alice'] }, intermediate)

  expect(await callEcho(port, { tls: { ca: authority.pem, cert, key } })).toEqual([...Buffer.from('alice')])
})

test('an HTTP handler gets the common name over both HTTP versions, since permissions may depend on it', async () => {
  const serveHttp2 = (request: PageRequest): void =>
    request.respond(200, {}, Buffer.from(String(request.certificateName)))
  const serveHttp1 = (socket: Socket): void => void socket.end(certificateNameOf(socket) ?? '')
  const { port } = await startEchoServer({}, { pages: { bodyBytesMax: 100, answer: serveHttp2 }, other: serveHttp1 })

  const session = connectHttp2(`https://127.0.0.1:${port}`, { ca: authority.pem, ...clientPem })
  onTestFinished(() => session.destroy())

  const socket = await handshake(port, { ...clientPem, ALPNProtocols: ['http/1.1'] })
  if (socket instanceof Error) throw socket
  socket.write('GET / HTTP/1.1\r\n\r\n')

  expect(await text(session.request()), 'HTTP/2').toBe('client')
  expect(await text(socket), 'HTTP/1.1').toBe('client')
})
