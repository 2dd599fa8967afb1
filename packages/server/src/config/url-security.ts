// Checks at startup that a member's URLs agree with its TLS settings. A member has one port for clients and one for its
// peers, the other members. The peer port is checked more strictly, because whoever can talk to it unauthenticated can
// take control of the cluster.

import { faultModels } from 'synod/internal/assembly/names'
import { isLoopback, parseAddress, type Address } from './addresses.ts'
import { UsageError } from '../base/exit.ts'
import { peerUrlsOf, type FirstMember } from '../base/identity.ts'
import { isYes } from './options.ts'
import { peerAddressesOf, type ServerConfig } from './server-config.ts'
import type { StartOptions } from './start-settings.ts'
import type { TlsSettings } from './tls/tls-settings.ts'

/**
 * Throws a `UsageError` if a port has an https:// URL but no certificate, or a certificate that none of its URLs uses.
 * `tls` is undefined if the port has no certificate. `flag` is the flag that sets the port's URLs.
 */
export function checkSchemesMatchTls(tls: TlsSettings | undefined, addresses: readonly Address[], flag: string): void {
  const httpsAddress = addresses.find((address) => address.secure)
  if (httpsAddress !== undefined && tls === undefined) {
    const isClientPort = flag === '--listen-client-urls'
    const missingFlags = isClientPort
      ? '--cert-file and --key-file'
      : '--peer-cert-file, --peer-key-file and --peer-trusted-ca-file'
    throw new UsageError(
      `${flag}: ${httpsAddress.url} needs ${missingFlags}: \`synod certificates create\` creates them`,
    )
  }

  const [firstAddress] = addresses
  if (httpsAddress === undefined && tls !== undefined && firstAddress !== undefined) {
    throw new UsageError(
      `${tls.certificate.flag} is given, but ${flag} is ${firstAddress.url}, which is plaintext: use https://, or omit the certificate`,
    )
  }
}

/**
 * Checks the peer port, whose certificate settings are `tls`. Throws a `UsageError` if the URLs do not agree with them,
 * or if another machine could connect without authentication. An operator can accept that risk with `--insecure-peers`,
 * in which case a message is added to `warnings` instead.
 */
export function checkPeerTls(
  options: StartOptions,
  tls: TlsSettings | undefined,
  peers: Pick<ServerConfig, 'peerAddress' | 'otherPeerAddresses' | 'cluster' | 'self'>,
  warnings: string[],
): void {
  const { peerAddress: mainAddress, cluster, self } = peers
  const listenAddresses = peerAddressesOf(peers)
  checkAdvertisedScheme(options, mainAddress, self)

  const clusterAddresses = cluster.members.flatMap(peerUrlsOf).map((url) => parseAddress(url, '--initial-cluster'))
  if (tls === undefined && isYes(options.peerAutoTls)) {
    checkAutoTls(options, [...listenAddresses, ...clusterAddresses], warnings)
    return
  }

  // A running cluster moves to TLS one member at a time. First all members get certificates while they still use
  // http://, and only then does the first one switch to https://. `--insecure-peers` allows that intermediate state.
  const allowsInsecure = isYes(options.insecurePeers)
  const mayBeMovingToTls = allowsInsecure && tls !== undefined
  if (!mayBeMovingToTls) {
    // The other members' URLs count too, because this member needs its certificate to connect to an https:// peer.
    checkSchemesMatchTls(tls, [mainAddress, ...clusterAddresses], '--listen-peer-urls')
    checkOwnUrlUsesCertificate(tls, mainAddress)
  }

  const refuseOrWarn = (direction: Direction, address: Address): void => {
    if (!allowsInsecure) throw exposedPlaintextError(address)
    warnings.push(plaintextWarning(direction, address))
  }
  for (const address of listenAddresses.filter(isExposedPlaintext)) refuseOrWarn('peers connect to', address)

  // A member that has a certificate is meant to use TLS, so its connections to the other members are checked as well.
  if (tls === undefined) return
  const otherMembers = clusterAddresses.filter(({ url }) => !peerUrlsOf(self).includes(url))
  for (const address of otherMembers.filter(isExposedPlaintext)) refuseOrWarn('this member connects to', address)
}

/**
 * Peers connect to the URL that this member advertises, so that URL must have the scheme that the member listens on.
 */
function checkAdvertisedScheme(options: StartOptions, listenAddress: Address, self: FirstMember): void {
  const advertised = parseAddress(self.peerUrl, '--initial-cluster')
  if (advertised.secure === listenAddress.secure) return

  const advertisesDefaultUrl = (options.initialAdvertisePeerUrls ?? options.initialCluster) === undefined
  const advice = advertisesDefaultUrl ? '. Set --initial-advertise-peer-urls, which TLS needs at every start' : ''
  throw new UsageError(
    `--listen-peer-urls is ${listenAddress.url}, but the advertised peer URL is ${advertised.url}: both must use the same scheme${advice}`,
  )
}

/**
 * With `--peer-auto-tls`, each member generates its own certificate. That encrypts the connections, but authenticates
 * nobody. So unless all addresses are on loopback, the operator must also set `--insecure-peers`.
 */
function checkAutoTls(
  { engine, insecurePeers }: StartOptions,
  addresses: readonly Address[],
  warnings: string[],
): void {
  if (faultModels[engine].isByzantine)
    throw new UsageError(`--peer-auto-tls cannot be used with --engine ${engine}, which needs authenticated peers`)

  const exposed = addresses.find((address) => !isLoopback(address))
  if (exposed === undefined) return

  const risk = `--peer-auto-tls does not authenticate peers: any process that reaches ${exposed.url} can take control of the cluster`
  if (!isYes(insecurePeers)) {
    throw new UsageError(
      `${risk}. Use certificates from \`synod certificates create\`; or, on a network that you trust, add --insecure-peers`,
    )
  }
  warnings.push(risk)
}

/** A member that has a certificate needs an https:// URL of its own. It is not enough that another member has one. */
function checkOwnUrlUsesCertificate(tls: TlsSettings | undefined, ownAddress: Address): void {
  if (tls === undefined || ownAddress.secure) return

  throw new UsageError(
    `${tls.certificate.flag} is given, but this member's peer URL ${ownAddress.url} is plaintext: use https://, ` +
      'or add --insecure-peers while the cluster moves to TLS',
  )
}

/** Whether the address is unencrypted, and other machines can reach it. */
function isExposedPlaintext(address: Address): boolean {
  return !address.secure && !isLoopback(address)
}

function exposedPlaintextError({ url }: Address): UsageError {
  return new UsageError(
    `--listen-peer-urls: ${url} can be reached from other machines, and is plaintext: any process that reaches it ` +
      'can take control of the cluster. Use https:// with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file; or, on a network ' +
      'that you trust, add --insecure-peers',
  )
}

type Direction = 'peers connect to' | 'this member connects to'

function plaintextWarning(direction: Direction, { url }: Address): string {
  return `${direction} ${url} in plaintext (--insecure-peers): any process that reaches it can take control of the cluster`
}
