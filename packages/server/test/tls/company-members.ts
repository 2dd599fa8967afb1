import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { askForIntroduction, secureContextOf, type PeerTls } from 'synod/internal/runtime'
import { onTestFinished } from 'vitest'
import type { TlsOptions } from '../../src/config/tls/tls-settings.ts'
import { startServer } from '../../src/member/server.ts'
import { peerTls } from '../fixtures/certificates.ts'
import { bundle } from '../fixtures/company-pki.ts'
import { folderWith } from '../fixtures/etcd-files.ts'
import { configFor, silent } from '../fixtures/one-node.ts'
import { freePorts } from '../fixtures/ports.ts'
import { Running } from '../fixtures/processes.ts'
import { cases, issued, ownHierarchy, revokedCertificates, trustedPem, type Pair } from './certificate-cases.ts'

// Starts Synod or etcd so that it trusts the CAs of every case in certificate-cases.ts, and checks verdicts on them.

export const host = '127.0.0.1'
/** The member's own certificate, with its chain and key. */
export const ownPair = issued(ownHierarchy, { names: [host, '*.etcd'] })
export const ownCa = bundle(ownHierarchy.trusted)
export const timeoutMs = 20_000
export const urlOf = (port: number): string => `https://${host}:${port}`
export const succeeds = async (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    () => false,
  )

interface VerdictOptions {
  /** Whose expected verdicts apply. By default, Synod's. */
  readonly of?: 'synod' | 'etcd'
  /** Without a revocation list, a revoked certificate is expected to be accepted. By default, there is a list. */
  readonly hasRevocationList?: boolean
  /** URIs to add to the alternative names of each certificate. */
  readonly uris?: string[]
}

/** Asks `accepts` about a certificate of each case, and returns the names of the cases with an unexpected verdict. */
export async function findWrongVerdicts(
  accepts: (pair: Pair, ca: string) => Promise<boolean>,
  { of = 'synod', hasRevocationList = true, uris }: VerdictOptions = {},
): Promise<string[]> {
  const found: string[] = []
  for (const testCase of cases) {
    const isExpected = testCase[of] === 'accepted' || (testCase[of] === 'revoked' && !hasRevocationList)
    const pair = issued(testCase.hierarchy, {}, uris)
    const isAccepted = await accepts(pair, ownCa + bundle(testCase.hierarchy.trusted))
    if (isAccepted !== isExpected) found.push(testCase.name)
  }
  return found
}

/** The settings of a member that has the client port `port`, and the next one for peers. */
export function memberSettings(port: number) {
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
export async function startSynod(tlsOptions: TlsOptions = {}): Promise<number> {
  const port = await freePorts(2)
  const server = await startServer(configFor('a', { ...memberSettings(port), ...tlsOptions }), silent)
  onTestFinished(async () => server.stop(0))
  return port
}

/** The path of etcd's binary, or '' if the tests against etcd are to be skipped. */
export const etcdPath = process.env['ETCD'] ?? ''

/** Starts etcd with the same settings as `startSynod`. It dials the URLs in `peers`, as members of its cluster. */
export async function startEtcd(tlsOptions: TlsOptions = {}, peers: readonly string[] = []): Promise<number> {
  const port = await freePorts(2)
  const options = { name: 'a', ...memberSettings(port), ...tlsOptions }
  options.initialCluster += peers.map((url, i) => `,peer${i}=${url}`).join('')

  // etcd reads a single list, in DER, and ignores its issuer.
  writeFileSync(options.clientCrlFile, revokedCertificates[0]?.revocation(...revokedCertificates) ?? '')

  // An option such as `certFile` becomes the flag --cert-file.
  const flags = Object.entries(options).map(
    ([name, value]) => `--${name.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}=${value}`,
  )

  const running = new Running(etcdPath, flags)
  onTestFinished(async () => running.kill())
  await running.said(peers.length > 0 ? /serving peer traffic/ : /serving client traffic/)
  return port
}

/** Whether a peer with this certificate can ask a peer port for the membership. */
export async function isServedAsPeer(port: number, pair: Pair, name = host): Promise<boolean> {
  const context = secureContextOf({ ...pair, ca: ownCa })
  const tls: PeerTls = {
    ...peerTls({ certificate: pair.cert, key: pair.key }, ownCa),
    context: () => context,
    identifiesByHost: true,
  }
  return succeeds(askForIntroduction({ host: name, port, secure: true }, timeoutMs, tls))
}
