import { contactLengthMax, writeContact } from 'synod/internal/member'
import { UsageError } from '../base/exit.ts'
import { peerUrlsOf, type FirstMember } from '../base/identity.ts'
import type { Address } from './addresses.ts'
import { resolveClients } from './client-urls.ts'
import { resolvePeers } from './initial-members.ts'
import { metricsAddresses } from './metrics-addresses.ts'
import { peerAddressesOf, type ServerConfig } from './server-config.ts'
import type { SettingChecks } from './setting-lines.ts'
import type { StartOptions } from './start-settings.ts'
import { autoTlsOf, clientTls, peerTls } from './tls/resolve-tls.ts'
import { checkPeerTls, checkSchemesMatchTls } from './url-security.ts'

// Resolves the addresses of the client, peer and metrics ports with their TLS settings, and checks that they fit
// together. If a check throws, `checks.run` records the error and returns undefined, so that one start reports all
// errors.

export type Network = ReturnType<typeof resolveClients> &
  ReturnType<typeof resolvePeers> &
  Pick<ServerConfig, 'metricsAddresses' | 'tls' | 'autoTls'>

/** Resolves all addresses and their TLS settings. Returns undefined if an error prevents checking them together. */
export function resolveNetwork(options: StartOptions, checks: SettingChecks, warnings: string[]): Network | undefined {
  // The TLS settings are wrapped in an object to tell two cases apart: a port without a certificate gives
  // `{ tls: undefined }`, whereas a failed check gives undefined.
  const clientPort = checks.run(() => ({ tls: clientTls(options, checks) }))
  const peerPort = checks.run(() => ({ tls: peerTls(options, checks) }))
  const autoTls = autoTlsOf(options, checks, warnings)
  const clients = checks.run(() => resolveClients(options, warnings))
  const peers = checks.run(() => resolvePeers(options, checks))
  if (peerPort !== undefined && peers !== undefined)
    checks.run(() => checkPeerTls(options, peerPort.tls, peers, warnings))

  // The remaining checks compare the ports with each other, so they need all of the results.
  if (clientPort === undefined || peerPort === undefined || clients === undefined || peers === undefined)
    return undefined

  // `httpAddresses` are those of `--listen-client-http-urls`.
  const { clientAddresses, httpAddresses, advertisedClientUrls } = clients
  const peerAddresses = peerAddressesOf(peers)
  const publishedUrls = advertisedClientUrls ?? clientAddresses.map(({ url }) => url)
  checks.run(() => checkMetadataLength(peers.self, publishedUrls))
  checks.run(() => checkPortsDiffer(clientAddresses, peerAddresses))

  const tls = { clients: clientPort.tls, peers: peerPort.tls }
  const hasCertificate = (tls.clients ?? autoTls.clients) !== undefined
  const otherAddresses = [...clientAddresses, ...httpAddresses, ...peerAddresses]
  const metrics = metricsAddresses(options.listenMetricsUrls, hasCertificate, otherAddresses, warnings)

  // These addresses all use the client port's certificate. An https:// URL needs a certificate, and a certificate must
  // be used by some https:// URL. The check is skipped if `--auto-tls` generates the certificate.
  const certificateAddresses = [...clientAddresses, ...httpAddresses, ...metrics]
  if (autoTls.clients === undefined)
    checks.run(() => checkSchemesMatchTls(tls.clients, certificateAddresses, '--listen-client-urls'))

  return { ...clients, ...peers, metricsAddresses: metrics, tls, autoTls }
}

/** Clients and peers need different ports. Port 0 stands for any free port, so it never conflicts. */
function checkPortsDiffer(clientAddresses: readonly Address[], peerAddresses: readonly Address[]): void {
  const clashing = clientAddresses.find(({ port }) => port !== 0 && peerAddresses.some((peer) => peer.port === port))
  if (clashing === undefined) return
  throw new UsageError(
    `--listen-client-urls and --listen-peer-urls are both on port ${clashing.port}: use different ports`,
  )
}

/**
 * A member publishes its name, its URLs and the ID of its disk to the cluster, in a text of limited length (its
 * "contact"). This checks that the text will fit. The disk's ID is not known yet, so zeros stand in for it.
 */
function checkMetadataLength(self: FirstMember, clientUrls: readonly string[]): void {
  const { length } = writeContact({ name: self.name, peerUrls: peerUrlsOf(self), clientUrls, disk: '0'.repeat(64) })
  if (length <= contactLengthMax) return
  throw new UsageError(
    `--advertise-client-urls: this member's metadata would have ${length} characters, but the limit is ` +
      `${contactLengthMax}: use fewer or shorter URLs`,
  )
}
