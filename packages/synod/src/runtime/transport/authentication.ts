import type { X509Certificate } from 'node:crypto'
import type { Socket } from 'node:net'
import type { NodeId } from '../../core/index.ts'
import { addressIn } from '../../member/index.ts'
import { memberNamesIn, namesHost } from './certificate-names.ts'
import { contactIn } from './contact.ts'
import { certificateOf, certificateProblem } from './member-certificate.ts'
import type { PeerTls } from './tls-settings.ts'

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
 * | The certificate has | The ID's name is | Check                   | The certificate must              |
 * |---------------------|------------------|-------------------------|-----------------------------------|
 * | a member's name     | known            | `nameProblem`           | have that name                    |
 * | a member's name     | not known yet    | `namelessMemberProblem` | fit whatever is known of the ID   |
 * | only hosts          | either           | `hostProblem`           | be valid for the host of that ID  |
 *
 * Before these checks, `certificateProblem` makes sure that the certificate could belong to a member at all. It refuses
 * one with only hosts, such as etcd's, unless the setting `identifiesByHost` is on.
 *
 * Each function named `…Problem` returns the reason to refuse the peer, or undefined to accept it.
 */
export class Authentication {
  private readonly tls: PeerTls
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
    if (name === '') return this.namelessMemberProblem(certificate, claim, contacts)

    const certifiedNames = memberNamesIn(certificate)
    return certifiedNames.includes(name) ? undefined : `${issuedTo(certifiedNames)}, but member ${id} is named ${name}`
  }

  /**
   * Checks a certificate for an ID that has no known name, because its member was added recently. The ID is in this
   * member's `contacts` only if this member has already heard of the addition.
   */
  private namelessMemberProblem(
    certificate: X509Certificate,
    claim: Claim,
    contacts: Readonly<Record<NodeId, string>>,
  ): string | undefined {
    const { id } = claim
    const knownContact = Object.hasOwn(contacts, id) ? contacts[id] : undefined

    // If the addition is unknown here, there is only the peer's claim. Its host and its name must at least agree with
    // the certificate. `a ?? b` returns the first problem, so the peer has to pass both checks.
    if (knownContact === undefined)
      return contactHostProblem(certificate, id, claim.contact) ?? claimedNameProblem(certificate, claim)

    // Otherwise the membership has the member's host, and the certificate must be valid for it. That would also be true
    // of another member's certificate on the same host, so the second check rules those out.
    return contactHostProblem(certificate, id, knownContact) ?? this.otherMemberProblem(certificate, id, contacts)
  }

  /** The certificate must not have the name of any member other than `id`. */
  private otherMemberProblem(
    certificate: X509Certificate,
    id: NodeId,
    contacts: Readonly<Record<NodeId, string>>,
  ): string | undefined {
    const certifiedNames = memberNamesIn(certificate)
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

/** The certificate must be valid for the host of one of the contact's URLs. */
function contactHostProblem(certificate: X509Certificate, id: NodeId, contact: string): string | undefined {
  const hosts = contactIn(contact)?.peerUrls.flatMap((url) => addressIn(url)?.host ?? []) ?? []
  if (hosts.some((host) => namesHost(certificate, host))) return undefined
  return `its certificate is not valid for ${hosts.join(' or ')}, where member ${id} is`
}

/** If the peer claims a name, the certificate must have it. */
function claimedNameProblem(certificate: X509Certificate, { contact }: Claim): string | undefined {
  const certifiedNames = memberNamesIn(certificate)
  const claimedName = contactIn(contact)?.name ?? ''
  if (claimedName === '' || certifiedNames.includes(claimedName)) return undefined
  return `${issuedTo(certifiedNames)}, but it claims to be ${claimedName}`
}

function issuedTo(memberNames: readonly string[]): string {
  return `its certificate was issued to member ${memberNames.join(' and ')}`
}
