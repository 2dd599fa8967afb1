import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { connect as connectHttp2 } from 'node:http2'
import { request as httpsRequest } from 'node:https'
import { connect as connectTcp } from 'node:net'
import { join } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { ProtoWriter } from 'synod/internal/wire'
import { overlay, present } from 'synod/internal/core'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { LocalMember } from '../src/etcd/local-member.ts'
import { gatewayRoutes } from '../src/etcd/rpcs.ts'
import { JsonReader } from '../src/http/json-text.ts'
import { writeJson } from '../src/http/json-to-proto.ts'
import { startServer, type RunningServer } from '../src/member/server.ts'
import { TestAuthority, writePair } from './fixtures/certificates.ts'
import { configFor, silent } from './fixtures/one-node.ts'
import { despiteSpawns, freePorts } from './fixtures/ports.ts'
import { temporaryFolder } from './fixtures/processes.ts'

// Goal: a client that gives up causes no exception, whenever and however it does so. Method: a member in this process
// with client certificates, users and the audit log. An uncaught exception fails the run, and a caught one is logged.

const folder = temporaryFolder()
const auditLogFile = join(folder.path, 'audit')
const authority = new TestAuthority()
const root = authority.issue({ name: 'root' })
const tls = { host: '127.0.0.1', ca: authority.pem, cert: root.certificate, key: root.key }
const errors: unknown[] = []
let port = 0
let server: RunningServer

async function post(path: string, body: object): Promise<void> {
  const request = httpsRequest({ ...tls, port, method: 'POST', path: `/v3/${path}`, agent: false })
  const status = await new Promise((resolve, reject) => {
    request.on('response', (response) => resolve(response.resume().statusCode)).on('error', reject)
    request.end(JSON.stringify(body))
  })
  expect(status).toBe(200)
}

const key = btoa('large')
beforeAll(async () => {
  port = await freePorts(2)
  const { cert: certFile, key: keyFile } = writePair(folder.path, 'server', authority.issue())
  const trustedCaFile = join(folder.path, 'ca.crt')
  writeFileSync(trustedCaFile, authority.pem)

  const config = configFor('m1', {
    dataDir: join(folder.path, 'data'),
    listenClientUrls: `https://127.0.0.1:${port}`,
    initialCluster: `m1=http://127.0.0.1:${port + 1}`,
    certFile,
    keyFile,
    trustedCaFile,
    clientCertAuth: true,
    auditLogFile,
    auditLogReads: true,
    slowRequestThreshold: 1,
    bcryptCost: 4,
  })

  server = await despiteSpawns(async () =>
    startServer(config, { ...silent, error: (...line) => void errors.push(line) }),
  )
  await server.ready

  await post('auth/user/add', { name: 'root', password: 'secret' })
  await post('auth/user/grant', { user: 'root', role: 'root' })
  await post('auth/enable', {})
  await post('lease/grant', { ID: 1, TTL: 3600 })
  await post('kv/put', { key, value: btoa('v'.repeat(300_000)) })
})

afterAll(async () => {
  await server.stop(0)
  folder[Symbol.dispose]()
})

const frontEnds = ['gRPC', 'HTTP/1.1', 'HTTP/2'] as const
/** How far a client gets before it gives up. */
const stages = ['handshake', 'connected', 'partial request', 'whole request', 'partial response'] as const
/** How it gives up: by closing the connection, with a TCP reset, or by canceling the request first. */
const endings = ['close', 'reset', 'cancel'] as const
type FrontEnd = (typeof frontEnds)[number]
type Ending = (typeof endings)[number]
/** A request without a body is a GET. */
type Request = readonly [path: string, body?: object]

const requests: readonly Request[] = [
  ['/v3/kv/range', { key }],
  ['/v3/watch', { createRequest: { key, startRevision: 1 } }],
  ['/v3/kv/txn', { success: [{ requestPut: { key: btoa('k') } }, { requestRange: { key } }] }],
  ['/v3/lease/keepalive', { ID: 1 }],
  ['/v3/lock/lock', { name: btoa('lock'), lease: 1 }],
  ['/v3/auth/authenticate', { name: 'root', password: 'secret' }],
  ['/v3/maintenance/snapshot', {}],
  ['/v3/maintenance/load', { stored: true }],
  ['/console/api/cluster', {}],
  ['/console/api/users', {}],
  ['/metrics'],
  ['/readyz'],
]

/** A client's own connection fails when it gives up. */
const ignoreError = (): void => {}

/** One connection to the member, which sends at most one request and then gives up. */
class QuittingClient {
  readonly tcp = connectTcp({ port, host: '127.0.0.1', noDelay: true }).on('error', ignoreError)
  readonly socket: TLSSocket
  /** Resolves when the response begins to arrive. */
  responded: Promise<unknown> | undefined
  private readonly frontEnd: FrontEnd
  /** HTTP/1.1 cannot cancel a request, so it ends its side of the connection. */
  private cancel = (): void => void this.socket.end()

