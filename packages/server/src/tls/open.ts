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
import type { TlsProtocol } from '../config/tls/tls-settings.ts'
import { SideJob } from '../base/side-job.ts'
import { Credentials } from './credentials.ts'
import { mustBeReadable, hostCheck, protocolOptions, type CertificateCheck } from './material.ts'

/** The certificates of a running member. */
export interface MemberCredentials {
  /** For the client port. Undefined if it does not use TLS. */
  readonly clients: ServerTls | undefined
  /** For the peer port, and for connections to other members. Undefined if they do not use TLS. */
  readonly peers: PeerTls | undefined
  /** Reloads all files, whether or not they have changed. */
  reload(): void
  /** Like `reload`, but in the background. */
  reloadSoon(): void
  /** When the certificates that were read from files expire, in milliseconds since the epoch. */
  expiries(): readonly { readonly flag: string; readonly time: number }[]
  /** Stops checking the files. */
  close(): void
}

/** The loaded certificates for connections between members, and the rules for accepting another member's. */
interface PeerCredentials {
  /**
   * The certificate of the peer port, which also serves for outgoing connections unless `outgoing` is set. Undefined if
   * the peer port has no certificate file.
   */
  readonly peers: Credentials | undefined
  /** The separate certificate for outgoing connections, if `--peer-client-cert-file` is given. */
  readonly outgoing: Credentials | undefined
  /** Whether a certificate must contain its member's name. Otherwise, the member's host is enough. */
  readonly needsName: boolean
  /**
   * Whether a certificate without a name may be valid only for servers or only for clients. Otherwise it needs both.
   */
  readonly acceptsOneUsage: boolean
}

/**
 * Reads a member's certificates at startup, and starts polling the files for changes. Throws a `CommandError`.
 * `isRestart` says that the member already has data, in which case an expired certificate is only logged.
 */
