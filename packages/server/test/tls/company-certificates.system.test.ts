import { X509Certificate } from 'node:crypto'
import dns from 'node:dns'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { get } from 'node:https'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { createServer, type ConnectionOptions } from 'node:tls'
import { connect } from '@synod/client'
import { replicate } from 'synod'
import { connectAdmin } from 'synod/internal/replicate/admin'
import { askForIntroduction, namesHost, secureContextOf, type PeerTls } from 'synod/internal/runtime'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import type { TlsOptions } from '../../src/config/tls/tls-settings.ts'
import { startServer } from '../../src/member/server.ts'
import { openCredentials } from '../../src/tls/open.ts'
import { peerTls } from '../fixtures/certificates.ts'
import { bundle } from '../fixtures/company-pki.ts'
import { folderWith } from '../fixtures/etcd-files.ts'
import { configFor, silent } from '../fixtures/one-node.ts'
import { freePorts } from '../fixtures/ports.ts'
import { Running } from '../fixtures/processes.ts'
import { until } from '../fixtures/until.ts'
import { cases, issued, ownHierarchy, revokedCertificates, trustedPem, type Pair } from './certificate-cases.ts'

// Goal: every side of every connection judges certificates as etcd does, except where a case says otherwise. Method:
// real handshakes. With ETCD=/path/to/etcd (3.7), the same cases check what they claim about etcd.
// Each case in certificate-cases.ts is a hierarchy of CAs, with the verdicts that Synod and etcd are expected to give.
// A verdict is `accepted`, `refused` or `revoked`. The member's own certificate comes from `ownHierarchy`, and
// `issued(hierarchy)` returns a new certificate with its chain and key.

const host = '127.0.0.1'
const ownPair = issued(ownHierarchy, { names: [host, '*.etcd'] })
const ownCa = bundle(ownHierarchy.trusted)
const timeoutMs = 20_000
const urlOf = (port: number): string => `https://${host}:${port}`
const succeeds = async (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  )

/**
 * Asks `accepts` about a certificate of each case, and returns the names of the cases that get an unexpected verdict.
 * `of` says whose expected verdicts apply. Without a revocation list, a revoked certificate is expected to be accepted.
 */
async function findWrongVerdicts(
  accepts: (pair: Pair, ca: string) => Promise<boolean>,
  {
    of = 'synod',
    hasRevocationList = true,
    uris,
  }: { of?: 'synod' | 'etcd'; hasRevocationList?: boolean; uris?: string[] } = {},
): Promise<string[]> {
  const found: string[] = []
  for (const testCase of cases) {
    const isExpected = testCase[of] === 'accepted' || (testCase[of] === 'revoked' && !hasRevocationList)
    const pair = issued(testCase.hierarchy, {}, uris)
    if ((await accepts(pair, ownCa + bundle(testCase.hierarchy.trusted))) !== isExpected) found.push(testCase.name)
  }
  return found
}

/** The settings of a member that has the client port `port`, and the next one for peers. */
function settings(port: number) {
  const lists = revokedCertificates.map(
    (certificate) =>
      `-----BEGIN X509 CRL-----\n${certificate.revocation().toString('base64')}\n-----END X509 CRL-----\n`,
  )
  const folder = folderWith({ ...ownPair, ca: trustedPem, crl: lists.join('') })
  const cert = join(folder, 'cert')
  const key = join(folder, 'key')
  const ca = join(folder, 'ca')
  const crl = join(folder, 'crl')

  return {
    dataDir: join(folder, 'data'),
    listenClientUrls: urlOf(port),
    advertiseClientUrls: urlOf(port),
    listenPeerUrls: urlOf(port + 1),
    initialAdvertisePeerUrls: urlOf(port + 1),
    initialCluster: `a=${urlOf(port + 1)}`,
    certFile: cert,
    keyFile: key,
    trustedCaFile: ca,
    clientCrlFile: crl,
    clientCertAuth: true,
    peerCertFile: cert,
    peerKeyFile: key,
    peerTrustedCaFile: ca,
    peerCrlFile: crl,
    peerClientCertAuth: true,
  }
}

