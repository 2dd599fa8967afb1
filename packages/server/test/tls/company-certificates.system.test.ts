import { once } from 'node:events'
import { get } from 'node:https'
import type { ConnectionOptions } from 'node:tls'
import { replicate } from 'synod'
import { connectAdmin } from 'synod/internal/replicate/admin'
import { describe, expect, onTestFinished, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { folderWith } from '../fixtures/etcd-files.ts'
import { silent } from '../fixtures/one-node.ts'
import { freePorts } from '../fixtures/ports.ts'
import { cases, issued, ownHierarchy, trustedPem, type Pair } from './certificate-cases.ts'
import {
  etcdPath,
  findWrongVerdicts,
  host,
  isServedAsPeer,
  ownCa,
  startEtcd,
  startSynod,
  succeeds,
  timeoutMs,
  urlOf,
} from './company-members.ts'

// Goal: a member judges the certificates of those who connect to it as etcd does, except where a case says otherwise.
// Method: real handshakes. With ETCD=/path/to/etcd (3.7), the same cases check what they claim about etcd.
//
// Each case in certificate-cases.ts is a hierarchy of CAs, with the verdicts that Synod and etcd are expected to give.
// `findWrongVerdicts` connects with a certificate of each case, and returns the cases with another verdict.
//
// `issued(hierarchy)` returns a `Pair`: a new certificate with its chain, and its key. `ownHierarchy` is that of the
// member itself. Starting a member returns its client port. Its peer port is the next one.

/** Whether an HTTPS request gets a response. The TLS sessions that the server offers are added to `sessions`. */
async function isServedOverHttps(port: number, options: ConnectionOptions, sessions: Buffer[] = []): Promise<boolean> {
  const request = get(`${urlOf(port)}/version`, { ...options, agent: false, rejectUnauthorized: false })
  request.on('socket', (socket) => socket.on('session', (session: Buffer) => sessions.push(session)))
  return succeeds(once(request, 'response')).finally(() => request.destroy())
}

// The same tests run against Synod and, if it is available, etcd. `of` says whose verdicts are expected, and `asPeer`
// returns whether a request to the peer port is served.
describe.for([
  { of: 'synod', start: startSynod, asPeer: isServedAsPeer },
  ...(etcdPath === '' ? [] : [{ of: 'etcd', start: startEtcd, asPeer: isServedOverHttps } as const]),
] as const)('$of', ({ of, start, asPeer }) => {
  test('judges the certificates of clients', async () => {
    const port = await start()
    expect(await findWrongVerdicts(async (pair) => isServedOverHttps(port, pair), { of })).toEqual([])
  })

  test('judges the certificates of peers that connect', async () => {
    const port = await start()
    expect(await findWrongVerdicts(async (pair) => asPeer(port + 1, pair), { of })).toEqual([])
  })

  test('gives the same verdict to a client that offers its earlier session', async () => {
    const port = await start()
    // The two TLS versions resume sessions in different ways.
    for (const maxVersion of ['TLSv1.2', 'TLSv1.3'] as const) {
      for (const testCase of cases.filter(({ name }) => /revoked|complete/.test(name))) {
        const options: ConnectionOptions = { ...issued(testCase.hierarchy), maxVersion }
        const sessions: Buffer[] = []
        // The first request collects a TLS session. Resuming that session must not bypass the check of the certificate.
        await isServedOverHttps(port, options, sessions)
        const isServed = await isServedOverHttps(port, { ...options, session: sessions[0] })
        expect(isServed, testCase.name).toBe(testCase[of] === 'accepted')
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
      // `names` are the alternative names. The common name always matches, but must not make up for them.
      const pair = issued(ownHierarchy, { names: [name], commonNames: ['a.etcd'] })
      expect(await isServedOverHttps(port, pair), name).toBe(isAccepted)
    }

    // Certificates with two common names. etcd compares only the last, and Synod also the first.
    const subjects = [
      { commonNames: ['Hosts', 'member'], isAccepted: true },
      { commonNames: ['member', 'other'], isAccepted: of === 'synod' },
      { commonNames: ['Hosts', 'other'], isAccepted: false },
    ]
    for (const { commonNames, isAccepted } of subjects) {
      const pair = issued(ownHierarchy, { commonNames })
      expect(await asPeer(port + 1, pair), commonNames.join()).toBe(isAccepted)
    }
  })
})

test('replicate() judges the certificates of peers and clients', async () => {
  const port = await freePorts(2)
  const address = `${host}:${port + 1}`
  // This URI makes a certificate that of member a.
  const uris = ['synod:member:a']
  const member = await replicate({
    create: today(),
    node: 'a',
    data: folderWith({}),
    members: { a: `${host}:${port}` },
    machine: { initial: () => 0, apply: (state: number) => state },
    tls: { ...issued(ownHierarchy, {}, uris), ca: trustedPem },
    clients: { listen: address },
    log: silent,
  })
  onTestFinished(async () => member.close())

  const acceptsPeer = async (pair: Pair): Promise<boolean> => isServedAsPeer(port, pair)
  expect(await findWrongVerdicts(acceptsPeer, { hasRevocationList: false, uris })).toEqual([])

  const acceptsClient = async (pair: Pair): Promise<boolean> =>
    succeeds(connectAdmin(address, { tls: { ...pair, ca: ownCa }, timeout: timeoutMs }).then((admin) => admin.close()))
  expect(await findWrongVerdicts(acceptsClient, { hasRevocationList: false, uris })).toEqual([])
})
