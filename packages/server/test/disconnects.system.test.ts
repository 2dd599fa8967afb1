import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { request as httpsRequest } from 'node:https'
import { join } from 'node:path'
import { overlay } from 'synod/internal/core'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { LocalMember } from '../src/etcd/local-member.ts'
import { gatewayRoutes } from '../src/etcd/rpcs.ts'
import { startServer, type RunningServer } from '../src/member/server.ts'
import { TestAuthority, writePair } from './fixtures/certificates.ts'
import { endings, frontEnds, QuittingClient, type Request } from './fixtures/disconnects/quitting-client.ts'
import { configFor, silent } from './fixtures/one-node.ts'
import { despiteSpawns, freePorts } from './fixtures/ports.ts'
import { temporaryFolder } from './fixtures/processes.ts'

// Goal: a client that gives up causes no exception, whenever and however it does so. Method: a member in this process
// with client certificates, users and the audit log. An uncaught exception fails the run, and a caught one is logged.
// A `QuittingClient` speaks one of the `frontEnds` (gRPC, HTTP/1.1 or HTTP/2), and gives up in one of the `endings`: it
// closes the connection, resets it, or first cancels its request.

const folder = temporaryFolder()
const auditLogFile = join(folder.path, 'audit')
const authority = new TestAuthority()
const root = authority.issue({ name: 'root' })
const tls = { host: '127.0.0.1', ca: authority.pem, cert: root.certificate, key: root.key }
const errors: unknown[] = []
let port = 0
let server: RunningServer

/** Makes an ordinary, complete request as root, and checks that it succeeds. */
async function post(path: string, body: object): Promise<void> {
  const request = httpsRequest({ ...tls, port, method: 'POST', path: `/v3/${path}`, agent: false })
  const status = await new Promise((resolve, reject) => {
    request.on('response', (response) => resolve(response.resume().statusCode)).on('error', reject)
    request.end(JSON.stringify(body))
  })
  expect(status).toBe(200)
}

/** Its value is so large that a client can leave in the middle of a response. */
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
    // Audit every request, and report nearly every one as slow, so that this code sees the abandoned requests too.
    auditLogReads: true,
    slowRequestThreshold: 1,
    bcryptCost: 4,
  })

  server = await despiteSpawns(async () =>
    startServer(config, { ...silent, error: (...line) => void errors.push(line) }),
  )
  await server.ready

  // Turn on authentication, and create the lease and the key that the requests below use.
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

/**
 * Holds the next write back just before consensus. Resolves when that write has arrived, to a function that lets it
 * continue.
 */
async function holdNextWrite(): Promise<() => void> {
  const held = Promise.withResolvers<() => void>()
  const submit = vi.spyOn(LocalMember.prototype, 'submit').mockImplementation(function (
    this: LocalMember,
    operation,
    context,
  ) {
    submit.mockRestore()
    // The write stands for one that is already in consensus, and so is not dropped when its caller leaves.
    const uncancellable = overlay(context, { caller: { cancelled: false } })
    held.resolve(() => this.submit(operation, uncancellable))
  })
  return held.promise
}

test.for(frontEnds)('%s: a write whose client leaves during consensus is audited with its user', async (frontEnd) => {
  for (const ending of endings) {
    const name = `${frontEnd} ${ending}`
    const heldWrite = holdNextWrite()

    const client = new QuittingClient(frontEnd, { ...tls, port })
    await once(client.socket, 'secureConnect')
    await client.send(['/v3/kv/put', { key: btoa(name) }])
    const commit = await heldWrite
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
  // The client leaves during the TLS handshake, and just after it.
  for (const ending of endings) {
    const client = new QuittingClient(frontEnd, { ...tls, port })
    await once(client.tcp, 'connect')
    await client.quit(ending)
  }
  for (const ending of endings) {
    const client = new QuittingClient(frontEnd, { ...tls, port })
    await once(client.socket, 'secureConnect')
    await client.quit(ending)
  }

  // It leaves at each stage of each request. gRPC has only the requests of etcd's API, which `gatewayRoutes` lists.
  const servedRequests = requests.filter(([path]) => frontEnd !== 'gRPC' || gatewayRoutes.has(path))
  for (const stage of ['partial request', 'whole request', 'partial response']) {
    for (const request of servedRequests) {
      for (const ending of endings) {
        const client = new QuittingClient(frontEnd, { ...tls, port })
        await once(client.socket, 'secureConnect')
        await client.send(request, { isWhole: stage !== 'partial request' })
        if (stage === 'partial response') await client.responded
        await client.quit(ending)
      }
    }
  }

  await post('kv/put', { key: btoa('after') })
  expect(errors).toEqual([])
})
