import { X509Certificate } from 'node:crypto'
import dns from 'node:dns'
import { once } from 'node:events'
import { syncBuiltinESMExports } from 'node:module'
import { createServer } from 'node:tls'
import { connect } from '@synod/client'
import { askForIntroduction, namesHost } from 'synod/internal/runtime'
import { expect, onTestFinished, test, vi } from 'vitest'
import { openCredentials } from '../../src/tls/open.ts'
import { configFor, silent } from '../fixtures/one-node.ts'
import { freePorts } from '../fixtures/ports.ts'
import { until } from '../fixtures/until.ts'
import { cases, issued, type Pair } from './certificate-cases.ts'
import {
  etcdPath,
  findWrongVerdicts,
  host,
  isServedAsPeer,
  memberSettings,
  ownCa,
  ownPair,
  startEtcd,
  startSynod,
  succeeds,
  timeoutMs,
  urlOf,
} from './company-members.ts'

// Goal: members and clients judge the certificate of the server that they dial as etcd does, except where a case says
// otherwise. Method: real handshakes. With ETCD=/path/to/etcd (3.7), one test checks what the cases claim about etcd.
//
// Each case in certificate-cases.ts is a hierarchy of CAs, with the verdicts that Synod and etcd are expected to give.
// `findWrongVerdicts` tries a certificate from each. `ownPair` is a member's certificate for 127.0.0.1 and *.etcd.

/** Whether the client library can read a key. */
async function getsKey(url: string, tls: Partial<Pair> & { ca: string }): Promise<boolean> {
  const client = connect(url, { tls, timeout: timeoutMs })
  return succeeds(client.get('key')).finally(() => client.close())
}

interface ObservedServer {
  readonly port: number
  /** The number of connections that have ended, with either verdict. */
  readonly closedConnections: number
  /** Becomes true when a client accepts the server's certificate, which it shows by sending data. */
  readonly isTrusted: boolean
}

/** Starts a TLS server that presents this certificate, and observes whether clients accept it. */
async function presentCertificate(pair: Pair): Promise<ObservedServer> {
  const state = { port: await freePorts(1), closedConnections: 0, isTrusted: false }
  const server = createServer(pair, (socket) => {
    socket.on('error', () => socket.destroy())
    socket.on('data', () => {
      state.isTrusted = true
      socket.destroy()
    })
  })
  server.on('connection', (socket) => socket.on('close', () => state.closedConnections++))
  onTestFinished(() => void server.close())
  await once(server.listen(state.port, host), 'listening')
  return state
}

test.runIf(etcdPath !== '')('etcd judges the peers that it dials, without its revocation list', async () => {
  const peers: ObservedServer[] = []
  for (const { hierarchy } of cases) peers.push(await presentCertificate(issued(hierarchy)))

  await startEtcd(
    {},
    peers.map(({ port }) => urlOf(port)),
  )
  // By the third attempt at each peer, etcd has given its verdict.
  await until(() => peers.every(({ closedConnections }) => closedConnections >= 3), timeoutMs)

  // etcd ignores its revocation list here, so it trusts the revoked certificates too.
  const wrongVerdicts = cases.filter((testCase, i) => peers[i]?.isTrusted !== (testCase.etcd !== 'refused'))
  expect(wrongVerdicts.map(({ name }) => name)).toEqual([])
})

test('a member judges the peers that it dials', async () => {
  // No member is started, so the port is unused. Only the loaded TLS settings are needed, and they outlast `close`.
  const credentials = openCredentials(configFor('a', memberSettings(2379)), silent)
  credentials.close()
  const trusts = async (pair: Pair): Promise<boolean> => {
    const peer = await presentCertificate(pair)
    await succeeds(askForIntroduction({ host, port: peer.port, secure: true }, timeoutMs, credentials.peers))
    return peer.isTrusted
  }

  expect(await findWrongVerdicts(trusts)).toEqual([])
})

test('the client library judges the certificates of members', async () => {
  const trusts = async (pair: Pair, ca: string): Promise<boolean> => {
    const member = await presentCertificate(pair)
    const client = connect(urlOf(member.port), { tls: { ca } })
    const call = succeeds(client.get('key'))
    await until(() => member.closedConnections > 0, timeoutMs)
    client.close()
    await call
    return member.isTrusted
  }

  expect(await findWrongVerdicts(trusts, { hasRevocationList: false })).toEqual([])
})

test('a certificate for *.etcd serves the hosts one level below it', async () => {
  const port = await startSynod()

  // Every host name resolves to loopback.
  const { lookup } = dns
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((_, ...rest) => lookup(host, ...rest))
  syncBuiltinESMExports()
  onTestFinished(() => {
    spy.mockRestore()
    syncBuiltinESMExports()
  })

  expect(await getsKey(`https://a.etcd:${port}`, { ...ownPair, ca: ownCa })).toBe(true)

  const hosts = { 'a.etcd': true, 'a.etcd.': true, etcd: false, 'b.a.etcd': false, 'a.other': false }
  for (const [name, isCovered] of Object.entries(hosts)) {
    // A peer that dials this host name must agree with Synod's own matching of names.
    expect(await isServedAsPeer(port + 1, ownPair, name), name).toBe(isCovered)
    expect(namesHost(new X509Certificate(ownPair.cert), name), name).toBe(isCovered)
  }
})
