import type { X509Certificate } from 'node:crypto'
import { connect as connectPlain, type Socket } from 'node:net'
import { isIP } from 'node:net'
import { connect as connectTls, TLSSocket, type SecureContext, type SecureContextOptions } from 'node:tls'
import type { NodeId } from '../../core/index.ts'
import { addressIn, type Address } from '../../member/index.ts'
import { checkServerName, keepAlive, lookupName, verifiedCertificate } from '../../platform/index.ts'
import { alternativeNames, memberNamesIn, namesHost, withoutZone } from './certificate-names.ts'
import { contactIn } from './contact.ts'

/** The mTLS settings for peers. Both sides of every connection present a certificate issued by the cluster's CA. */
export interface PeerTls {
  /** Returns the current certificate, key and CA. They may be replaced while the member runs. */
  readonly options: () => SecureContextOptions
  /** The TLS context for outgoing connections. It has the certificate of `options`, or a separate one for dialing. */
  readonly context: () => SecureContext
  /** Calls `listener` when the certificates have been replaced. The returned function removes the listener. */
  readonly onRenewed: (listener: () => void) => () => void
  /** The names of the initial members, by ID. Such a name is used until the member has published its own. */
  readonly firstNames: Readonly<Record<NodeId, string>>
  /**
   * A certificate normally contains the name of its member. etcd's certificates contain only hosts, and this option
   * accepts such a certificate for any member at one of those hosts. Never set it if members may be Byzantine, because
   * members on the same host can then act as each other.
   */
  readonly identifiesByHost?: boolean
  /**
   * A certificate without a member's name must normally be valid both for servers and for clients, which tells it from
   * a mere client's. This option drops that rule. Set it only if something else keeps clients out, such as a separate
   * CA.
   */
  readonly acceptsOneUsage?: boolean
  /** Connections are only encrypted. No certificate is verified, so every process that can connect is trusted. */
  readonly trustsAnybody?: boolean
  /** Returns why a certificate is refused although the CA issued it, or undefined to accept it. */
  readonly refuses: (certificate: X509Certificate) => string | undefined
}

/**
 * What a peer says about itself in the handshake: its ID and its contact. A _contact_ is the text in which a member
 * publishes its name and URLs. The membership has a contact for each member too, and only that one can be trusted.
 */
export interface Claim {
  readonly id: NodeId
  readonly contact: string
}

/** Where members are, according to sources other than the peer that is being checked. */
export interface HostDirectory {
  /** The hosts at which the member with this ID and name is known to be. */
  hostsOf(id: NodeId, name: string): readonly string[]
  /** Starts to look for newer information, which a later connection can use. */
  refresh(): void
}

/**
 * Checks that a peer is the member that it claims to be. Both ends of a connection do this during its handshake.
 *
 * The peer claims an ID, but a certificate cannot contain one, because a member that is added later gets its ID from
 * the cluster. So the ID is looked up in the membership, and the result is compared with the certificate:
 *
 * - Normally the certificate contains a member's name, which must be the name of that ID (`nameProblem`).
 * - With `identifiesByHost`, it may contain only hosts, one of which must be the host of that ID (`hostProblem`).
 *
 * Before either check, `certificateProblem` makes sure that the certificate could belong to a member at all.
 *
 * Each function named `…Problem` returns the reason to refuse the peer, or undefined to accept it.
 */
export class Authentication {
  readonly tls: PeerTls
  private readonly contacts: () => Readonly<Record<NodeId, string>>
  private readonly directory: HostDirectory

  constructor(tls: PeerTls, contacts: () => Readonly<Record<NodeId, string>>, directory: HostDirectory) {
    this.directory = directory
    this.tls = tls
    this.contacts = contacts
  }

  identityProblem(socket: Socket, claim: Claim): string | undefined {
    if (this.tls.trustsAnybody === true) return undefined

    const certificate = certificateOf(socket)
    if (certificate === undefined) return 'it presented no certificate'
    const problem = certificateProblem(certificate, this.tls)
    if (problem !== undefined) return problem

    const isNamed = memberNamesIn(certificate).length > 0
    return isNamed ? this.nameProblem(certificate, claim) : this.hostProblem(certificate, claim)
  }

