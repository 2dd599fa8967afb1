import { once } from 'node:events'
import { existsSync, linkSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { connect as connectHttp2 } from 'node:http2'
import { request } from 'node:https'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { clientAt, folderOfTest, startAlone } from '../fixtures/tls/in-process-members.ts'

// Goal: a member serves clients on Unix domain sockets. Method: a member with a disk, in this process.

test('clients connect through Unix domain sockets, with and without TLS', async () => {
  const plain = join(folderOfTest(), 'plain')
  const secure = join(folderOfTest(), 'tls')
  const a = await startAlone({
    autoTls: true,
    listenClientUrls: `unix://${plain},unixs://${secure},http://127.0.0.1:0`,
  })
  await a.ready

  // Only the network URL is advertised.
  const [, , networkUrl = ''] = a.clientUrls
  const members = await clientAt(Number(new URL(networkUrl).port)).call('Cluster/MemberList', {})
  expect(members).toMatchObject({ members: [{ clientURLs: [networkUrl] }] })

  // A gRPC call over the plaintext socket. The five bytes are an empty message.
  const session = connectHttp2('http://localhost', { createConnection: () => connect(plain) })
  const headers = { ':method': 'POST', ':path': '/etcdserverpb.Maintenance/Status', 'content-type': 'application/grpc' }
  const [trailers] = await once(session.request(headers).end(Buffer.alloc(5)).resume(), 'trailers')
  session.destroy()
  expect(trailers).toMatchObject({ 'grpc-status': '0' })

  // Connections to a socket have no address that tells them apart. The refusal of a plaintext request on the TLS socket
  // must still go to its own connection, and not to the idle one.
  const mistaken = connect(secure)
  const idle = connect(secure)
  const [overTls] = await once(
    request({ socketPath: secure, path: '/version', rejectUnauthorized: false }).end(),
    'response',
  )
  expect(overTls.resume().statusCode).toBe(200)
  const [refusal] = await once(get({ createConnection: () => mistaken }), 'response')
  expect(refusal.resume().statusCode).toBe(400)
  expect(idle.readableLength).toBe(0)
  idle.destroy()
})

test('a socket that was left behind is replaced, but neither one in use nor another file', async () => {
  const folder = folderOfTest()
  const used = join(folder, 'used')
  const stale = join(folder, 'stale')
  const file = join(folder, 'file')

  writeFileSync(file, '')
  await expect(startAlone({ listenClientUrls: `unix://${file}` })).rejects.toThrow('is not a socket')

  const other = createServer((socket) => socket.destroy()).listen(used)
  await once(other, 'listening')
  await expect(startAlone({ listenClientUrls: `unix://${used}` })).rejects.toThrow('the socket is in use')

  // A second link to the socket outlives its server.
  linkSync(used, stale)
  await once(other.close(), 'close')
  const a = await startAlone({ listenClientUrls: `unix://${stale}` })
  await a.ready
  await a.stop(0)
  expect(existsSync(stale), 'the member removes its socket when it stops').toBe(false)
  expect(existsSync(file), 'the file that is not a socket remains').toBe(true)
})
