import { randomBytes } from 'node:crypto'
import { createServer, type Server, type Socket } from 'node:net'
import { createServer as createTlsServer, type TLSSocket } from 'node:tls'
import { type Channel, type Links, type Logger, type NodeId, handshakeFailure } from '../../core/index.ts'
import { clientAddressOf, keepAlive, longestDelay, startInterval, setServerCertificates } from '../../platform/index.ts'
import type { GuardedHost } from '../guarded-host.ts'
import { systemFailure } from '../system-error.ts'
import { Authentication, membershipProblem, type PeerTls } from './authentication.ts'
import { ConnectionWarnings } from './connection-warnings.ts'
import { IncomingConnection, type IncomingEvents } from './incoming-connection.ts'
import { listen } from './listen.ts'
import { MemberHosts } from './member-hosts.ts'
import { OutgoingConnection } from './outgoing-connection.ts'
import {
  type AddressBook,
  defaultLimits,
  type Identity,
  type Peer,
  peerOf,
  type TransportContext,
  type TransportLimits,
} from './peer.ts'
import { DuplicateProcesses } from './duplicate-processes.ts'
import { Traffic } from './traffic.ts'

/** The options of a transport. */
export interface TransportOptions {
  /**
   * The member that uses the transport (not a network host). It receives the frames that arrive, and decides which
   * peers to accept.
   */
  readonly host: GuardedHost
  readonly listen: { readonly host: string; readonly port: number; readonly secure?: boolean }
  /** Further addresses to listen on, with TLS if `listen` has it. */
  readonly alsoListen?: readonly { readonly host: string; readonly port: number }[] | undefined
  /** Needed if this member listens, or reaches a peer, with TLS. */
  readonly tls?: PeerTls | undefined
  /** Peer URLs that the operator has configured. They are tried in addition to those in the membership. */
  readonly given?: AddressBook
  readonly log: Logger
  readonly random: () => number
  /** Replaces some of the defaults, mostly for tests. */
  readonly limits?: Partial<TransportLimits>
  /** Whether a peer's traffic counters are deleted when it is no longer among the contacts. Default: false. */
  readonly forgetsFormerPeers?: boolean
  /**
   * Returns why a peer that runs the first release (0.1.0, build 78bc5fe) must be refused, or undefined to accept it.
   */
  readonly refuseFirstRelease?: () => string | undefined
}

/** The period for which warnings are rate-limited, in ticks of the transport's timer. It is a minute by default. */
const warningPeriodTicks = 120

const socketOptions = { noDelay: true, ...keepAlive }

/**
 * The network of a real member: its links to the peers over TCP.
 *
 * There are three channels, `urgent`, `bulk` and `snapshot`, so that a vote never waits behind entries, nor entries
 * behind a snapshot. A connection carries one channel in one direction, and is opened by the sender.
 *
 * Sending: the member names its peers in `reconfigure`, and the transport keeps three `OutgoingConnection`s to each.
 *
 * Receiving: a connection that a peer opens passes through three collections. It is in `tlsHandshakes` during its TLS
 * handshake (if any), in `awaitingAcceptance` until the member has accepted its greeting, and then in `accepted`.
 *
 * Time is counted in two units. A _tick_ is one period of the transport's timer, half a second by default. A _turn_ is
 * one iteration of the event loop. An incoming connection may deliver only a limited amount in each turn.
 */
export class Transport implements Links {
  private readonly options: TransportOptions
  private readonly limits: TransportLimits
  readonly traffic: Traffic = new Traffic()
  private readonly outgoing = new Map<NodeId, Readonly<Record<Channel, OutgoingConnection>>>()
  /** Incoming connections whose greeting has not been accepted yet, the oldest first. */
  private readonly awaitingAcceptance = new Set<IncomingConnection>()
  /** Connections whose TLS handshake is in progress, by remote address and port. */
  private readonly tlsHandshakes = new Map<string, Socket>()
  /** Incoming connections that deliver frames, by `connectionKey`. */
  private readonly accepted = new Map<string, IncomingConnection>()
  /** Outgoing connections that have frames waiting for `flush`. */
  private readonly unflushed: OutgoingConnection[] = []
  /** Incoming connections that have reached their limit for this turn, and are resumed in the next. */
  private readonly paused: IncomingConnection[] = []
  private readonly servers: Server[] = []
  /** One function for each TLS server, which stops it from following renewals of the certificates. */
  private readonly renewalUnsubscribers: (() => void)[] = []
  /** What all connections share. It is undefined until `start` has finished. */
  private context: TransportContext | undefined
  /** Each member's contact: the text in which it publishes its name and peer URLs. */
  private contacts: Readonly<Record<NodeId, string>> = {}
  private ticker: NodeJS.Timeout | undefined
  /** The number of the current turn. */
  private turn = 1
  private isTurnEndScheduled = false
  private readonly warnings: ConnectionWarnings
  /**
   * Detects two live processes that run as the same member. It watches the member's urgent connection, on which a live
   * process sends something in nearly every tick.
   */
  private readonly duplicateProcesses = new DuplicateProcesses((from) =>
    this.accepted.get(connectionKey({ channel: 'urgent', from })),
  )
  private ticks = 0
  private closed = false