  /**
   * Checks a certificate without a member's name. It must be valid for a host at which the member is known to be. The
   * address in the peer's own claim does not count: clients have certificates from the same CA, and a client could
   * simply claim the host that its certificate has.
   */
  private hostProblem(certificate: X509Certificate, { id, contact }: Claim): string | undefined {
    const contacts = this.contacts()
    // The name only helps to look up the hosts. For an ID that is not in the membership yet, the claimed one is used.
    const isInMembership = Object.hasOwn(contacts, id)
    const name = isInMembership ? this.nameOf(id, contacts[id]) : (contactIn(contact)?.name ?? '')
    const hosts = this.directory.hostsOf(id, name)
    if (hosts.some((host) => namesHost(certificate, host))) return undefined

    // The member may have been added or moved recently. The peer will try again, and may then be recognized.
    this.directory.refresh()
    if (hosts.length > 0) return `its certificate is not valid for ${hosts.join(' or ')}, where member ${id} is`
    return `its certificate names no member, and no known member has confirmed the address of ${id} yet`
  }

  /** Checks a certificate that contains the names of one or more members. The name of the claimed ID must be one. */
  private nameProblem(certificate: X509Certificate, claim: Claim): string | undefined {
    const { id } = claim
    const contacts = this.contacts()
    const name = this.nameOf(id, Object.hasOwn(contacts, id) ? contacts[id] : undefined)
    if (name === '') return this.newMemberProblem(certificate, claim, contacts)

    const certifiedNames = memberNamesIn(certificate)
    return certifiedNames.includes(name) ? undefined : `${issuedTo(certifiedNames)}, but member ${id} is named ${name}`
  }

  /**
   * Takes the place of `nameProblem` if the claimed ID has no known name, because its member was added recently. The
   * certificate must then be valid for the member's host, and its names must not contradict the claim.
   */
  private newMemberProblem(
    certificate: X509Certificate,
    { id, contact: claimedContact }: Claim,
    contacts: Readonly<Record<NodeId, string>>,
  ): string | undefined {
    // If this member has heard of the addition, it knows the host. Otherwise it uses the one that the peer claims.
    const knownContact = Object.hasOwn(contacts, id) ? contacts[id] : undefined
    const contact = contactIn(knownContact ?? claimedContact)
    const hosts = contact?.peerUrls.flatMap((url) => addressIn(url)?.host ?? []) ?? []
    if (!hosts.some((host) => namesHost(certificate, host)))
      return `its certificate is not valid for ${hosts.join(' or ')}, where member ${id} is`

    // If the ID is not in the local membership, the peer must at least not claim a name that its certificate lacks.
    const certifiedNames = memberNamesIn(certificate)
    if (knownContact === undefined) {
      const claimedName = contact?.name ?? ''
      if (claimedName === '' || certifiedNames.includes(claimedName)) return undefined
      return `${issuedTo(certifiedNames)}, but it claims to be ${claimedName}`
    }

    // The ID is in the membership. Another member on the same host would have passed the check of the host too, so make
    // sure that the certificate does not have another member's name.
    const isCertified = (other: NodeId): boolean => certifiedNames.includes(this.nameOf(other, contacts[other]))
    const actualId = Object.keys(contacts).find((other) => other !== id && isCertified(other))
    return actualId === undefined ? undefined : `${issuedTo(certifiedNames)}, whose ID is ${actualId}, not ${id}`
  }

  /** A member's published name, or else its name as an initial member. It is empty if there is neither. */
  private nameOf(id: NodeId, contact: string | undefined): string {
    const published = contactIn(contact ?? '')?.name ?? ''
    if (published !== '') return published

    const { firstNames } = this.tls
    const initial = Object.hasOwn(firstNames, id) ? firstNames[id] : undefined
    return initial ?? ''
  }
}

