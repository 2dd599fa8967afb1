import { randomBytes } from 'node:crypto'
import { createServer, type Server, type Socket } from 'node:net'
import { withSwitches } from '../../core/index.ts'
import type { Channel, Links, Logger, NodeId } from '../../core/index.ts'
import { keepAlive, startInterval } from '../../platform/index.ts'
import type { GuardedHost } from '../guarded-host.ts'
import { addressObstacle, retryAtStart, type StartWaits } from '../start-waits.ts'
import { systemFailure } from '../system-error.ts'
import { isSecret } from '../tls/secrets.ts'
import { Authentication } from './authentication.ts'
import type { PeerSecurity, PeerTls } from './tls-settings.ts'
import { ConnectionWarnings } from './connection-warnings.ts'
import { IncomingConnections } from './incoming-connections.ts'
import { listen } from './listen.ts'
import { MemberHosts } from './member-hosts.ts'
import { OutgoingConnection } from './outgoing-connection.ts'
import type { TunnelUser, AnswerInquiry, Identity, TransportContext } from './context.ts'
import { defaultLimits, type TransportLimits } from './limits.ts'
import { peerOf, type AddressBook, type Peer } from './peer.ts'
import { TlsServers } from './tls-servers.ts'
import { Traffic } from './traffic.ts'
import { openTunnel } from './tunnel.ts'

/** The options of a transport. */
export interface TransportOptions {
  /**
   * The member that uses the transport (not a network host). It receives the frames that arrive, and decides which
   * peers to accept.
   */
  readonly host: GuardedHost
  readonly listen: { readonly host: string; readonly port: number; readonly secure?: boolean }
  /**
   * If true, the member does not listen for peers, and its timers do not keep the process alive.
   *
   * @internal
   */
  readonly isLone?: boolean
  /** Further addresses to listen on, with TLS if `listen` has it. */
  readonly alsoListen?: readonly { readonly host: string; readonly port: number }[] | undefined
  /** Needed if this member listens, or reaches a peer, with TLS. */
  readonly tls?: PeerSecurity | undefined
  /**
   * The setting that an error names if this member lacks a certificate. Default: the library's options.
   *
   * @internal
   */
  readonly certificateSetting?: string
  /** Peer URLs that the operator has configured. They are tried in addition to those in the membership. */
  readonly given?: AddressBook
  /**
   * This member's peer URLs according to its settings. Its peers refuse it unless they know one of them.
   *
   * @internal
   */
  readonly advertisedUrls?: readonly string[] | undefined
  /**
   * Answers the processes that ask how to join.
   *
   * @internal
   */
  readonly answerInquiry?: AnswerInquiry | undefined
  /**
   * Without this, the tunnels that peers open are refused.
   *
   * @internal
   */
  readonly tunnelUser?: TunnelUser | undefined
  readonly log: Logger
  /** If true, refusing a peer as `busy` is the normal course of events, and is not logged. */
  readonly expectsToBeBusy?: boolean
  /** Makes `start` wait for an address that is not available yet. */
  readonly waits?: StartWaits | undefined
  readonly random: () => number
  /** Replaces some of the defaults, mostly for tests. */
  readonly limits?: Partial<TransportLimits>
  /** Whether a peer's traffic counters are deleted when it is no longer among the contacts. Default: false. */
  readonly forgetsFormerPeers?: boolean
  /**
   * Whether every peer of 0.5.0 or later names its peer URLs when it connects. One that does not is refused as too old.
   *
   * @internal
   */
  readonly requiresPeerUrls?: boolean | undefined
}

/** The period for which warnings are rate-limited, in ticks of the transport's timer. It is a minute by default. */
const warningPeriodTicks = 120