/** Starts a member, and returns its client port. Its peer port is the next one. */
async function startSynod(tlsOptions: TlsOptions = {}): Promise<number> {
  const port = await freePorts(2)
  const server = await startServer(configFor('a', { ...settings(port), ...tlsOptions }), silent)
  onTestFinished(async () => server.stop(0))
  return port
}

const etcd = process.env['ETCD'] ?? ''

async function startEtcd(tlsOptions: TlsOptions = {}, peers: readonly string[] = []): Promise<number> {
  const port = await freePorts(2)
  const options = { name: 'a', ...settings(port), ...tlsOptions }
  options.initialCluster += peers.map((url, i) => `,peer${i}=${url}`).join('')

  // etcd reads a single list, in DER, and ignores its issuer.
  writeFileSync(options.clientCrlFile, revokedCertificates[0]?.revocation(...revokedCertificates) ?? '')

  const flags = Object.entries(options).map(
    ([name, value]) => `--${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}=${value}`,
  )

  const running = new Running(etcd, flags)
  onTestFinished(async () => running.kill())
  await running.said(peers.length > 0 ? /serving peer traffic/ : /serving client traffic/)
  return port
}

/** Whether an HTTPS request gets a response. The TLS sessions that the server offers are added to `sessions`. */
async function getsPage(port: number, options: ConnectionOptions, sessions: Buffer[] = []): Promise<boolean> {
  const request = get(`${urlOf(port)}/version`, { ...options, agent: false, rejectUnauthorized: false })
  request.on('socket', (socket) => socket.on('session', (session: Buffer) => sessions.push(session)))
  return succeeds(once(request, 'response')).finally(() => request.destroy())
}

/** Whether a peer with this certificate can ask a peer port for the membership. */
async function getsMembers(port: number, pair: Pair, name = host): Promise<boolean> {
  const context = secureContextOf({ ...pair, ca: ownCa })
  const tls: PeerTls = {
    ...peerTls({ certificate: pair.cert, key: pair.key }, ownCa),
    context: () => context,
    identifiesByHost: true,
  }
  return succeeds(askForIntroduction({ host: name, port, secure: true }, timeoutMs, tls))
}

async function getsKey(url: string, tls: Partial<Pair> & { ca: string }): Promise<boolean> {
  const client = connect(url, { tls, timeout: timeoutMs })
  return succeeds(client.get('key')).finally(() => client.close())
}

/**
 * Starts a TLS server with this certificate. `isTrusted` becomes true when a client accepts the certificate, which it
 * shows by sending data. `closedConnections` counts the attempts that have ended, with either verdict.
 */
