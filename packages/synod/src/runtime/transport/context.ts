import type { Socket } from 'node:net'
import type { Hello, Logger, Milliseconds, NodeId } from '../../core/index.ts'
import type { GuardedHost } from '../guarded-host.ts'
import type { Authentication } from './authentication.ts'
import type { TransportLimits } from './limits.ts'
import type { PeerSecurity } from './tls-settings.ts'
import type { Traffic } from './traffic.ts'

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

/** Returns the answer to an inquiry (see introduction.ts), or undefined while starting. May throw `Malformed`. */
export type AnswerInquiry = (body: Uint8Array) => Uint8Array | undefined

/** The part of a program that uses tunnels (see tunnel.ts). */
export interface TunnelUser {
  /** Takes over a tunnel that a peer has opened. It must send nothing before the peer has. */
  accept(socket: Socket): void
  /** Called once the transport has started, with the function that opens a tunnel to a member. */
  started(open: (to: NodeId) => Promise<Socket>): void
}

/** What the connections of a transport share. */
export interface TransportContext {
  readonly identity: Identity
  /** A random ID for this start of the process, which lets peers detect two processes that run as the same member. */
  readonly process: string
  /** Returns this member's current _contact_: its metadata in the membership, such as its addresses. */
  readonly contact: () => string
  /** See `TransportOptions`. */
  readonly advertisedUrls?: readonly string[] | undefined
  /** The member, which receives the frames and decides on handshakes. */
  readonly host: GuardedHost
  /** The certificates or the secret with which peers are dialed. */
  readonly tls?: PeerSecurity | undefined
  /** See `TransportOptions`. */
  readonly certificateSetting?: string
  /** For outgoing connections: authenticates the peers that are dialed with TLS. Undefined without certificates. */
  readonly authentication: Authentication | undefined
  /**
   * For incoming connections: authenticates the peers that connect. Undefined if this member listens without
   * certificates. Then every process that can connect is trusted, provided that it knows the secret, if there is one.
   */
  readonly incomingAuthentication: Authentication | undefined
  readonly limits: TransportLimits
  readonly answerInquiry?: AnswerInquiry | undefined
  readonly tunnelUser?: TunnelUser | undefined
  /** See `TransportOptions`. */
  readonly requiresPeerUrls?: boolean | undefined
  /** The traffic counters for each peer, which the connections update. */
  readonly traffic: Traffic
  /** The round-trip time to a peer, or 0 if it is unknown or as short as on a local network. */
  readonly roundTrip: (to: NodeId) => Milliseconds
  readonly log: Logger
  /** See `TransportOptions`. */
  readonly expectsToBeBusy?: boolean
  readonly random: () => number
}

/** Returns what this member says about itself when it connects to a peer. */
export function helloTo(to: NodeId, { identity, host, contact, advertisedUrls }: TransportContext): Hello {
  const { cluster, id: from, diskId, protocol } = identity

  // The greeting tells the peer how far its disk had progressed when this member last heard from it. From that, the
  // peer can notice that it has lost data.
  const lastSeen = host.lastSeen(to)
  const logSummary = host.logSummary()
  return { cluster, from, to, diskId, protocol, contact: contact(), lastSeen, peerUrls: advertisedUrls, logSummary }
}