  constructor(options: TransportOptions) {
    this.options = options
    this.limits = { ...defaultLimits, ...options.limits }
    this.warnings = new ConnectionWarnings(options.log)
  }

  /** Listens, connects to its peers, and returns the port; throws `StartFailed` if the address cannot be used. */
  async start(identity: Identity): Promise<number> {
    const { limits, traffic } = this
    const { tls } = this.options
    const contact = (): string => this.contacts[identity.id] ?? ''
    const authentication = tls === undefined ? undefined : this.authenticationOf(identity, tls)
    // A member may have certificates for dialing its peers, and still listen without TLS.
    const incomingAuthentication = this.options.listen.secure === true ? authentication : undefined
    const context: TransportContext = {
      ...this.options,
      refuseFirstRelease: this.options.refuseFirstRelease ?? (() => undefined),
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

    const port = await this.listenOn(this.options.listen, context)
    for (const at of this.options.alsoListen ?? []) {
      if (!this.closed) await this.listenOn(at, context)
    }
    // The transport may have been closed while it was waiting to listen.
    if (this.closed) return port

    this.context = context
    // Connect to the peers that `reconfigure` has named before the start.
    this.reconfigure(this.contacts)
    this.ticker = startInterval(() => this.tick(), this.limits.tick)
    return port
  }

  private async listenOn(at: TransportOptions['listen'], context: TransportContext): Promise<number> {
    const server = this.createPeerServer(context)
    this.servers.push(server)
    const port = await listen(server, at, 'peer')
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
    if (this.options.listen.secure === true) return this.createSecureServer(context)
    return createServer(socketOptions).on('connection', (socket) => this.addIncoming(socket, context))
  }

  private createSecureServer(context: TransportContext): Server {
    const { tls } = this.options
    if (tls === undefined) throw new Error('listening for peers with TLS requires a certificate')

    const server = createTlsServer({
      ...socketOptions,
      ...tls.options(),
      requestCert: true,
      rejectUnauthorized: tls.trustsAnybody !== true,
      handshakeTimeout: Math.min(this.limits.handshakeTimeout, longestDelay),
    })

    // The certificates are set again after each renewal. They are also set once now, although `createTlsServer` has
    // them already, because only `setServerCertificates` turns off session tickets and trusts an intermediate CA.
    const verifiesClients = true
    const setCertificates = (): void => setServerCertificates(server, tls.options(), verifiesClients)
    setCertificates()
    this.renewalUnsubscribers.push(tls.onRenewed(setCertificates))

    server.on('connection', (socket: Socket) => this.trackHandshake(socket))
    server.on('tlsClientError', (error, socket) => this.refuseHandshake(error, socket))
    server.on('secureConnection', (socket) => {
      this.tlsHandshakes.delete(socketKey(socket))

      // The CA has signed the peer's certificate, but it could still be that of a mere client.
      const problem = membershipProblem(socket, tls)
      if (problem === undefined) this.addIncoming(socket, context)
      else this.refuseHandshake(new Error(problem), socket)
    })
    return server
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

    for (const [id, contact] of Object.entries(contacts)) {
      if (id !== context.identity.id) this.updateConnections(id, peerOf(id, contact, this.options.given), context)
    }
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
      if (peer !== undefined) this.outgoing.set(id, this.channelsTo(peer, context))
      return
    }

    // The connections stay, but the peer's name may have changed.
    if (peer !== undefined) for (const connection of Object.values(channels ?? {})) connection.peer = peer
  }

  /** Closes the peer's incoming connections, so that it must be accepted again. */
  requireHandshake(peer: NodeId): void {
    for (const incoming of this.accepted.values()) if (incoming.from === peer) incoming.destroy()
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
    for (const unsubscribe of this.renewalUnsubscribers) unsubscribe()
    clearInterval(this.ticker)
    for (const socket of this.tlsHandshakes.values()) socket.destroy()
    for (const incoming of [...this.awaitingAcceptance, ...this.accepted.values()]) incoming.destroy()
  }