async function listen(pair: Pair): Promise<{ port: number; closedConnections: number; isTrusted: boolean }> {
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

// The same tests run against Synod and, if it is available, etcd. `asPeer` makes a request to the peer port.
describe.for([
  { of: 'synod', start: startSynod, asPeer: getsMembers },
  ...(etcd === '' ? [] : [{ of: 'etcd', start: startEtcd, asPeer: getsPage } as const]),
] as const)('$of', ({ of, start, asPeer }) => {
  test('judges the certificates of clients', async () => {
    const port = await start()
    expect(await findWrongVerdicts(async (pair) => getsPage(port, pair), { of })).toEqual([])
  })

  test('judges the certificates of peers that connect', async () => {
    const port = await start()
    expect(await findWrongVerdicts(async (pair) => asPeer(port + 1, pair), { of })).toEqual([])
  })

  test('gives the same verdict to a client that offers its earlier session', async () => {
    const port = await start()
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      for (const testCase of cases.filter(({ name }) => /revoked|complete/.test(name))) {
        const options: ConnectionOptions = { ...issued(testCase.hierarchy), maxVersion }
        const sessions: Buffer[] = []
        // The first request collects a TLS session. Resuming that session must not bypass the check of the certificate.
        await getsPage(port, options, sessions)
        expect(await getsPage(port, { ...options, session: sessions[0] }), testCase.name).toBe(
          testCase[of] === 'accepted',
        )
      }
    }
  })

  test('matches wildcards and common names', async () => {
    const port = await start({ clientCertAllowedHostname: 'a.etcd', peerCertAllowedCn: 'member' })
    // Whether a certificate for each of these host names counts as one for a.etcd.
    const names = {
      '*.etcd': true,
      'A.ETCD': true,
      '*.ETCD': true,
      etcd: false,
      '*': false,
      '*.*': false,
      'a.*': false,
      'a*.etcd': false,
      '*.a.etcd': false,
    }

    for (const [name, isAccepted] of Object.entries(names)) {
      const pair = issued(ownHierarchy, { names: [name], commonNames: ['a.etcd'] })
      expect(await getsPage(port, pair), name).toBe(isAccepted)
    }

    // Certificates with two common names. etcd compares only the last, and Synod also the first.
    const subjects = { 'Hosts,member': true, 'member,other': of === 'synod', 'Hosts,other': false }
    for (const [subject, isAccepted] of Object.entries(subjects)) {
      const pair = issued(ownHierarchy, { commonNames: subject.split(',') })
      expect(await asPeer(port + 1, pair), subject).toBe(isAccepted)
    }
  })
})

test.runIf(etcd !== '')('etcd judges the peers that it dials, without its revocation list', async () => {
  const peers: Awaited<ReturnType<typeof listen>>[] = []
  for (const { hierarchy } of cases) peers.push(await listen(issued(hierarchy)))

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
  const credentials = openCredentials(configFor('a', settings(2379)), silent)
  credentials.close()
  const trusts = async (pair: Pair): Promise<boolean> => {
    const peer = await listen(pair)
    await succeeds(askForIntroduction({ host, port: peer.port, secure: true }, timeoutMs, credentials.peers))
    return peer.isTrusted
  }

  expect(await findWrongVerdicts(trusts)).toEqual([])
})

test('the client library judges the certificates of members', async () => {
  const trusts = async (pair: Pair, ca: string): Promise<boolean> => {
    const member = await listen(pair)
    const client = connect(urlOf(member.port), { tls: { ca } })
    const call = succeeds(client.get('key'))
    await until(() => member.closedConnections > 0, timeoutMs)
    client.close()
    await call
    return member.isTrusted
  }

  expect(await findWrongVerdicts(trusts, { hasRevocationList: false })).toEqual([])
})

test('replicate() judges the certificates of peers and clients', async () => {
  const port = await freePorts(2)
  const address = `${host}:${port + 1}`
  const uris = ['synod:member:a']
  const member = await replicate({
    node: 'a',
    data: folderWith({}),
    members: { a: `${host}:${port}` },
    machine: { initial: () => 0, apply: (state: number) => state },
    tls: { ...issued(ownHierarchy, {}, uris), ca: trustedPem },
    clients: { listen: address },
    log: silent,
  })
  onTestFinished(async () => member.close())

  expect(await findWrongVerdicts(async (pair) => getsMembers(port, pair), { hasRevocationList: false, uris })).toEqual(
    [],
  )

  const connects = async (pair: Pair): Promise<boolean> =>
    succeeds(connectAdmin(address, { tls: { ...pair, ca: ownCa }, timeout: timeoutMs }).then((admin) => admin.close()))
  expect(await findWrongVerdicts(connects, { hasRevocationList: false, uris })).toEqual([])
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
  for (const name of ['a.etcd', 'a.etcd.', 'etcd', 'b.a.etcd', 'a.other']) {
    const verdicts = [await getsMembers(port + 1, ownPair, name), namesHost(new X509Certificate(ownPair.cert), name)]
    expect(verdicts, name).toEqual([name.startsWith('a.etcd'), name.startsWith('a.etcd')])
  }
})