  constructor(frontEnd: FrontEnd) {
    this.frontEnd = frontEnd
    const ALPNProtocols = [frontEnd === 'HTTP/1.1' ? 'http/1.1' : 'h2']
    this.socket = connectTls({ ...tls, socket: this.tcp, ALPNProtocols }).on('error', ignoreError)
  }

  /** Unless `isWhole`, the last byte of the request is withheld. */
  async send([path, body]: Request, isWhole = true): Promise<void> {
    const method = body === undefined ? 'GET' : 'POST'
    const json = body === undefined ? '' : JSON.stringify(body)
    const host = `127.0.0.1:${port}`
    const origin = path.startsWith('/console') ? { origin: `https://${host}` } : {}

    if (this.frontEnd === 'HTTP/1.1') {
      const headers = Object.entries({ host, ...origin, 'content-length': json.length }).map((header) =>
        header.join(': '),
      )
      const text = [`${method} ${path} HTTP/1.1`, ...headers, '', json].join('\r\n')
      this.responded = new Promise((resolve) => this.socket.once('data', resolve))
      this.socket.write(isWhole ? text : text.slice(0, -1))
    } else {
      const session = connectHttp2(`https://${host}`, { createConnection: () => this.socket }).on('error', ignoreError)
      await once(session, 'remoteSettings')

      const [headers, bytes] = this.frontEnd === 'gRPC' ? asGrpc(path, json) : [{ ':path': path }, Buffer.from(json)]
      const aborter = new AbortController()
      const options = { endStream: false, signal: aborter.signal }
      const stream = session.request({ ':method': method, ...headers, ...origin }, options).on('error', ignoreError)
      this.responded = new Promise((resolve) => stream.once('response', resolve))
      this.cancel = () => aborter.abort()
      if (isWhole) stream.end(bytes)
      else stream.write(bytes.subarray(0, -1))
    }
  }

  async quit(ending: Ending): Promise<void> {
    await nextTick()
    if (ending === 'cancel') this.cancel()
    await nextTick()
    if (ending === 'reset') this.tcp.resetAndDestroy()
    this.socket.destroy()
  }
}

/** Translates a request for the JSON gateway into the same request for gRPC. */
function asGrpc(path: string, json: string): [headers: object, body: Buffer] {
  const route = present(gatewayRoutes.get(path), 'the path has a method')
  const out = new ProtoWriter()
  writeJson(out, route.request, new JsonReader(json))
  // A gRPC message has a prefix of five bytes: a flag, and its length.
  const body = Buffer.concat([Buffer.alloc(5), out.finish()])

  body.writeUInt32BE(body.length - 5, 1)
  return [{ ':path': route.method, 'content-type': 'application/grpc', te: 'trailers' }, body]
}

test.for(frontEnds)('%s: a write whose client leaves during consensus is audited with its user', async (frontEnd) => {
  for (const ending of endings) {
    const name = `${frontEnd} ${ending}`

    // Hold the write back just before consensus, until the test calls `commit`.
    const held = Promise.withResolvers<() => void>()
    const submit = vi.spyOn(LocalMember.prototype, 'submit').mockImplementation(function (
      this: LocalMember,
      operation,
      context,
    ) {
      submit.mockRestore()
      // A write that is already in consensus is not dropped from the queue when its caller leaves.
      held.resolve(() => this.submit(operation, overlay(context, { caller: { cancelled: false } })))
    })

    const client = new QuittingClient(frontEnd)
    await once(client.socket, 'secureConnect')
    await client.send(['/v3/kv/put', { key: btoa(name) }])
    const commit = await held.promise
    await client.quit(ending)

    // The member notices the disconnection before it serves a later connection.
    await post('kv/range', { key: btoa(name) })
    commit()

    const record = `"user":"root","certificate":"root","method":"KV/Put","key":"${name}","outcome":"ok"`
    await expect.poll(() => readFileSync(auditLogFile, 'utf8'), { interval: 10 }).toContain(record)
  }
  expect(errors).toEqual([])
})

test.for(frontEnds)('%s: clients may disconnect at every stage', async (frontEnd) => {
  const servedRequests = requests.filter(([path]) => frontEnd !== 'gRPC' || gatewayRoutes.has(path))
  for (const [reached, stage] of stages.entries()) {
    const sends = reached >= stages.indexOf('partial request')
    for (const request of sends ? servedRequests : servedRequests.slice(0, 1))
      for (const ending of endings) {
        const client = new QuittingClient(frontEnd)
        await (stage === 'handshake' ? once(client.tcp, 'connect') : once(client.socket, 'secureConnect'))
        if (sends) await client.send(request, stage !== 'partial request')
        if (stage === 'partial response') await client.responded
        await client.quit(ending)
      }
  }

  await post('kv/put', { key: btoa('after') })
  expect(errors).toEqual([])
})
