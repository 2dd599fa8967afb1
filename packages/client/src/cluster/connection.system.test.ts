import { createServer } from 'node:http'
import { expect, onTestFinished, test } from 'vitest'
import { TestAuthority } from '../../../server/test/fixtures/certificates.ts'
import { grpcCodes } from '../../../server/test/fixtures/grpc-codes.ts'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'
import { listenOnFreePort, loginResponse, startScriptedServer } from '../../test/fixtures/client/scripted-server.ts'
import { connect, Rejected } from '../api/index.ts'

// How the client connects to a server: logins, TLS, a server that does not speak gRPC, and closing.

test('a user logs in once, and again when the token has expired', async () => {
  const logins: string[] = []
  const url = await startScriptedServer({
    'Auth/Authenticate': (call, request) => {
      logins.push(Buffer.from(request).toString('latin1'))
      call.respond(loginResponse({ token: String(logins.length) }))
    },
    'KV/Range': (call) => {
      // The first token has expired.
      if (call.metadata('token') === '1') call.fail(grpcCodes.unauthenticated, 'etcdserver: invalid auth token')
      else call.respond(new Uint8Array(0))
    },
  })
  const kv = connectForTest(url, { user: { name: 'ada', password: 'x' } })

  await Promise.all([kv.get('a'), kv.get('b')])
  await kv.get('a')

  const nameAndPasswordInProtobuf = '\n\u0003ada\u0012\u0001x'
  expect(logins).toEqual([nameAndPasswordInProtobuf, nameAndPasswordInProtobuf])
})

test('a TLS cluster is reachable only with its CA', async () => {
  const authority = new TestAuthority()
  const issued = authority.issue({ purposes: ['server'] })
  const tls = {
    options: () => ({ cert: issued.certificate, key: issued.key }),
    onRenewed: () => () => undefined,
    requiresCertificate: false,
    refuses: () => undefined,
  }
  const url = await startScriptedServer({ 'KV/Range': (call) => call.respond(new Uint8Array(0)) }, { tls })

  expect(await connectForTest(url, { tls: { ca: authority.pem } }).get('a')).toBeUndefined()
  await expect(connectForTest(`https://${url}`).get('a')).rejects.toThrow(/certificate/)
  await expect(connectForTest(url).get('a')).rejects.toThrow(/TLS/)
  expect(() => connect(`http://${url}`, { tls: {} })).toThrow('is a plaintext endpoint, but the tls option is set')
})

test('a call to a server that is not gRPC is rejected', async () => {
  const web = createServer((_, response) => response.end('hello'))
  onTestFinished(() => void web.close())
  const url = await listenOnFreePort(web)

  await expect(connectForTest(url).get('a')).rejects.toBeInstanceOf(Rejected)
})

test('a closed client makes no more calls', async () => {
  const kv = connectForTest((await startedNode()).url)
  await kv.put('a', '1')

  kv.close()

  await expect(kv.get('a')).rejects.toThrow('the client is closed')
  await expect(kv.lock('a')).rejects.toThrow('the client is closed')
})
