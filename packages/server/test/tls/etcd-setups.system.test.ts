import { once } from 'node:events'
import { existsSync, linkSync, writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { connect as connectHttp2 } from 'node:http2'
import { request } from 'node:https'
import { connect, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import type { StartOptions } from '../../src/config/start-settings.ts'
import { startServer } from '../../src/member/server.ts'
import type { RunningServer } from '../../src/member/server.ts'
import { TestAuthority, writePair } from '../fixtures/certificates.ts'
import { EtcdClient } from '../fixtures/etcd-client.ts'
import { configFor, silent } from '../fixtures/one-node.ts'
import { despiteSpawns, freePorts } from '../fixtures/ports.ts'
import { temporaryFolder } from '../fixtures/processes.ts'

// Goal: the certificates and listeners of etcd deployments work. Method: members with disks, in this process.

function folderOfTest(): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  return folder.path
}

async function startMember(name: string, options: Partial<StartOptions>): Promise<RunningServer> {
  const config = configFor(name, { dataDir: join(folderOfTest(), name), journalSegmentBytes: 2 ** 20, ...options })
  const server = await despiteSpawns(async () => startServer(config, silent))
  onTestFinished(async () => server.stop(0))
  return server
}

async function startAlone(options: Partial<StartOptions>): Promise<RunningServer> {
  return startMember('a', { initialCluster: `a=http://127.0.0.1:${await freePorts(1)}`, ...options })
}

/** Starts two members with TLS between them, and waits until they are ready. That shows that they have connected. */
async function startPair(options: Partial<StartOptions>): Promise<readonly [RunningServer, RunningServer]> {
  const port = await freePorts(2)
  const initialCluster = `a=https://127.0.0.1:${port},b=https://127.0.0.1:${port + 1}`
  const a = await startMember('a', { ...options, initialCluster })
  const b = await startMember('b', { ...options, initialCluster })
  await Promise.all([a.ready, b.ready])
  return [a, b]
}

function clientOf({ clientUrls }: RunningServer): EtcdClient {
  return clientAt(Number(new URL(clientUrls[0] ?? '').port))
}

function clientAt(port: number): EtcdClient {
  const client = new EtcdClient(port)
  onTestFinished(() => client.close())
  return client
}

test('members form a cluster with peer certificates that name only their host', async () => {
  const authority = new TestAuthority()
  const folder = folderOfTest()
  const { cert, key } = writePair(folder, 'peer', authority.issue())
  writeFileSync(join(folder, 'ca.crt'), authority.pem)

  const [, b] = await startPair({ peerCertFile: cert, peerKeyFile: key, peerTrustedCaFile: join(folder, 'ca.crt') })

  expect(await clientOf(b).call('Cluster/MemberList', {})).toMatchObject({ members: [{}, {}] })
})

test('--auto-tls and --peer-auto-tls need no files', async () => {
  const [a] = await startPair({ autoTls: true, peerAutoTls: true, listenClientUrls: 'https://127.0.0.1:0' })
  const status = async (rejectUnauthorized: boolean): Promise<unknown> =>
    new Promise((resolve, reject) => {
      request(`${a.clientUrls[0]}/version`, { rejectUnauthorized, agent: false }, (response) =>
        resolve(response.resume().statusCode),
      )
        .on('error', reject)
        .end()
    })

  expect(await status(false)).toBe(200)
  await expect(status(true)).rejects.toThrow('certificate')
})

test('--listen-client-http-urls separates HTTP from gRPC', async () => {
  const port = await freePorts(2)
  const http = `http://127.0.0.1:${port}`
  const a = await startMember('a', { listenClientHttpUrls: http, initialCluster: `a=http://127.0.0.1:${port + 1}` })
  await a.ready
  const range = async (url = ''): Promise<Response> =>
    fetch(`${url}/v3/kv/range`, { method: 'POST', body: '{"key":"aw=="}' })

  expect(await clientOf(a).call('KV/Put', { key: 'aw==' })).toHaveProperty('header')
  expect(await (await range(http)).json()).toMatchObject({ count: '1' })
  expect((await range(a.clientUrls[0])).ok).toBe(false)
  // Code 12 is UNIMPLEMENTED.
  expect(await clientAt(port).call('KV/Range', { key: 'aw==' })).toMatchObject({ error: { code: 12 } })
})

test('peers may have separate certificates for each direction, unless clients could then pass for them', async () => {
  const authority = new TestAuthority()
  const folder = folderOfTest()
  const server = writePair(folder, 'server', authority.issue({ purposes: ['server'] }))
  const client = writePair(folder, 'client', authority.issue({ purposes: ['client'] }))
  const ca = join(folder, 'ca.crt')
  writeFileSync(ca, authority.pem)
  const peers = {
    peerCertFile: server.cert,
    peerKeyFile: server.key,
    peerClientCertFile: client.cert,
    peerClientKeyFile: client.key,
    peerTrustedCaFile: ca,
  }

  const [, b] = await startPair(peers)
  expect(await clientOf(b).call('Cluster/MemberList', {})).toMatchObject({ members: [{}, {}] })

  // Now the client port trusts the peers' CA too.
  const sameCa = {
    ...peers,
    initialCluster: `a=https://127.0.0.1:${await freePorts(1)}`,
    listenClientUrls: 'https://127.0.0.1:0',
    certFile: server.cert,
    keyFile: server.key,
    trustedCaFile: ca,
  }
  await expect(startMember('a', sameCa)).rejects.toThrow('a client could pass for a member')
  // Restricting the peers' common name keeps clients out again. "x" is the name in these certificates.
  await expect(startMember('a', { ...sameCa, peerCertAllowedCn: 'x' })).resolves.toBeDefined()
})

test('a member may have several peer URLs, in any order, and is reached at the one that works', async () => {
  const port = await freePorts(5)
  const [a1, a2, b1, b2, unlisted] = [0, 1, 2, 3, 4].map((i) => `http://127.0.0.1:${port + i}`)

  // Member a advertises a1 and a2. It listens on a2 and on a URL that it does not advertise, so a1 does not work.
  const [a, b] = await Promise.all([
    startMember('a', {
      initialCluster: `a=${a1},a=${a2},b=${b1},b=${b2}`,
      initialAdvertisePeerUrls: `${a2},${a1}`,
      listenPeerUrls: `${unlisted},${a2}`,
    }),
    startMember('b', { initialCluster: `b=${b2},a=${a2},b=${b1},a=${a1}`, initialAdvertisePeerUrls: `${b1},${b2}` }),
  ])
  await Promise.all([a.ready, b.ready])

  expect(await clientOf(b).call('Cluster/MemberList', {})).toMatchObject({
    members: expect.arrayContaining([expect.objectContaining({ name: 'a', peerURLs: [a1, a2] })]),
  })
})

test('clients connect through Unix domain sockets, with and without TLS', async () => {
  const plain = join(folderOfTest(), 'plain')
  const secure = join(folderOfTest(), 'tls')
  const a = await startAlone({
    autoTls: true,
    listenClientUrls: `unix://${plain},unixs://${secure},http://127.0.0.1:0`,
  })
  await a.ready

  // Only the network URL is advertised.
  const members = await clientAt(Number(new URL(a.clientUrls[2] ?? '').port)).call('Cluster/MemberList', {})
  expect(members).toMatchObject({ members: [{ clientURLs: [a.clientUrls[2]] }] })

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
  expect([refusal.resume().statusCode, idle.readableLength]).toEqual([400, 0])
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
  expect([stale, file].map((path) => existsSync(path))).toEqual([false, true])
})

test('--cors opens the gateway to the listed origins, but never the console', async () => {
  const a = await startAlone({ cors: 'https://App.example:443/' })
  await a.ready
  /** Returns the status, and the origin that the response allows. */
  const ask = async (origin: string, path: string, method = 'POST'): Promise<unknown[]> => {
    const response = await fetch(`${a.clientUrls[0]}${path}`, { method, headers: { origin } })
    await response.body?.cancel()
    return [response.status, response.headers.get('access-control-allow-origin')]
  }

  const origin = 'https://app.example'

  expect(await ask(origin, '/v3/maintenance/status', 'OPTIONS')).toEqual([200, origin])
  expect(await ask(origin, '/v3/maintenance/status')).toEqual([200, origin])
  expect(await ask(origin, '/version', 'GET')).toEqual([200, origin])
  expect(await ask('https://other.example', '/v3/maintenance/status')).toEqual([403, null])
  expect(await ask(origin, '/console/', 'OPTIONS')).toEqual([expect.any(Number), null])
})
