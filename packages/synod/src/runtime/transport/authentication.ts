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
  /** The context for outgoing connections. It is made from `options`, unless they use a separate certificate. */
  readonly context: () => SecureContext
  /** Calls `listener` when the certificates have been replaced. The returned function removes the listener. */
  readonly onRenewed: (listener: () => void) => () => void
  /** The names of the initial members by ID, for use until each has published its own. */
  readonly firstNames: Readonly<Record<NodeId, string>>
  /**
   * Whether a certificate that names no member is accepted for the member whose host it names, as etcd's certificates
   * require. Never set this if members may be Byzantine: members on one host can then act as each other.
   */
  readonly identifiesByHost?: boolean
  /**
   * Whether a certificate that names no member may be valid only for servers or only for clients, instead of for both.
   * Set this only if something else keeps the certificates of clients out, such as a separate CA.
   */
  readonly acceptsOneUsage?: boolean
  /** Connections are only encrypted. No certificate is verified, so every process that can connect is trusted. */
  readonly trustsAnybody?: boolean
  /** Returns why a certificate is refused although the CA issued it, or undefined to accept it. */
  readonly refuses: (certificate: X509Certificate) => string | undefined
}

/**
 * What a peer claims to be: its ID, and its contact, which is the text in which a member publishes its name and URLs.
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
 * Checks that a peer is the member that it claims to be. The CA's signature shows that the peer belongs to this cluster
 * or may join it, and the name in the certificate shows which member it is. Certificates cannot contain IDs, because a
 * member that is added later gets its ID from the cluster. Both ends of a connection check this during its handshake.
 *
 * With `identifiesByHost`, the CA's signature shows less, because clients have it too. A certificate that names no
 * member must then be valid for both servers and clients, and name a host at which the member is known to be.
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

  /** Returns why this peer cannot be that member, or undefined if it can. */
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
   * Checks a certificate that names no member: it must name a host at which the member is known to be. The address that
   * the peer claims does not count, because a client could claim the host in its own certificate. Returns the problem,
   * or undefined if there is none.
   */
  private hostProblem(certificate: X509Certificate, { id, contact }: Claim): string | undefined {
    const contacts = this.contacts()
    const name = Object.hasOwn(contacts, id) ? this.nameOf(id, contacts[id]) : (contactIn(contact)?.name ?? '')
    const hosts = this.directory.hostsOf(id, name)
    if (hosts.some((host) => namesHost(certificate, host))) return undefined

    this.directory.refresh()
    if (hosts.length > 0) return `its certificate is not valid for ${hosts.join(' or ')}, where member ${id} is`
    return `its certificate names no member, and no known member has confirmed the address of ${id} yet`
  }

  /** Checks a certificate that names one or more members. Returns the problem, or undefined if there is none. */
  private nameProblem(certificate: X509Certificate, { id, contact }: Claim): string | undefined {
    const contacts = this.contacts()
    const knownContact = Object.hasOwn(contacts, id) ? contacts[id] : undefined
    const certifiedNames = memberNamesIn(certificate)
    const issuedTo = `its certificate was issued to member ${certifiedNames.join(' and ')}`

    const name = this.nameOf(id, knownContact)
    if (name !== '') return certifiedNames.includes(name) ? undefined : `${issuedTo}, but member ${id} is named ${name}`

    // The member has not published a name yet, or is unknown here: it is checked by the address with which it was
    // added, or which it claims.
    const parsed = contactIn(knownContact ?? contact)
    const hosts = parsed?.peerUrls.flatMap((url) => addressIn(url)?.host ?? []) ?? []
    if (!hosts.some((host) => namesHost(certificate, host)))
      return `its certificate is not valid for ${hosts.join(' or ')}, where member ${id} is`

    // A member that is unknown here may claim no name, or one that its certificate has.
    if (knownContact === undefined) {
      const claimedName = parsed?.name ?? ''
      if (claimedName === '' || certifiedNames.includes(claimedName)) return undefined
      return `${issuedTo}, but it claims to be ${claimedName}`
    }

    // The member is known but has no name yet. Another member on the same host must not pose as it.
    const isCertified = (other: NodeId): boolean => certifiedNames.includes(this.nameOf(other, contacts[other]))
    const actualId = Object.keys(contacts).find((other) => other !== id && isCertified(other))
    return actualId === undefined ? undefined : `${issuedTo}, whose ID is ${actualId}, not ${id}`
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

/** Returns why a certificate cannot belong to any member (a client's, for example), or undefined if it can. */
function certificateProblem(certificate: X509Certificate, tls: PeerTls): string | undefined {
  if (memberNamesIn(certificate).length > 0) return tls.refuses(certificate)

  if (tls.identifiesByHost !== true)
    return 'its certificate names no member: create a member certificate with `synod certificates create`'
  if (tls.acceptsOneUsage !== true && !isForBothSides(certificate))
    return 'its certificate is not a peer certificate, which has the extended key usages serverAuth and clientAuth'
  if (!alternativeNames(certificate).some((entry) => /^(DNS|IP Address):/.test(entry)))
    return 'its certificate names neither a member nor a host'
  return tls.refuses(certificate)
}

/** serverAuth and clientAuth (RFC 5280 §4.2.1.12). */
const bothSides = ['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']

function isForBothSides(certificate: X509Certificate): boolean {
  // Undefined without the extension, although the types of Node.js say otherwise. Every usage is then allowed.
  const usages: readonly string[] | undefined = certificate.keyUsage
  return usages === undefined || bothSides.every((usage) => usages.includes(usage))
}

/** Returns why the peer cannot be any member, or undefined if it can. It suits a connection that claims no ID. */
export function membershipProblem(socket: Socket, tls: PeerTls): string | undefined {
  if (tls.trustsAnybody === true) return undefined

  const certificate = certificateOf(socket)
  return certificate === undefined ? 'it presented no certificate' : certificateProblem(certificate, tls)
}

function certificateOf(socket: Socket): X509Certificate | undefined {
  // The bundled command loads `node:tls` on first use. Testing for `encrypted` first avoids that for a plaintext
  // socket.
  const isSecure = 'encrypted' in socket && socket instanceof TLSSocket
  return isSecure ? verifiedCertificate(socket) : undefined
}

/** Returns why this address cannot be dialed, or undefined if it can. */
export function dialProblem({ secure }: Address, tls: PeerTls | undefined): string | undefined {
  if (!secure || tls !== undefined) return undefined
  return 'its URL is https://, but this member has no certificate (--peer-cert-file)'
}

/**
 * Begins to connect, as the peer's URL says. Throws an `Error` if there is a `dialProblem`. `ready` is the event after
 * which bytes may be sent.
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
  // No SNI for an IP address (RFC 6066 §3).
  const servername = isIP(host) === 0 ? host : ''
  const socket = connectTls({
    host,
    port,
    lookup: lookupName,
    servername,
    secureContext: tls.context(),
    rejectUnauthorized: tls.trustsAnybody !== true,
    checkServerIdentity: (_, certificate) => {
      // Node.js falls back to the common name, which must not identify a member's host.
      const subject = tls.identifiesByHost === true ? { ...certificate.subject, CN: '' } : certificate.subject
      return checkServerName(withoutZone(host), { ...certificate, subject })
    },
  })
  socket.setNoDelay(true)
  socket.setKeepAlive(true, keepAlive.keepAliveInitialDelay)
  return { socket, ready: 'secureConnect' }
}
