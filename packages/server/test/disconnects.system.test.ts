import { once } from 'node:events'
import { readFileSync } from 'node:fs'
import { overlay } from 'synod/internal/core'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { LocalMember } from '../src/etcd/local-member.ts'
import { gatewayRoutes } from '../src/etcd/rpcs.ts'
import { startAuditedMember, type AuditedMember } from './fixtures/disconnects/audited-member.ts'
import { endings, frontEnds, QuittingClient, type Request } from './fixtures/disconnects/quitting-client.ts'

// Goal: a client that gives up causes no exception, whenever and however it does so. Method: a member in this process
// with client certificates, users and the audit log. An uncaught exception fails the run, and a caught one is logged.
// A `QuittingClient` speaks one of the `frontEnds` (gRPC, HTTP/1.1 or HTTP/2), and gives up in one of the `endings`: it
// closes the connection, resets it, or first cancels its request.

/** Its value is so large that a client can leave in the middle of a response. */
const key = btoa('large')
let member: AuditedMember

beforeAll(async () => {
  member = await startAuditedMember()
  // Create the lease and the key that the requests below use. `post` makes a complete request, which must succeed.
  await member.post('lease/grant', { ID: 1, TTL: 3600 })
  await member.post('kv/put', { key, value: btoa('v'.repeat(300_000)) })
})
afterAll(async () => member.stop())

/** Returns a client that has completed its TLS handshake. */
async function connectedClient(frontEnd: (typeof frontEnds)[number]): Promise<QuittingClient> {
  const client = new QuittingClient(frontEnd, member.asRoot)
  await once(client.socket, 'secureConnect')
  return client
}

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

    const client = await connectedClient(frontEnd)
    await client.send(['/v3/kv/put', { key: btoa(name) }])
    const commit = await heldWrite
    await client.quit(ending)

    // The member notices the disconnection before it serves a later connection.
    await member.post('kv/range', { key: btoa(name) })
    commit()

    const record = `"user":"root","certificate":"root","method":"KV/Put","key":"${name}","outcome":"ok"`
    await expect.poll(() => readFileSync(member.auditLogFile, 'utf8'), { interval: 10 }).toContain(record)
  }
  expect(member.loggedErrors).toEqual([])
})

test.for(frontEnds)('%s: clients may disconnect at every stage', async (frontEnd) => {
  // The client leaves during the TLS handshake, and just after it.
  for (const ending of endings) {
    const client = new QuittingClient(frontEnd, member.asRoot)
    await once(client.tcp, 'connect')
    await client.quit(ending)
  }
  for (const ending of endings) {
    const client = await connectedClient(frontEnd)
    await client.quit(ending)
  }

  // It leaves at each stage of each request. gRPC has only the requests of etcd's API, which `gatewayRoutes` lists.
  const servedRequests = requests.filter(([path]) => frontEnd !== 'gRPC' || gatewayRoutes.has(path))
  for (const stage of ['partial request', 'whole request', 'partial response']) {
    for (const request of servedRequests) {
      for (const ending of endings) {
        const client = await connectedClient(frontEnd)
        await client.send(request, { isWhole: stage !== 'partial request' })
        if (stage === 'partial response') await client.responded
        await client.quit(ending)
      }
    }
  }

  await member.post('kv/put', { key: btoa('after') })
  expect(member.loggedErrors).toEqual([])
})