/**
 * The network of a real member: its links to the peers over TCP.
 *
 * There are three channels, `urgent`, `bulk` and `snapshot`, so that a vote never waits behind entries, nor entries
 * behind a snapshot. A connection carries one channel in one direction, and is opened by the sender.
 *
 * Sending: the member names its peers in `reconfigure`, and the transport keeps three `OutgoingConnection`s to each.
 *
 * Receiving: the transport listens, and passes each connection that a peer opens to `IncomingConnections`.
 *
 * A _tick_ is one period of the transport's timer, half a second by default.
 */
export class Transport implements Links {
  private readonly options: TransportOptions
  private readonly limits: TransportLimits
  readonly traffic: Traffic = new Traffic()
  private readonly outgoing = new Map<NodeId, Readonly<Record<Channel, OutgoingConnection>>>()
  private readonly incoming: IncomingConnections
  /** Outgoing connections that have frames waiting for `flush`. */
  private readonly unflushed: OutgoingConnection[] = []
  /** One server for each address, with or without TLS. */
  private readonly servers: Server[] = []
  private readonly tlsServers: TlsServers
  /** What all connections share. It is undefined until `start` has finished. */
  private context: TransportContext | undefined
  /** Each member's contact: the text in which it publishes its name and peer URLs. */
  private contacts: Readonly<Record<NodeId, string>> = {}
  private ticker: NodeJS.Timeout | undefined
  private readonly warnings: ConnectionWarnings
  private ticks = 0
  private closed = false

  constructor(options: TransportOptions) {
    const { tls } = options
    this.options = {
      ...withSwitches(options, ['forgetsFormerPeers']),
      listen: withSwitches(options.listen, ['secure']),
      tls: isSecret(tls) ? tls : tls && withSwitches(tls, ['identifiesByHost', 'acceptsOneUsage', 'trustsAnybody']),
    }
    this.limits = { ...defaultLimits, ...options.limits }
    this.warnings = new ConnectionWarnings(options.log)
    this.tlsServers = new TlsServers(this.limits, this.warnings)
    this.incoming = new IncomingConnections({
      warnings: this.warnings,
      onAccepted: (from, channel) => {
        // The peer is evidently running, so there is no point in waiting before dialing it again.
        this.outgoing.get(from)?.[channel].endBackoff()
      },
      onDisconnected: (from) => options.host.disconnected(from),
    })
  }

  /** Listens, connects to its peers, and returns the port; throws `StartFailed` if the address cannot be used. */
  async start(identity: Identity): Promise<number> {
    const { limits, traffic } = this
    const { tls } = this.options
    const contact = (): string => this.contacts[identity.id] ?? ''
    // A secret does not tell members apart, so there is nothing to check after its TLS handshake.
    const authentication = tls === undefined || isSecret(tls) ? undefined : this.authenticationOf(identity, tls)
    // A member may have certificates for dialing its peers, and still listen without TLS.
    const incomingAuthentication = this.options.listen.secure === true ? authentication : undefined
    const context: TransportContext = {
      ...this.options,
      authentication,
      incomingAuthentication,
      identity,
      contact,
      limits,
      traffic,
      roundTrip: (to) => this.roundTrip(to),
      // A random ID for this start, by which peers can tell two processes of the same member apart.
      process: randomBytes(8).toString('hex'),
    }

    const { isLone = false } = this.options
    const port = isLone ? 0 : await this.listenOn(this.options.listen, context)
    for (const at of this.options.alsoListen ?? []) {
      if (!this.closed) await this.listenOn(at, context)
    }
    // The transport may have been closed while it was waiting to listen.
    if (this.closed) return port

    this.context = context
    // Connect to the peers that `reconfigure` has named before the start.
    this.reconfigure(this.contacts)
    this.ticker = startInterval(() => this.tick(), this.limits.tick)
    if (isLone) this.ticker.unref()

    this.options.tunnelUser?.started((to) => this.openTunnel(to, context))
    return port
  }