export function openCredentials(config: ServerConfig, log: Logger, isRestart: boolean = false): MemberCredentials {
  const { tls } = config
  mustBeReadable([tls.clients, tls.peers])

  const clients =
    tls.clients && new Credentials(tls.clients, ['server'], hostCheck(clientHosts(config)), log, isRestart)
  const { peers, outgoing, needsName, acceptsOneUsage } = openPeerCredentials(config, clients, log, isRestart)

  // Watch the files. A bug in that background job is logged, and must not stop the member.
  const all = [clients, peers, outgoing].filter((credentials) => credentials !== undefined)
  const job = new SideJob('the check of the certificates', log)
  const poller = new CertificatePoller(all, log, (error) => job.failed(error))

  // A port has either a self-signed certificate or one from a file, or neither if it does not use TLS.
  const automatic = automaticCredentials(config)

  return {
    clients:
      automatic.clients ??
      (clients && { ...callbacksOf(clients), requiresCertificate: clients.settings.authority !== undefined }),
    peers:
      automatic.peers ??
      (peers && {
        ...callbacksOf(peers),
        // `context` is what this member presents when it connects to another.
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
      // The two peer certificates have the same CA file, so its flag appears twice. Keep one entry for each flag.
      const expiries = all.flatMap((credentials) => credentials.expiries())
      return [...new Map(expiries.map((expiry) => [expiry.flag, expiry])).values()]
    },
    close: () => poller.stop(),
  }
}

/** Reads the certificates for connections between members, and checks that no client could pass for a member. */
function openPeerCredentials(
  config: ServerConfig,
  clients: Credentials | undefined,
  log: Logger,
  isRestart: boolean,
): PeerCredentials {
  const settings = config.tls.peers

  // A peer certificate identifies its member either by name or by host. A Byzantine engine always requires names. Other
  // engines require them if this member's own certificate has a name at startup. That is known only once it is read, so
  // `needsName` may turn true below. `checkCertificate` reads the variable each time it runs, also at later reloads.
  let needsName = faultModels[config.engine].isByzantine
  const checkCertificate: CertificateCheck = (certificate) => peerCertificateCheck(config, needsName)(certificate)

  // A certificate lists its _usages_: whether it is valid for a TLS server, a TLS client, or both. A member acts as
  // both toward its peers, so its certificate needs both usages, unless there is a separate one for outgoing
  // connections.
  const outgoingSettings = settings?.outgoing && { ...settings, ...settings.outgoing }
  const usages = outgoingSettings ? (['server'] as const) : (['server', 'client'] as const)
  const peers = settings && new Credentials(settings, usages, checkCertificate, log, isRestart)
  needsName ||= peers !== undefined && memberNamesIn(peers.certificate).length > 0
  const outgoing = outgoingSettings && new Credentials(outgoingSettings, ['client'], checkCertificate, log, isRestart)

  // An application's certificate must not let it connect as a member. If certificates have no member names, the only
  // difference is that a member's has both usages. So even separate certificates then need both, unless the peer port
  // keeps applications out in another way. `outgoing` has the same CA and allowed names as that port.
  const acceptsOneUsage = !needsName && outgoing !== undefined && keepsClientsOut(outgoing, clients)
  if (!needsName && !acceptsOneUsage) {
    mustHaveBothUsages(peers)
    mustHaveBothUsages(outgoing)
  }

  return { peers, outgoing, needsName, acceptsOneUsage }
}

/**
 * Whether the peer port refuses clients' certificates whatever their extended key usage: because clients have a
 * separate CA, or because the port accepts only certain common names.
 */
function keepsClientsOut(peerSide: Credentials, clients: Credentials | undefined): boolean {
  const clientCas = clients?.authorities ?? []

  // Whether a certificate from `clientCa` might also be trusted through `peerCa`.
  const mayOverlap = (peerCa: X509Certificate, clientCa: X509Certificate): boolean => {
    const isSameOrIssuedByPeerCa = clientCa.publicKey.equals(peerCa.publicKey) || isOf(clientCa, peerCa)
    if (isSameOrIssuedByPeerCa) return true

    // The clients' CA could still descend from the peers' CA through other CAs. It does not if the two are siblings
    // with the same issuer. Otherwise look for its issuer in the clients' CA file. An issuer in the file gets this same
    // check, but one that is missing could lead anywhere.
    const isIssuerInFile = clientCas.some(({ subject }) => subject === clientCa.issuer)
    return clientCa.issuer !== peerCa.issuer && !isIssuerInFile
  }

  const isShared = peerSide.authorities.some((peerCa) => clientCas.some((clientCa) => mayOverlap(peerCa, clientCa)))
  return !isShared || peerSide.settings.allowedNames !== undefined
}

/** Throws unless the certificate is valid for servers and clients. One that lists no usages is valid for both. */
function mustHaveBothUsages(credentials: Credentials | undefined): void {
  const usages = credentials && purposesOf(credentials.certificate)
  if (credentials === undefined || usages === undefined) return
  if (usages.includes('server') && usages.includes('client')) return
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

  // Nobody can verify these certificates, so neither port checks the other side, and no member names are needed.
  return {
    clients: autoTls.clients && { ...selfSigned(name, forClients, autoTls.clients), requiresCertificate: false },
    peers: autoTls.peers && { ...selfSigned(name, forPeers, autoTls.peers), firstNames: {}, trustsAnybody: true },
  }
}

/** The functions through which a server gets the current certificate, learns of renewals, and checks the other side. */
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

/**
 * Returns a check that the other members would accept this member's certificate. It must be valid for the hosts to
 * which they connect. It must also have this member's name, although without `needsName` it may have no name at all.
 */
function peerCertificateCheck(config: ServerConfig, needsName: boolean): CertificateCheck {
  const { name } = config
  const checkHosts = hostCheck(peerHosts(config))
  return (certificate) => {
    const named = memberNamesIn(certificate)
    if (named.includes(name) || (named.length === 0 && !needsName)) return checkHosts(certificate)
    const found = named.length === 0 ? 'names no member' : `belongs to member ${named.join(' and ')}`
    return `${found}, but --name is ${name}: \`synod certificates create\` creates a certificate with the member's name`
  }
}

/**
 * The initial members' names by ID. They are needed to check certificates before the members have published their names
 * to the cluster. Empty for a member that joins an existing cluster.
 */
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
  return {
    options: () => options,
    context: () => context,
    // The certificate is never renewed, so the listener is ignored, and the function that removes it does nothing.
    onRenewed: () => () => undefined,
    refuses: () => undefined,
  }
}
