import type { Channel, Logger, Milliseconds, NodeId } from '../../core/index.ts'
import { addressIn, signerIn, type Address } from '../../member/index.ts'
import type { GuardedHost } from '../guarded-host.ts'
import type { Authentication } from './authentication.ts'
import { contactIn } from './contact.ts'
import type { Traffic } from './traffic.ts'

/** Another member, and where it listens for its peers. */
export interface Peer {
  readonly id: NodeId
  /** For people, in logs. */
  readonly name: string
  /** Tried in turn until one answers; at least one. */
  readonly addresses: readonly Address[]
}

/** Peer URLs by the names of members, or by their public keys: a member that signs has that before it has a name. */
export type AddressBook = Readonly<Record<string, readonly string[]>>

/**
 * The peer that a contact describes; undefined: it has no address, or this version cannot read it. An address that the
 * operator has set for a member of that name is tried last: the member may have moved while it could not tell the
 * cluster.
 */
export function peerOf(id: NodeId, text: string, given: AddressBook = {}): Peer | undefined {
  const contact = contactIn(text)
  if (contact === undefined) return undefined
  const known = contact.name === '' ? (signerIn(text) ?? '') : contact.name
  const alsoAt = Object.hasOwn(given, known) ? (given[known] ?? []) : []
  const urls = new Set([...contact.peerUrls, ...alsoAt])
  const addresses = [...urls].map(addressIn).filter((address) => address !== undefined)
  if (addresses.length === 0) return undefined
  return { id, name: contact.name === '' ? id : contact.name, addresses }
}

/** What this member sends of itself on every new connection. */
export interface Identity {
  /** Cluster id, as 16 hexadecimal digits. */
  readonly cluster: string
  readonly id: NodeId
  /** Random, made when the directory was formatted. */
  readonly diskId: string
  /** The engine that it runs. */
  readonly protocol: string
}

/** Timeouts and buffer sizes of the transport. */
export interface TransportLimits {
  /** How long the TCP connection may take until it is tried again. */
  readonly connectTimeout: Milliseconds
  /** For both sides: how long a greeting and its answer may take. The answer waits for a disk. */
  readonly handshakeTimeout: Milliseconds
  readonly backoffMin: Milliseconds
  readonly backoffMax: Milliseconds
  /**
   * How often signs of life (receipts, probes) are sent and checked. Silence is counted in ticks and not by the clock,
   * so that a pause of this process does not look like a silence of its peers.
   */
  readonly tick: Milliseconds
  /** How often the round trip to a peer is measured, in ticks. */
  readonly probeTicks: number
  /** If sent bytes are not acknowledged within so many ticks, the connection is closed and opened again. */
  readonly unacknowledgedTicksMax: number
  /** If a peer that has connected sends nothing within so many ticks, its connection is closed. */
  readonly silentTicksMax: number
  /** How many connections may wait for a welcome; beyond it the oldest one is closed. */
  readonly strangersMax: number
  /**
   * How many bytes one connection may deliver in one turn, before the other connections and the rest of the program
   * have theirs.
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
  probeTicks: 4,
  unacknowledgedTicksMax: 6,
  silentTicksMax: 20,
  strangersMax: 32,
  turnBytesMax: 512 * 1024,
  queueBytesMax: { urgent: 1024 * 1024, bulk: 32 * 1024 * 1024, snapshot: 4 * 1024 * 1024 },
}

/** What the connections of a transport share. */
export interface TransportContext {
  readonly identity: Identity
  /** Random for this start of the process: `Greeting.process`. */
  readonly process: string
  /** This member's contact in the membership at the moment. */
  readonly contact: () => string
  readonly host: GuardedHost
  /** For peers that are reached with TLS; undefined: there are no certificates. */
  readonly authentication: Authentication | undefined
  /**
   * For peers that connect to this member; undefined: this member listens without TLS, and every process that can
   * connect is trusted.
   */
  readonly incomingAuthentication: Authentication | undefined
  readonly limits: TransportLimits
  readonly refuseFirstRelease: () => string | undefined
  readonly traffic: Traffic
  readonly log: Logger
  readonly random: () => number
}