  private async listenOn(at: TransportOptions['listen'], context: TransportContext): Promise<number> {
    const server = this.createPeerServer(context)
    this.servers.push(server)
    const attempt = async (): Promise<number> => (this.closed ? at.port : listen(server, at, 'peer'))
    const port = await retryAtStart(attempt, addressObstacle, this.options.waits)
    // If the transport was closed during the wait, it skipped this server, which was not listening yet.
    if (this.closed) server.close()
    // Accepting can fail, for example with too many open files. That connection is lost, and the peer tries again.
    server.on('error', (error) =>
      this.options.log.error(`failed to accept a peer connection: ${systemFailure(error).message}`),
    )
    return port
  }

  private authenticationOf({ cluster, id: self }: Identity, tls: PeerTls): Authentication {
    const { given = {}, log } = this.options
    const contacts = (): Readonly<Record<NodeId, string>> => this.contacts
    const timeoutMs = this.limits.handshakeTimeout
    return new Authentication(tls, contacts, new MemberHosts({ cluster, self, contacts, given, tls, timeoutMs, log }))
  }

  private createPeerServer(context: TransportContext): Server {
    const onConnection = (socket: Socket): void => {
      if (this.closed) socket.destroy()
      else this.incoming.add(socket, context)
    }
    const { tls } = this.options
    if (isSecret(tls)) return this.tlsServers.createWithSecret(tls, onConnection)
    if (this.options.listen.secure !== true)
      return createServer({ noDelay: true, ...keepAlive }).on('connection', onConnection)

    if (tls === undefined) throw new Error('listening for peers with TLS requires a certificate')
    return this.tlsServers.create(tls, onConnection)
  }

  /** Returns false if the frame was dropped: the peer is unknown or not connected, or its queue is full. */
  send(to: NodeId, channel: Channel, parts: readonly Uint8Array[], isPayloadConstant = false): boolean {
    return this.outgoing.get(to)?.[channel].send(parts, isPayloadConstant) ?? false
  }

  /** The format version that was agreed in the channel's last handshake, or undefined if there was none. */
  version(to: NodeId, channel: Channel): number | undefined {
    return this.outgoing.get(to)?.[channel].version
  }

  /**
   * The round-trip time in milliseconds, which a connection measures by sending probes. It is 0 if it is unknown, or as
   * short as on a local network.
   */
  roundTrip(to: NodeId): number {
    return this.outgoing.get(to)?.urgent.probes.roundTrip ?? 0
  }

  /** For how many milliseconds the oldest bulk data to the peer has been in transit, or 0 if none is. */
  backlog(to: NodeId): number {
    return this.outgoing.get(to)?.bulk.probes.backlog ?? 0
  }

  /** The full size of a bulk frame from the peer that has begun to arrive, or 0 if there is none. */
  arrivingBytes(from: NodeId): number {
    return this.incoming.arrivingBytes(from)
  }

  /** Connects to exactly these members. Before `start`, it only stores them. */
  reconfigure(contacts: Readonly<Record<NodeId, string>>): void {
    this.contacts = contacts
    const { context } = this
    if (context === undefined || this.closed) return

    for (const id of this.outgoing.keys()) {
      if (id in contacts) continue
      this.disconnect(id)
      if (this.options.forgetsFormerPeers === true) this.traffic.peers.delete(id)
    }

    for (const id of Object.keys(contacts)) {
      if (id !== context.identity.id) this.updateConnections(id, this.peerWithId(id), context)
    }
  }

  private peerWithId(id: NodeId): Peer | undefined {
    return peerOf(id, this.contacts[id] ?? '', this.options.given)
  }

  /** Closes the connections to a peer gracefully, so frames that are queued for it are still sent. */
  private disconnect(id: NodeId): void {
    for (const connection of Object.values(this.outgoing.get(id) ?? {})) void connection.end()
    this.outgoing.delete(id)
  }