function issuedTo(memberNames: readonly string[]): string {
  return `its certificate was issued to member ${memberNames.join(' and ')}`
}

/** Returns why a certificate cannot belong to any member (a client's, for example), or undefined if it can. */
function certificateProblem(certificate: X509Certificate, tls: PeerTls): string | undefined {
  if (memberNamesIn(certificate).length > 0) return tls.refuses(certificate)

  if (tls.identifiesByHost !== true)
    return 'its certificate names no member: create a member certificate with `synod certificates create`'
  if (tls.acceptsOneUsage !== true && !isForServersAndClients(certificate))
    return 'its certificate is not a peer certificate, which has the extended key usages serverAuth and clientAuth'
  if (!alternativeNames(certificate).some((entry) => /^(DNS|IP Address):/.test(entry)))
    return 'its certificate names neither a member nor a host'
  return tls.refuses(certificate)
}

/** The object identifiers of the extended key usages serverAuth and clientAuth (RFC 5280 §4.2.1.12). */
const serverAndClientUsages = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']

function isForServersAndClients(certificate: X509Certificate): boolean {
  // `keyUsage` lists the extended key usages. Despite its type, it is undefined if the certificate does not restrict
  // them.
  const usages: readonly string[] | undefined = certificate.keyUsage
  return usages === undefined || serverAndClientUsages.every((usage) => usages.includes(usage))
}

/**
 * Returns why the peer's certificate cannot belong to any member, or undefined if it can. Unlike `identityProblem`,
 * this does not ask which member the peer is, so it can be used before the peer has claimed an ID.
 */
export function membershipProblem(socket: Socket, tls: PeerTls): string | undefined {
  if (tls.trustsAnybody === true) return undefined

  const certificate = certificateOf(socket)
  return certificate === undefined ? 'it presented no certificate' : certificateProblem(certificate, tls)
}

function certificateOf(socket: Socket): X509Certificate | undefined {
  // The bundled command loads `node:tls` only when it is first used. Testing for `encrypted` before mentioning
  // `TLSSocket` keeps a plaintext member from loading it.
  const isSecure = 'encrypted' in socket && socket instanceof TLSSocket
  return isSecure ? verifiedCertificate(socket) : undefined
}

/** Returns why this address cannot be dialed, or undefined if it can. */
export function dialProblem({ secure }: Address, tls: PeerTls | undefined): string | undefined {
  if (!secure || tls !== undefined) return undefined
  return 'its URL is https://, but this member has no certificate (--peer-cert-file)'
}

/**
 * Begins to connect to a peer, with TLS if its URL is https://. Returns the socket, and the name of the event after
 * which bytes may be sent. Throws an `Error` if there is a `dialProblem`.
 */
export function dialPeer(
  address: Address,
  tls: PeerTls | undefined,
): { readonly socket: Socket; readonly ready: 'connect' | 'secureConnect' } {
  const { host, port, secure } = address

  if (!secure) {
    const socket = connectPlain({ host, port, lookup: lookupName, noDelay: true, ...keepAlive })
    return { socket, ready: 'connect' }
  }

  if (tls === undefined) throw new Error(dialProblem(address, tls))
  // The server name (SNI) must be left empty for an IP address (RFC 6066 §3).
  const servername = isIP(host) === 0 ? host : ''
  const socket = connectTls({
    host,
    port,
    lookup: lookupName,
    servername,
    secureContext: tls.context(),
    rejectUnauthorized: tls.trustsAnybody !== true,
    checkServerIdentity: (_, certificate) => {
      // Node.js also accepts a host that is only in the certificate's common name (CN). If hosts identify members, that
      // is too weak, so the common name is hidden from the check.
      const subject = tls.identifiesByHost === true ? { ...certificate.subject, CN: '' } : certificate.subject
      return checkServerName(withoutZone(host), { ...certificate, subject })
    },
  })
  socket.setNoDelay(true)
  socket.setKeepAlive(true, keepAlive.keepAliveInitialDelay)
  return { socket, ready: 'secureConnect' }
}
