import { createPrivateKey, X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { faultModels } from 'synod/internal/assembly/names'
import type { Logger } from 'synod/internal/core'
import type { ServerTls } from 'synod/internal/grpc'
import { CertificatePoller, isOf, memberNamesIn, type PeerTls } from 'synod/internal/runtime'
import { createAuthority, issue } from './certificates/certificate.ts'
import { purposesOf } from './certificates/reading.ts'
import { isSocketUrl, parseAddress } from '../config/addresses.ts'
import { CommandError } from '../base/exit.ts'
import { peerUrlsOf } from '../base/identity.ts'
import type { ServerConfig } from '../config/server-config.ts'
import type { TlsProtocol } from '../config/tls-settings.ts'
import { SideJob } from '../base/side-job.ts'
import { Credentials } from './credentials.ts'
import { mustBeReadable, mustName, protocolOptions, type CertificateCheck } from './material.ts'

/** The certificates of a running member. */
export interface MemberCredentials {
  /** Undefined if the client port does not use TLS. */
  readonly clients: ServerTls | undefined
  readonly peers: PeerTls | undefined
  /** Reloads all files, whether or not they have changed. */
  reload(): void
  /** The same in the background. */
  reloadSoon(): void
  /** When the certificates that were read from files expire, in milliseconds since the epoch. */
  expiries(): readonly { readonly flag: string; readonly time: number }[]
  /** Stops checking the files. */
  close(): void
}

/**
 * Reads a member's certificates at startup, and starts polling the files for changes. Throws a `CommandError`.
 * `isRestart` says that the member already has data, in which case an expired certificate is only logged.
 */
export function openCredentials(config: ServerConfig, log: Logger, isRestart: boolean = false): MemberCredentials {
  const { tls } = config
  mustBeReadable([tls.clients, tls.peers])

  const clients = tls.clients && new Credentials(tls.clients, ['server'], mustName(clientHosts(config)), log, isRestart)

  // A peer certificate identifies its member either by name or by host. Names are required in Byzantine mode, and also
  // once this member has started with a name in its own certificate: then its peers and its renewals need one too.
  let needsName = faultModels[config.engine].isByzantine
  const checkCertificate: CertificateCheck = (certificate) => peerCertificateCheck(config, needsName)(certificate)
  // With --peer-client-cert-file, outgoing connections have their own certificate. It then needs only the extended key
  // usage `client`, and the certificate for incoming connections only `server`.
  const outgoingSettings = tls.peers?.outgoing && { ...tls.peers, ...tls.peers.outgoing }
  const peers =
    tls.peers &&
    new Credentials(tls.peers, outgoingSettings ? ['server'] : ['server', 'client'], checkCertificate, log, isRestart)
  needsName ||= peers !== undefined && memberNamesIn(peers.certificate).length > 0
  const outgoing = outgoingSettings && new Credentials(outgoingSettings, ['client'], checkCertificate, log, isRestart)

  // Without member names, only having both usages tells a peer's certificate from a client's. So one usage is enough
  // only if the peer port keeps clients out in another way.
  const acceptsOneUsage = !needsName && outgoing !== undefined && keepsClientsOut(outgoing, clients)
  if (!needsName && !acceptsOneUsage) {
    mustHaveBothUsages(peers)
    mustHaveBothUsages(outgoing)
  }

  const all = [clients, peers, outgoing].filter((credentials) => credentials !== undefined)
  const job = new SideJob('the check of the certificates', log)
  const poller = new CertificatePoller(all, log, (error) => job.failed(error))
  const automatic = automaticCredentials(config)

  return {
    clients:
      automatic.clients ??
      (clients && { ...callbacksOf(clients), requiresCertificate: clients.settings.authority !== undefined }),
    peers:
      automatic.peers ??
      (peers && {
        ...callbacksOf(peers),
        context: (outgoing ?? peers).context,
        firstNames: firstNames(config),
        identifiesByHost: !needsName,
        acceptsOneUsage,
      }),
    reload: () => {
      for (const credentials of all) credentials.reload()
    },
    reloadSoon: () => poller.reloadSoon(),
    expiries: () => {
      // Both peer certificates have the same CA, which must be listed once.
      const expiries = all.flatMap((credentials) => credentials.expiries())
      return [...new Map(expiries.map((expiry) => [expiry.flag, expiry])).values()]
    },
    close: () => poller.stop(),
  }
}

/**
 * Whether the peer port refuses clients' certificates whatever their extended key usage: because clients have a
 * separate CA, or because the port accepts only certain common names.
 */
function keepsClientsOut(peers: Credentials, clients: Credentials | undefined): boolean {
  const clientCas = clients?.authorities ?? []
  const mayOverlap = (peerCa: X509Certificate, clientCa: X509Certificate): boolean => {
    if (clientCa.publicKey.equals(peerCa.publicKey) || isOf(clientCa, peerCa)) return true
    // An intermediate whose issuer is unknown may descend from the peers' CA, unless the two are siblings.
    return clientCa.issuer !== peerCa.issuer && !clientCas.some(({ subject }) => subject === clientCa.issuer)
  }

  const isShared = peers.authorities.some((peerCa) => clientCas.some((clientCa) => mayOverlap(peerCa, clientCa)))
  return !isShared || peers.settings.allowedNames !== undefined
}

/** Throws unless the certificate is valid for servers and clients. One that lists no usages is valid for both. */
function mustHaveBothUsages(credentials: Credentials | undefined): void {
  const purposes = credentials && purposesOf(credentials.certificate)
  if (credentials === undefined || purposes === undefined) return
  if (purposes.includes('server') && purposes.includes('client')) return
  const { flag, path } = credentials.settings.certificate
  throw new CommandError(
    `${flag} ${path} lacks serverAuth or clientAuth, and clients may have the same CA as peers, so a client could pass for ` +
      'a member: use a separate peer CA, or set --peer-cert-allowed-cn',
  )
}

/** The self-signed certificates of `--auto-tls` and `--peer-auto-tls`. */
function automaticCredentials(config: ServerConfig): Pick<MemberCredentials, 'clients' | 'peers'> {
  const { name, autoTls } = config
  const forClients = clientHosts(config).map(({ host }) => host)
  const forPeers = peerHosts(config).map(({ host }) => host)
  return {
    clients: autoTls.clients && { ...selfSigned(name, forClients, autoTls.clients), requiresCertificate: false },
    peers: autoTls.peers && { ...selfSigned(name, forPeers, autoTls.peers), firstNames: {}, trustsAnybody: true },
  }
}

function callbacksOf({
  options,
  onRenewed,
  refuses,
}: Credentials): Pick<Credentials, 'options' | 'onRenewed' | 'refuses'> {
  return { options, onRenewed, refuses }
}

/** The hosts of the advertised https:// URLs for clients. */
function clientHosts({ advertisedClientUrls, clientAddresses }: ServerConfig): { host: string; flag: string }[] {
  const flag = advertisedClientUrls === undefined ? '--listen-client-urls' : '--advertise-client-urls'
  const urls = advertisedClientUrls ?? clientAddresses.map(({ url }) => url)
  return urls.flatMap((url) => {
    if (isSocketUrl(url)) return []
    const { secure, host } = parseAddress(url, flag)
    return secure ? [{ host, flag }] : []
  })
}

function peerHosts({ self }: ServerConfig): { host: string; flag: string }[] {
  const flag = '--initial-advertise-peer-urls'
  return peerUrlsOf(self).map((url) => ({ host: parseAddress(url, flag).host, flag }))
}

/** Peers check the host to which they connect, and the member's name if the certificate has one. */
function peerCertificateCheck(config: ServerConfig, needsName: boolean): CertificateCheck {
  const { name } = config
  const checkHosts = mustName(peerHosts(config))
  return (certificate) => {
    const named = memberNamesIn(certificate)
    if (named.includes(name) || (named.length === 0 && !needsName)) return checkHosts(certificate)
    const found = named.length === 0 ? 'names no member' : `belongs to member ${named.join(' and ')}`
    return `${found}, but --name is ${name}: \`synod certificates create\` creates a certificate with the member's name`
  }
}

/** The initial members' names by ID, for use until they have published them. Empty for a member that joins later. */
function firstNames({ state, cluster }: ServerConfig): Readonly<Record<string, string>> {
  return state === 'new' ? Object.fromEntries(cluster.members.map(({ node, name }) => [node, name])) : {}
}

const dayMs = 86_400_000

/** A certificate from a CA that exists only for this call. It encrypts connections, and proves nothing. */
function selfSigned(
  name: string,
  hosts: readonly string[],
  protocol: TlsProtocol,
): Pick<PeerTls, 'options' | 'context' | 'onRenewed' | 'refuses'> {
  const from = new Date(Date.now() - dayMs)
  const to = new Date(Date.now() + 3650 * dayMs)
  const authority = createAuthority('Synod auto-tls', from, to)
  const { certificate: cert, key } = issue(
    { commonName: name, hosts, uris: [], purposes: ['server', 'client'], from, to },
    { certificate: new X509Certificate(authority.certificate), key: createPrivateKey(authority.key) },
  )

  const options = { cert, key, ...protocolOptions(protocol) }
  const context = createSecureContext(options)
  return { options: () => options, context: () => context, onRenewed: () => () => undefined, refuses: () => undefined }
}
