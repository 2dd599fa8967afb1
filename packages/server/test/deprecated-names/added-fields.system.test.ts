import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, expectTypeOf, onTestFinished, test } from 'vitest'
import type { Unary } from 'synod/grpc'
import { readContact, writeContact } from 'synod/member'
import type { Contact } from 'synod/member'
import type { PeerTraffic } from 'synod/runtime'
import { resolveConfig, startServer } from '../../src/api/index.ts'
import type { ServerConfig } from '../../src/api/index.ts'
import { silent } from '../fixtures/deprecated-names/first-release.ts'

// Programs for the first release (commit 78bc5fe) must still compile and work. These build values of types that have
// gained fields since then.

test('a contact, a call and the traffic of a peer are built without the later fields', () => {
  const contact: Contact = { name: 'a', peerUrls: ['http://127.0.0.1:1'], clientUrls: [], disk: undefined }
  expect(readContact(writeContact(contact))).toEqual({ ...contact, features: [] })
  expectTypeOf<Omit<Unary, 'onCancel'>>().toExtend<Unary>()
  expectTypeOf<Omit<PeerTraffic, 'lastRoundTrip'>>().toExtend<PeerTraffic>()
})

test('a server starts from a configuration without the later fields', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'synod-deprecated-'))
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }))

  const sharedFields = {
    name: 'a',
    engine: 'raft',
    heartbeatInterval: 10,
    electionTimeout: 100,
    maxRequestBytes: 4096,
  } as const
  // `resolveConfig` only supplies the parsed addresses and IDs for the hand-written configuration below.
  const { clientAddresses, peerAddress, cluster, self } = resolveConfig({
    ...sharedFields,
    listenClientUrls: 'http://127.0.0.1:0',
    listenPeerUrls: 'http://127.0.0.1:0',
    initialClusterToken: 'deprecated',
    initialClusterState: 'new',
    quotaBackendBytes: 0,
    snapshotCount: 1000,
    logLevel: 'error',
    logFormat: 'json',
  })

  const config: ServerConfig = {
    ...sharedFields,
    directory,
    clientAddresses,
    metricsAddresses: [],
    advertisedClientUrls: undefined,
    peerAddress,
    tls: { clients: undefined, peers: undefined },
    cluster,
    self,
    state: 'new',
    maxLearners: 1,
    strictAdd: false,
    quotaBytes: 1024 * 1024,
    snapshotEntries: 1000,
    slowRequestThreshold: 0,
    slowSyncThreshold: 0,
    warnings: [],
  }

  const server = await startServer(config, silent)
  try {
    // `seat` is the former name of `identity`.
    expect(server.seat).toBe(server.identity)

    const body = JSON.stringify({ key: btoa('k'), value: btoa('v') })
    const response = await fetch(`${server.clientUrls[0]}/v3/kv/put`, { method: 'POST', body })
    expect(await response.json()).toMatchObject({ header: { revision: '2' } })
  } finally {
    await server.stop(100)
  }
})