  private channelsTo(peer: Peer, context: TransportContext): Readonly<Record<Channel, OutgoingConnection>> {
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

  private addIncoming(socket: Socket, context: TransportContext): void {
    if (this.closed) {
      socket.destroy()
      return
    }

    // Any process can connect, so the number of connections that are not known to be from members is limited.
    if (this.awaitingAcceptance.size >= this.limits.strangersMax) {
      const [oldest] = this.awaitingAcceptance
      oldest?.reject(
        `more than ${this.limits.strangersMax} connections are waiting for a handshake, and this was the oldest`,
      )
    }

    this.awaitingAcceptance.add(new IncomingConnection(socket, context, this.incomingEvents))
  }

  /**
   * Limits the number of TLS handshakes in progress, because each costs memory and CPU time and any process can start
   * one.
   */
  private trackHandshake(socket: Socket): void {
    if (this.tlsHandshakes.size >= this.limits.strangersMax) {
      const [oldest] = this.tlsHandshakes.values()
      oldest?.destroy()
    }

    const key = socketKey(socket)
    this.tlsHandshakes.set(key, socket)
    socket.once('close', () => {
      if (this.tlsHandshakes.get(key) === socket) this.tlsHandshakes.delete(key)
    })
  }

  private refuseHandshake(error: Error, socket: TLSSocket): void {
    const problem = handshakeFailure(error, socket.authorizationError)
    this.warnings.warn(`a connection to the peer address was refused: ${problem}`, {
      from: undefined,
      address: clientAddressOf(socket),
    })
    // Node.js leaves the socket open after a timeout of the handshake.
    socket.destroy()
  }

  /** The callbacks through which every `IncomingConnection` reports to this transport. */
  private readonly incomingEvents: IncomingEvents = {
    // A rival is the connection of another live process that runs as the same member.
    findRival: (incoming, answer) => this.duplicateProcesses.ask(incoming, answer),
    // The member has accepted the connection, which replaces any older one of the same peer and channel.
    welcomed: (incoming) => {
      this.awaitingAcceptance.delete(incoming)
      const key = connectionKey(incoming)
      const older = this.accepted.get(key)
      this.accepted.set(key, incoming)
      older?.destroy()

      // The peer is evidently running, so there is no point in waiting before dialing it again.
      const { from, channel } = incoming
      if (from !== undefined && channel !== undefined) this.outgoing.get(from)?.[channel].endBackoff()
    },
    closed: (incoming) => {
      this.awaitingAcceptance.delete(incoming)
      const key = connectionKey(incoming)
      if (this.accepted.get(key) === incoming) this.accepted.delete(key)
    },
    // `lost` follows `closed` if the peer or the network has ended a working connection. The member is told only when
    // the peer's last channel is lost. If it were told earlier, a frame could still arrive on another channel, and make
    // the peer look alive again.
    lost: (from) => {
      const hasOtherChannel = [...this.accepted.values()].some((incoming) => incoming.from === from)
      if (!hasOtherChannel) this.options.host.disconnected(from)
    },
    warn: (message, fields) => this.warnings.warn(message, fields),
    turn: () => this.currentTurn(),
    paused: (incoming) => this.paused.push(incoming),
  }

  /**
   * Incoming connections ask for the turn in order to limit how much they deliver in each. The end of a turn is noticed
   * only if a connection has asked during it, so an idle transport schedules nothing.
   */
  private currentTurn(): number {
    this.scheduleEndOfTurn()
    return this.turn
  }

  private scheduleEndOfTurn(): void {
    if (this.isTurnEndScheduled) return
    this.isTurnEndScheduled = true
    setImmediate(() => {
      this.isTurnEndScheduled = false
      this.turn++
      for (const incoming of this.paused.splice(0)) incoming.resume()
    })
  }

  private tick(): void {
    for (const connection of this.everyOutgoing()) connection.tick()
    for (const incoming of this.accepted.values()) incoming.tick()
    this.duplicateProcesses.tick()

    this.ticks++
    if (this.ticks % warningPeriodTicks === 0) this.warnings.beginPeriod()
  }
}

function socketKey({ remoteAddress, remotePort }: Socket): string {
  return `${remoteAddress} ${remotePort}`
}

function connectionKey({ channel, from }: Pick<IncomingConnection, 'channel' | 'from'>): string {
  return `${channel} ${from}`
}
