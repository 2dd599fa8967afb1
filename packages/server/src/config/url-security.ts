import { faultModels } from 'synod/internal/assembly/names'
import { isLoopback, parseAddress, type Address } from './addresses.ts'
import { UsageError } from '../base/exit.ts'
import { peerUrlsOf, type ClusterIdentity, type FirstMember } from '../base/identity.ts'
import { isYes } from './options.ts'
import type { StartOptions } from './start-settings.ts'
import type { TlsSettings } from './tls-settings.ts'

/** Checks a port's URLs against its TLS settings: certificates need https:// URLs, and those need certificates. */
export function mustBeUsed(tls: TlsSettings | undefined, addresses: readonly Address[], flag: string): void {
  const secure = addresses.find((address) => address.secure)
  if (secure !== undefined && tls === undefined) {
    const files =
      flag === '--listen-client-urls'
        ? '--cert-file and --key-file'
        : '--peer-cert-file, --peer-key-file and --peer-trusted-ca-file'
    throw new UsageError(`${flag}: ${secure.url} needs ${files}: \`synod certificates create\` creates them`)
  }

  const [plain] = addresses
  if (secure === undefined && tls !== undefined && plain !== undefined) {
    throw new UsageError(
      `${tls.certificate.flag} is given, but ${flag} is ${plain.url}, which is plaintext: use https://, or omit the certificate`,
    )
  }
}

/**
 * Checks the peer URLs against the peer port's certificates (`tls`, undefined if it has none). Throws a `UsageError` if
 * they do not match, or if other machines could connect without authentication and `--insecure-peers` is not set.
 */
export function checkPeerTls(
  options: StartOptions,
  tls: TlsSettings | undefined,
  listening: readonly [Address, ...Address[]],
  cluster: ClusterIdentity,
  self: FirstMember,
  warnings: string[],
): void {
  const [peerAddress] = listening
  const allowsInsecure = isYes(options.insecurePeers)
  const advertised = parseAddress(self.peerUrl, '--initial-cluster')

  if (advertised.secure !== peerAddress.secure) {
    const isDefault = (options.initialAdvertisePeerUrls ?? options.initialCluster) === undefined
    const advice = isDefault ? '. Set --initial-advertise-peer-urls, which TLS needs at every start' : ''
    throw new UsageError(
      `--listen-peer-urls is ${peerAddress.url}, but the advertised peer URL is ${advertised.url}: both must use the same scheme${advice}`,
    )
  }

  const clusterAddresses = cluster.members.flatMap(peerUrlsOf).map((url) => parseAddress(url, '--initial-cluster'))
  if (tls === undefined && isYes(options.peerAutoTls)) {
    checkAutoTls(options, [...listening, ...clusterAddresses], warnings)
    return
  }

  // --insecure-peers allows certificates together with http:// URLs. A cluster needs that to move to TLS member by
  // member: all get their certificates before the first one switches to https://.
  if (!allowsInsecure || tls === undefined) mustBeUsed(tls, [peerAddress, ...clusterAddresses], '--listen-peer-urls')
  if (!allowsInsecure && tls !== undefined && !peerAddress.secure) {
    throw new UsageError(
      `${tls.certificate.flag} is given, but this member's peer URL ${peerAddress.url} is plaintext: use https://, ` +
        'or add --insecure-peers while the cluster moves to TLS',
    )
  }

  // Look for plaintext beyond loopback. The other members' URLs are included only if this member has certificates.
  const remote = tls === undefined ? [] : clusterAddresses.filter(({ url }) => !peerUrlsOf(self).includes(url))
  for (const address of [...listening, ...remote]) {
    if (address.secure || isLoopback(address)) continue
    if (!allowsInsecure) {
      throw new UsageError(
        `--listen-peer-urls: ${address.url} can be reached from other machines, and is plaintext: any process that reaches it ` +
          'can take control of the cluster. Use https:// with --peer-cert-file, --peer-key-file and --peer-trusted-ca-file; or, on a network ' +
          'that you trust, add --insecure-peers',
      )
    }

    const direction = listening.includes(address) ? 'peers connect to' : 'this member connects to'
    warnings.push(
      `${direction} ${address.url} in plaintext (--insecure-peers): any process that reaches it can take control of the cluster`,
    )
  }
}

/**
 * Checks `--peer-auto-tls`. Its certificates authenticate nobody, so beyond loopback it needs `--insecure-peers` too.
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
  const danger = `--peer-auto-tls does not authenticate peers: any process that reaches ${exposed.url} can take control of the cluster`
  if (!isYes(insecurePeers)) {
    throw new UsageError(
      `${danger}. Use certificates from \`synod certificates create\`; or, on a network that you trust, add --insecure-peers`,
    )
  }
  warnings.push(danger)
}
