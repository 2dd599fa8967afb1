import type { X509Certificate } from 'node:crypto'
import { faultModels } from 'synod/internal/assembly/names'
import type { Logger } from 'synod/internal/core'
import { isOf, isSameKey, memberNamesIn } from 'synod/internal/runtime'
import { purposesOf } from './certificates/reading.ts'
import { CommandError } from '../base/exit.ts'
import type { ServerConfig } from '../config/server-config.ts'
import { peerHosts } from './advertised-hosts.ts'
import { Credentials } from './credentials.ts'
import { hostCheck, type CertificateCheck } from './name-checks.ts'

// Opens the certificates for connections between members, and decides how another member's certificate must identify
// it, so that an application cannot connect as a member.
//
// A certificate lists its _usages_: whether it is valid for a TLS server, a TLS client, or both. An application needs
// only the client usage, whereas a member acts as both toward its peers. A certificate may also have a _member name_,
// which is a subject alternative name such as `synod:member:a`. The first of these rules that applies decides:
//
// 1. If the engine is Byzantine, or our own certificate has a member name, a peer's certificate must have its name.
// 2. If we have a separate certificate for outgoing connections, and the peer port refuses applications' certificates
//    anyway (`keepsClientsOut`), a peer's certificate needs only the peer's host.
// 3. Otherwise it needs the peer's host and both usages, which set it apart from an application's.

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
 * Reads the certificates for connections between members, and checks that no client could pass for a member. `clients`
 * are the credentials of the client port. With `isRestart`, an expired certificate is only logged, and not refused.
 */
export function openPeerCredentials(
  config: ServerConfig,
  clients: Credentials | undefined,
  log: Logger,
  isRestart: boolean,
): PeerCredentials {
  const settings = config.tls.peers

  // `Credentials` runs `checkCertificate` when it is created, and again at each reload of its files. The order is:
  //
  // 1. The peer port's certificate is read. At that point, only a Byzantine engine requires a name.
  // 2. If that certificate turns out to have a name, `needsName` becomes true.
  // 3. Later checks see the new value, so they refuse an outgoing or reloaded certificate that has no name.
  let needsName = faultModels[config.engine].isByzantine
  const checkCertificate: CertificateCheck = (certificate) => peerCertificateCheck(config, needsName)(certificate)

  // The port's certificate also needs the client usage, unless there is a separate one for outgoing connections.
  const outgoingSettings = settings?.outgoing && { ...settings, ...settings.outgoing }
  const usages = outgoingSettings ? (['server'] as const) : (['server', 'client'] as const)
  const peers = settings && new Credentials(settings, usages, checkCertificate, log, isRestart)
  needsName ||= peers !== undefined && memberNamesIn(peers.certificate).length > 0
  const outgoing = outgoingSettings && new Credentials(outgoingSettings, ['client'], checkCertificate, log, isRestart)

  // Choose between the second and third rules at the top of this file.
  // `outgoing` has the same CA and allowed names as the peer port.
  const acceptsOneUsage = !needsName && outgoing !== undefined && keepsClientsOut(outgoing, clients)
  if (!needsName && !acceptsOneUsage) {
    mustHaveBothUsages(peers)
    mustHaveBothUsages(outgoing)
  }

  return { peers, outgoing, needsName, acceptsOneUsage }
}

/**
 * Whether the peer port refuses clients' certificates whatever their usages. That is so in two cases:
 *
 * - No CA of the clients is a CA of the peers, or can descend from one.
 * - The port accepts only certain common names (`allowedNames`).
 */
function keepsClientsOut(peerSide: Credentials, clients: Credentials | undefined): boolean {
  const clientCas = clients?.authorities ?? []

  // Whether a certificate from `clientCa` might also be trusted through `peerCa`.
  const mayOverlap = (peerCa: X509Certificate, clientCa: X509Certificate): boolean => {
    // `isOf(certificate, ca)` holds if the certificate is the CA's own, or the CA has signed it.
    const isSameOrIssuedByPeerCa = isSameKey(clientCa.publicKey, peerCa.publicKey) || isOf(clientCa, peerCa)
    if (isSameOrIssuedByPeerCa) return true

    // `clientCa` could still descend from `peerCa` through other CAs. That depends on who has issued `clientCa`:
    //
    // - The issuer of `peerCa`: the two are siblings, so the answer is no.
    // - A CA in the clients' CA file, as for a root, which issues itself: no, because that CA is checked separately.
    // - Any other CA: yes, because it is unknown and could be below `peerCa`.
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

/**
 * Returns a check that the other members would accept this member's certificate. It must be valid for the hosts to
 * which they connect. It must also have this member's name, although without `needsName` it may have no name at all.
 */
function peerCertificateCheck(config: ServerConfig, needsName: boolean): CertificateCheck {
  const { name } = config
  const checkHosts = hostCheck(peerHosts(config))
  return (certificate) => {
    const named = memberNamesIn(certificate)
    const isAcceptablyUnnamed = named.length === 0 && !needsName
    if (named.includes(name) || isAcceptablyUnnamed) return checkHosts(certificate)

    const found = named.length === 0 ? 'names no member' : `belongs to member ${named.join(' and ')}`
    return `${found}, but --name is ${name}: \`synod certificates create\` creates a certificate with the member's name`
  }
}