  /**
   * Keeps the connections to a peer whose addresses are unchanged, and replaces them otherwise. `peer` is undefined if
   * its contact has no usable address, and then they are only closed.
   */
  private updateConnections(id: NodeId, peer: Peer | undefined, context: TransportContext): void {
    const channels = this.outgoing.get(id)
    // All three connections have the same `peer`, so it is enough to look at one.
    const oldAddresses = channels?.urgent.peer.addresses
    if (JSON.stringify(oldAddresses) !== JSON.stringify(peer?.addresses)) {
      this.disconnect(id)
      if (peer !== undefined) this.outgoing.set(id, this.dialChannels(peer, context))
      return
    }

    // The connections stay, but the peer's name may have changed.
    if (peer !== undefined) for (const connection of Object.values(channels ?? {})) connection.peer = peer
  }

  /** Opens a tunnel to a current member, at the addresses that its other connections use. */
  private async openTunnel(to: NodeId, context: TransportContext): Promise<Socket> {
    const peer = this.outgoing.get(to)?.urgent.peer
    if (this.closed) throw new Error('this member has stopped')
    if (peer === undefined) throw new Error('it is not a member of the cluster')

    return openTunnel(peer, context)
  }

  /** Closes the peer's incoming connections, so that it must be accepted again. */
  requireHandshake(peer: NodeId): void {
    this.incoming.destroyAcceptedFrom(peer)
  }

  /** Bytes that wait for a peer in this process. */
  queued(to: NodeId, channel: Channel): number {
    return this.outgoing.get(to)?.[channel].queued ?? 0
  }

  /** Closes gracefully: stops accepting frames, gives the queued frames a moment to leave, and releases the port. */
  async close(): Promise<void> {
    this.beginClosing()
    await Promise.all(this.everyOutgoing().map((connection) => connection.end()))

    const listeners = this.servers.filter(({ listening }) => listening)
    await Promise.all(listeners.map(async (server) => new Promise<void>((done) => server.close(() => done()))))
  }

  /** Closes at once; nothing more is sent. */
  destroy(): void {
    this.beginClosing()
    for (const connection of this.everyOutgoing()) connection.destroy()
    for (const server of this.servers) server.close()
  }

  private everyOutgoing(): OutgoingConnection[] {
    return [...this.outgoing.values()].flatMap((channels) => Object.values(channels))
  }

  /** The part that `close` and `destroy` have in common: stops the timer, and closes all incoming connections. */
  private beginClosing(): void {
    this.closed = true
    clearInterval(this.ticker)
    this.tlsServers.stop()
    this.incoming.destroyAll()
  }

  private dialChannels(peer: Peer, context: TransportContext): Readonly<Record<Channel, OutgoingConnection>> {
    const flushSoon = (connection: OutgoingConnection): void => this.flushSoon(connection)
    const channel = (name: Channel): OutgoingConnection => new OutgoingConnection(peer, name, context, flushSoon)
    const channels = { urgent: channel('urgent'), bulk: channel('bulk'), snapshot: channel('snapshot') }
    for (const connection of Object.values(channels)) connection.dial()
    return channels
  }

  /**
   * Schedules a `flush` for when the current callback of the event loop has returned. All frames that the member sends
   * until then cost one write for each connection.
   */
  private flushSoon(connection: OutgoingConnection): void {
    this.unflushed.push(connection)
    // If the list was not empty, a flush is already scheduled.
    if (this.unflushed.length > 1) return
    process.nextTick(() => this.flush())
  }

  /**
   * Writes the queued frames of all connections. It is also called directly before a slow operation, such as a write to
   * the journal, so that the peers can begin their work in the meantime.
   */
  flush(): void {
    for (const connection of this.unflushed.splice(0)) connection.flush()
  }

  private tick(): void {
    for (const connection of this.everyOutgoing()) connection.tick()
    this.incoming.tick()

    this.ticks++
    if (this.ticks % warningPeriodTicks === 0) this.warnings.beginPeriod()
  }
}
