import type { Channel, Logger, Milliseconds, NodeId } from '../../core/index.ts'
import { addressIn, signerIn, type Address } from '../../member/index.ts'
import type { GuardedHost } from '../guarded-host.ts'
import type { Authentication } from './authentication.ts'
import { contactIn } from './contact.ts'
import type { Traffic } from './traffic.ts'

/** Another member, and where it listens for its peers. */
export interface Peer {
  readonly id: NodeId
  /** The peer's name, for logs. */
  readonly name: string
  /** At least one address. They are tried in order until one responds. */
  readonly addresses: readonly Address[]
}

/**
 * The peer URLs that the operator has configured. The key is a member's name. For a member of a Byzantine cluster that
 * has not published its name yet, the key is its public key.
 */
export type AddressBook = Readonly<Record<string, readonly string[]>>

/**
 * Returns the peer that a contact describes, or undefined if the contact has no address or is unreadable. A contact is
 * the text in which a member publishes its name and URLs. The name is empty until the member has first started.
 */
export function peerOf(id: NodeId, contactText: string, configured: AddressBook = {}): Peer | undefined {
  const contact = contactIn(contactText)
  if (contact === undefined) return undefined
  const hasPublishedName = contact.name !== ''

  // The configured URLs are tried after the published ones. They help if the member has moved while it could not tell
  // the cluster.
  const addressBookKey = hasPublishedName ? contact.name : (signerIn(contactText) ?? '')
  const configuredUrls = Object.hasOwn(configured, addressBookKey) ? (configured[addressBookKey] ?? []) : []
  const urls = new Set([...contact.peerUrls, ...configuredUrls])
  const addresses = [...urls].map(addressIn).filter((address) => address !== undefined)
  if (addresses.length === 0) return undefined

  // Until the member has published its name, use the one that the operator has configured for its address.
  const configuredName = Object.keys(configured).find((key) => configured[key]?.some((url) => urls.has(url)) === true)
  const name = hasPublishedName ? contact.name : (configuredName ?? id)
  return { id, name, addresses }
}

/** The identity that this member sends on every new connection. */
export interface Identity {
  /** Cluster id, as 16 hexadecimal digits. */
  readonly cluster: string
  readonly id: NodeId
  /** A random ID that was chosen when the data directory was created. A new ID shows that the old data is lost. */
  readonly diskId: string
  /** The name of the member's consensus engine. */
  readonly protocol: string
}

/** Timeouts and buffer sizes of the transport. */
export interface TransportLimits {
  /** How long a TCP connection attempt may take before it is retried. */
  readonly connectTimeout: Milliseconds
  /** How long the handshake may take, on either side. The response has to wait for a disk sync. */
  readonly handshakeTimeout: Milliseconds
  /** The delay before reconnecting starts at the minimum, and doubles with each failure up to the maximum. */
  readonly backoffMin: Milliseconds
  readonly backoffMax: Milliseconds
  /**
   * The period of the transport's timer. At each tick, the transport acknowledges what it has received, and checks
   * whether its peers have gone silent. The limits below count ticks instead of clock time, so that a pause of this
   * process does not make its peers look silent.
   */
  readonly tick: Milliseconds
  /** How often an empty frame (a _probe_) is sent to measure the round trip to a peer, in ticks. */
  readonly probeTicks: number
  /** Number of ticks without an acknowledgement after which an outgoing connection is reopened. */
  readonly unacknowledgedTicksMax: number
  /** Number of silent ticks after which an incoming connection is closed. */
  readonly silentTicksMax: number
  /** Maximum number of connections that wait for a handshake. Beyond it, the oldest is closed. */
  readonly strangersMax: number
  /**
   * Maximum number of bytes that one connection may deliver per event loop iteration, so that it cannot starve others.
   */
  readonly turnBytesMax: number
  /** How many bytes may be queued for one peer on each channel; a frame beyond it is dropped. */
  readonly queueBytesMax: Readonly<Record<Channel, number>>
}

export const defaultLimits: TransportLimits = {
  connectTimeout: 1_000,
  handshakeTimeout: 5_000,
  backoffMin: 50,
  backoffMax: 2_000,
  tick: 500,
  probeTicks: 1,
  unacknowledgedTicksMax: 6,
  silentTicksMax: 20,
  strangersMax: 32,
  turnBytesMax: 512 * 1024,
  queueBytesMax: { urgent: 1024 * 1024, bulk: 32 * 1024 * 1024, snapshot: 65 * 1024 * 1024 },
}

/** What the connections of a transport share. */
export interface TransportContext {
  readonly identity: Identity
  /** A random ID for this start of the process, which lets peers detect two processes that run as the same member. */
  readonly process: string
  /** This member's contact in the membership at the moment. */
  readonly contact: () => string
  /** The member, which receives the frames and decides on handshakes. */
  readonly host: GuardedHost
  /** For outgoing connections: authenticates the peers that are dialed with TLS. Undefined without certificates. */
  readonly authentication: Authentication | undefined
  /**
   * For incoming connections: authenticates the peers that connect. Undefined if this member listens without TLS, and
   * then every process that can connect is trusted.
   */
  readonly incomingAuthentication: Authentication | undefined
  readonly limits: TransportLimits
  /**
   * Returns why a peer that runs the first release (0.1.0, build 78bc5fe) must be refused, or undefined to accept it.
   */
  readonly refuseFirstRelease: () => string | undefined
  readonly traffic: Traffic
  /** The round-trip time to a peer, or 0 if it is unknown or as short as on a local network. */
  readonly roundTrip: (to: NodeId) => Milliseconds
  readonly log: Logger
  readonly random: () => number
}
